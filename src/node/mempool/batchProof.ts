import { HASH_BYTES, hashAt, unpackHashes, type Hash } from "../../base/crypto/hash.ts";
import type { BatchSignature } from "../../protocol/Batch.ts";
import type { NamespaceId } from "../../protocol/scalars.ts";
import type { LeaseBook } from "./leases.ts";

/** LEASE-15: says which transactions a batch's signature covers. It verifies the signature at most once, and only if it is asked. */
export class BatchProof {
  readonly #leases: LeaseBook;
  readonly #namespace: NamespaceId;
  readonly #signed: BatchSignature;
  #isValid: boolean | undefined;
  /** Where the next hash lies if the batch is whole and in order. */
  #next = 0;
  #listed: ReadonlySet<Hash> | undefined;

  constructor(leases: LeaseBook, namespace: NamespaceId, signed: BatchSignature) {
    this.#leases = leases;
    this.#namespace = namespace;
    this.#signed = signed;
  }

  /** A copy of the signature to pass on, if it was found valid. */
  verified(): BatchSignature | undefined {
    return this.#isValid === true ? { ...this.#signed, hashes: new Uint8Array(this.#signed.hashes) } : undefined;
  }

  /** The lease whose submitter has signed the transaction, if any, whose hash is at `index` of the packed hashes `leaves`. */
  leaseOf(leaves: Uint8Array, index: number): bigint | undefined {
    this.#isValid ??= this.#leases.isBatchSigned(this.#namespace, this.#signed);
    if (!this.#isValid) return undefined;
    if (this.#isNext(leaves, HASH_BYTES * index)) {
      this.#next += HASH_BYTES;
      return this.#signed.lease;
    }
    this.#listed ??= new Set(unpackHashes(this.#signed.hashes));
    return this.#listed.has(hashAt(leaves, index)) ? this.#signed.lease : undefined;
  }

  #isNext(leaves: Uint8Array, from: number): boolean {
    const { hashes } = this.#signed;
    for (let at = 0; at < HASH_BYTES; at++) if (hashes[this.#next + at] !== leaves[from + at]) return false;
    return true;
  }
}
