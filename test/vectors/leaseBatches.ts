import { signEd25519, ed25519KeyOf } from "../../src/base/crypto/ed25519.ts";
import type { Hash } from "../../src/base/crypto/hash.ts";
import * as Batch from "../../src/protocol/Batch.ts";
import { leafHashes } from "../../src/base/crypto/merkle.ts";
import { NamespaceId } from "../../src/protocol/scalars.ts";
import * as Transaction from "../../src/protocol/Transaction.ts";

/** LEASE-15: batches of one and of three transactions, with what their submitter signs. */
export function leaseBatches(genesis: Hash): Readonly<Record<string, unknown>>[] {
  const seed = new Uint8Array(32).fill(7);
  const [lease, namespace, expiryMs] = [3n, NamespaceId(5n), 1_801_440_050_000n];
  const use = { lease, expiryMs, signature: Transaction.SIGNED_IN_BATCH };
  return [[Uint8Array.of(1)], [new Uint8Array(0), Uint8Array.of(1), Uint8Array.of(2, 3)]].map((datas) => {
    const envelopes = datas.map((data) => Transaction.leased(namespace, data, use).envelope);
    const hashes = leafHashes(envelopes);
    const message = Batch.leaseMessage(genesis, namespace, { lease, hashes });
    const [submitter, signature] = [ed25519KeyOf(seed), signEd25519(seed, message)];
    return { genesis, lease, namespace, expiryMs, datas, envelopes, hashes, message, seed, submitter, signature };
  });
}
