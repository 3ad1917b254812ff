import { concatBytes } from "../base/codec/hex.ts";
import { hashBytes, keccakHash, toHash, type Hash } from "../base/crypto/hash.ts";
import { sizedRoot } from "../base/crypto/merkle.ts";
import { wordOf } from "../base/crypto/typedData.ts";
import { NamespaceId, U64_MAX, type Height } from "./scalars.ts";
import * as Transaction from "./Transaction.ts";

/**
 * Each handover contains an index of namespace 0: a tree over all of that namespace's transactions since the previous
 * handover. A single leaf proves which block published some data, or that no block did.
 */

/** The indexed namespace, which has no owner. */
export const LISTED = NamespaceId(0n);
/** The namespace reserved for the index itself. */
export const NAMESPACE = NamespaceId(U64_MAX);
/** INDEX-4: the maximum number of transactions that a block may contain in the indexed namespace. */
export const LISTED_MAX = 256;
/** The length of the index transaction in a handover. */
export const ENVELOPE_BYTES = Transaction.PLAIN_OVERHEAD_BYTES + 32;

/**
 * ATTEND-4: from version 2, the first block above each handover has this in the index's namespace. That is invalid under
 * version 1, so it proves to L1 that version 2 is in force.
 */
export const VERSION_MARK = Transaction.plain(NAMESPACE, Uint8Array.of(2));

/** With epochs of one block, there is no such height. */
export function isMarkedAt(height: bigint, epochLength: bigint): boolean {
  return height % epochLength === 1n;
}

/** A leaf for each published transaction, sorted by hash. */
export interface Leaf {
  /** keccak256 of the data, without the envelope. Zero in the first leaf. */
  readonly hash: Hash;
  /** The next greater hash in the tree, or `LAST`. */
  readonly next: Hash;
  /** The height of the first block with the data. In the first leaf, the height of the previous handover. */
  readonly height: Height;
}

export const LAST: Hash = toHash(`0x${"ff".repeat(32)}`);

/** abi.encode(bytes32 hash, bytes32 next, uint64 height). */
export function leaf({ hash, next, height }: Leaf): Uint8Array {
  return concatBytes(hashBytes(hash), hashBytes(next), wordOf(height));
}

/** The only transaction of `NAMESPACE` in a handover, which commits to the tree and its size. */
export function transaction(size: number, root: Uint8Array): Transaction.Transaction {
  return Transaction.plain(NAMESPACE, sizedRoot(BigInt(size), root));
}

/** The hashes of a block's transactions in the indexed namespace, in order. */
export function listed(payload: readonly { namespace: NamespaceId; envelopes: readonly Uint8Array[] }[]): Hash[] {
  const envelopes = payload.find(({ namespace }) => namespace === LISTED)?.envelopes ?? [];
  return envelopes.flatMap((envelope) => {
    const opened = Transaction.open(envelope);
    return opened.ok ? [keccakHash(opened.data)] : [];
  });
}
