import { hashBytes, hashFromBytes, type Hash } from "../base/crypto/hash.ts";
import * as merkle from "../base/crypto/merkle.ts";

/**
 * The frontier of the Merkle tree over all block hashes, from which its root can be computed, and to which a block can be appended. A
 * header's `history` is the root over all previous blocks.
 */
export interface History {
  readonly size: bigint;
  /** The roots of the complete subtrees, largest first. There is one for each bit that is set in `size`. */
  readonly peaks: readonly Uint8Array[];
}

export const EMPTY: History = { size: 0n, peaks: [] };

export function append(history: History, block: Hash): History {
  const peaks = [...history.peaks];
  let node = merkle.leafHash(hashBytes(block));
  for (let rest = history.size; (rest & 1n) === 1n; rest >>= 1n) {
    const left = peaks.pop();
    if (left !== undefined) node = merkle.nodeHash(left, node);
  }
  return { size: history.size + 1n, peaks: [...peaks, node] };
}

export function root(history: History): Hash {
  const folded = history.peaks.reduceRight<Uint8Array | undefined>(
    (right, left) => (right === undefined ? left : merkle.nodeHash(left, right)),
    undefined,
  );
  return hashFromBytes(folded ?? merkle.EMPTY_ROOT);
}
