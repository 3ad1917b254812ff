import { equalBytes } from "../codec/hex.ts";
import { Writer } from "../codec/writer.ts";
import { assert, AssertionError } from "../runtime/assert.ts";
import { HASH_BYTES, keccak256, keccak256Many } from "./hash.ts";
import { kernels } from "./kernels.ts";

/**
 * Merkle trees as in RFC 9162 section 2.1, but with keccak-256: leaves have the prefix 0x00 and nodes 0x01, the left subtree has the
 * largest power of two of leaves that is smaller than the size, and the root of an empty tree is keccak256("").
 */

const LEAF_PREFIX = Uint8Array.of(0x00);
const NODE_PREFIX = Uint8Array.of(0x01);
const SIZED_PREFIX = Uint8Array.of(0x02);

/** The longest inclusion proof of a tree with a 64-bit size. */
export const PROOF_LENGTH_MAX = 64;

export const EMPTY_ROOT: Uint8Array = keccak256(new Uint8Array(0));

export function leafHash(data: Uint8Array): Uint8Array {
  return keccak256(LEAF_PREFIX, data);
}

/** The packed leaf hashes of many inputs. */
export function leafHashes(inputs: readonly Uint8Array[]): Uint8Array {
  return keccak256Many(inputs, 0x00);
}

export function nodeHash(left: Uint8Array, right: Uint8Array): Uint8Array {
  return keccak256(NODE_PREFIX, left, right);
}

/** A root that commits to the size of the tree as well: keccak256(0x02 ‖ uint64 size ‖ root). */
export function sizedRoot(size: bigint, root: Uint8Array): Uint8Array {
  return keccak256(SIZED_PREFIX, new Writer(8).u64(size).finish(), root);
}

/** The root of a tree over the data of its leaves. */
export function root(leaves: readonly Uint8Array[]): Uint8Array {
  return packedRoot(packedTree(leafHashes(leaves)));
}

/** All hashes of a tree, from the level of the leaves up to the root. */
export type Tree = readonly (readonly Uint8Array[])[];

/** Pairs nodes from the left and carries an odd one up, which gives the same tree as RFC 9162's split. */
export function tree(hashes: readonly Uint8Array[]): Tree {
  const levels = [hashes];
  for (let level = hashes; level.length > 1; levels.push(level)) level = parents(level);
  return levels;
}

export function rootOf(tree: Tree): Uint8Array {
  return tree.at(-1)?.[0] ?? EMPTY_ROOT;
}

/** The inclusion proof of a leaf, from the leaf upwards. */
export function proof(tree: Tree, index: number): Uint8Array[] {
  const leaves = tree[0]?.length ?? 0;
  if (!(index >= 0 && index < leaves))
    throw new AssertionError(`leaf ${String(index)} must be below ${String(leaves)}`);
  return tree.flatMap((level, depth) => level[(index >> depth) ^ 1] ?? []);
}

/** Like `Tree`, but each level is one array of packed hashes. Use it for trees with many leaves. */
export interface PackedTree {
  readonly levels: readonly Uint8Array[];
}

/** The tree over packed leaf hashes, which it keeps without a copy. */
export function packedTree(leaves: Uint8Array): PackedTree {
  assert(leaves.length % HASH_BYTES === 0, "leaves must be whole hashes");
  const levels = [leaves];
  for (let level = leaves; level.length > HASH_BYTES; levels.push(level)) level = packedParents(level);
  return { levels };
}

/** The level above packed nodes. A last node without a partner is carried up. */
export function packedParents(level: Uint8Array): Uint8Array {
  const paired = level.length - (level.length % (2 * HASH_BYTES));
  const above = new Uint8Array(level.length - paired / 2);
  if (kernels !== undefined) kernels.hashPairs(level.subarray(0, paired), 0x01, above);
  else {
    for (let at = 0; at < paired; at += 2 * HASH_BYTES) {
      above.set(keccak256(NODE_PREFIX, level.subarray(at, at + 2 * HASH_BYTES)), at / 2);
    }
  }
  above.set(level.subarray(paired), paired / 2);
  return above;
}

export function packedRoot({ levels }: PackedTree): Uint8Array {
  const top = levels.at(-1);
  return top === undefined || top.length === 0 ? EMPTY_ROOT : top;
}

export function leafCount({ levels }: PackedTree): number {
  return (levels[0]?.length ?? 0) / HASH_BYTES;
}

/** The inclusion proof of a leaf, from the leaf upwards. The hashes are views of the tree. */
export function packedProof(tree: PackedTree, index: number): Uint8Array[] {
  assert(Number.isInteger(index) && index >= 0 && index < leafCount(tree), "the leaf must be in the tree");
  const path: Uint8Array[] = [];
  for (const [depth, level] of tree.levels.entries()) {
    const at = HASH_BYTES * ((index >> depth) ^ 1);
    if (at < level.length) path.push(level.subarray(at, at + HASH_BYTES));
  }
  return path;
}

function parents(level: readonly Uint8Array[]): Uint8Array[] {
  const next: Uint8Array[] = [];
  for (let i = 0; i < level.length; i += 2) {
    const left = level[i];
    const right = level[i + 1];
    assert(left !== undefined, "a pair must have a left node");
    next.push(right === undefined ? left : nodeHash(left, right));
  }
  return next;
}

/**
 * RFC 9162 section 2.1.3.2: the root of a tree of `size` leaves that has the leaf hash `leaf` at `index`, according to the proof
 * `path`. Undefined if the proof has the wrong length.
 */
export function rootFromProof(
  leaf: Uint8Array,
  index: bigint,
  size: bigint,
  path: readonly Uint8Array[],
): Uint8Array | undefined {
  if (index < 0n || index >= size || path.length > PROOF_LENGTH_MAX) return undefined;
  let node = leaf;
  let at = index;
  let last = size - 1n;
  for (const sibling of path) {
    if (last === 0n) return undefined;
    if ((at & 1n) === 1n || at === last) {
      node = nodeHash(sibling, node);
      while ((at & 1n) === 0n && at !== 0n) {
        at >>= 1n;
        last >>= 1n;
      }
    } else {
      node = nodeHash(node, sibling);
    }
    at >>= 1n;
    last >>= 1n;
  }
  return last === 0n ? node : undefined;
}

/** Returns whether a tree of `size` leaves with the root `expected` has `data` at `index`. */
export function verify(
  expected: Uint8Array,
  data: Uint8Array,
  index: bigint,
  size: bigint,
  path: readonly Uint8Array[],
): boolean {
  const computed = rootFromProof(leafHash(data), index, size, path);
  return computed !== undefined && equalBytes(computed, expected);
}
