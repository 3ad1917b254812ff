import { unpinned } from "../../base/codec/slab.ts";
import { hashAt, type Hash } from "../../base/crypto/hash.ts";
import type { Key } from "../../protocol/lookup/key.ts";
import { LOOKED_UP_BYTES_MIN } from "../../protocol/Payload.ts";
import type { NamespaceId } from "../../protocol/scalars.ts";
import * as Transaction from "../../protocol/Transaction.ts";
import type { HashedTransaction } from "./mempool.ts";

/** The mempool's copy of a transaction that came in a message with others. A view would keep the whole message in memory. */
export class HashedInBatch implements HashedTransaction {
  readonly namespace: NamespaceId;
  readonly envelope: Uint8Array;
  readonly key: Key;
  #hash: Hash | undefined;

  /** The transaction's hash is at `index` of the packed hashes `leaves`. */
  constructor({ namespace, envelope }: Transaction.Transaction, key: Key, leaves: Uint8Array, index: number) {
    this.namespace = namespace;
    this.envelope = unpinned(envelope);
    this.key = key;
    this.#hash = envelope.length < LOOKED_UP_BYTES_MIN ? undefined : hashAt(leaves, index);
  }

  /** Only duplicates and seals need the hash of a short transaction as text, so it is computed again for them. */
  get hash(): Hash {
    return (this.#hash ??= Transaction.hash(this));
  }
}
