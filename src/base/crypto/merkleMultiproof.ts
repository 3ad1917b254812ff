import { assert, expectPresent } from "../runtime/assert.ts";
import { HASH_BYTES, hashAt, hashFromBytes, type Hash } from "./hash.ts";
import { leafCount, packedParents, type PackedTree } from "./merkle.ts";

/**
 * A multiproof proves several leaves of one tree. It packs the siblings on their paths that do not follow from the
 * proven leaves themselves, level by level from the leaves upwards, and from left to right within a level.
 */

/** The largest tree that a multiproof can be about. Positions in it are safe for 32-bit arithmetic. */
export const MULTIPROOF_LEAVES_MAX = 2 ** 31 - 1;

function areLeavesOf(size: number, indexes: readonly number[]): boolean {
  if (!Number.isInteger(size) || size > MULTIPROOF_LEAVES_MAX || indexes.length === 0) return false;
  return indexes.every((index, at) => Number.isInteger(index) && index > (indexes[at - 1] ?? -1) && index < size);
}

/** The positions of the parents of nodes. Both lists are strictly increasing. */
function parentsOf(positions: readonly number[]): number[] {
  const parents: number[] = [];
  for (const position of positions) if (parents.at(-1) !== position >> 1) parents.push(position >> 1);
  return parents;
}

/** Proves the leaves at `indexes`, which must be strictly increasing and not empty. */
export function multiproof(tree: PackedTree, indexes: readonly number[]): Uint8Array {
  assert(areLeavesOf(leafCount(tree), indexes), "indexes must be increasing, and within the tree");
  const siblings: Uint8Array[] = [];
  let known = indexes;
  for (const level of tree.levels) {
    for (const [at, position] of known.entries()) {
      const sibling = position ^ 1;
      const start = HASH_BYTES * sibling;
      if (known[at + sibling - position] === sibling || start >= level.length) continue;
      siblings.push(level.subarray(start, start + HASH_BYTES));
    }
    known = parentsOf(known);
  }
  const proof = new Uint8Array(HASH_BYTES * siblings.length);
  for (const [at, sibling] of siblings.entries()) proof.set(sibling, HASH_BYTES * at);
  return proof;
}

/** What a multiproof claims. It is true only if `root` is the root that the caller expects. */
export interface OpenedMultiproof {
  readonly root: Hash;
  /** The ordinary inclusion proof of the leaf at `indexes[at]`, from the leaf upwards. */
  pathAt(at: number): Hash[];
}

/** The nodes of one level that are on a path or beside one. They come in pairs, except for a last one that is carried up. */
interface Level {
  readonly nodes: Uint8Array;
  /** Where each node of a path is in `nodes`. */
  readonly slots: readonly number[];
  /** The nodes as text, filled in on demand. Paths share most of them. */
  readonly texts: (Hash | undefined)[];
}

/**
 * Computes the root of a tree of `size` leaves that has the packed leaf hashes `leaves` at `indexes`. All arguments may
 * be untrusted: the result is undefined if they do not fit each other, and the work does not depend on `size`.
 */
export function openMultiproof(
  size: number,
  indexes: readonly number[],
  leaves: Uint8Array,
  proof: Uint8Array,
): OpenedMultiproof | undefined {
  if (!areLeavesOf(size, indexes) || leaves.length !== HASH_BYTES * indexes.length) return undefined;
  const levels: Level[] = [];
  let known = indexes;
  let hashes = leaves;
  let used = 0;
  for (let width = size; width > 1; width = Math.ceil(width / 2)) {
    const parents = parentsOf(known);
    const isLastCarried = 2 * (parents.at(-1) ?? 0) + 1 === width;
    const nodes = new Uint8Array(HASH_BYTES * (2 * parents.length - (isLastCarried ? 1 : 0)));
    const slots: number[] = [];
    for (let slot = 0; HASH_BYTES * slot < nodes.length; slot++) {
      if (known[slots.length] === 2 * (parents[slot >> 1] ?? 0) + (slot & 1)) {
        copyHash(hashes, slots.length, nodes, slot);
        slots.push(slot);
      } else {
        if (HASH_BYTES * (used + 1) > proof.length) return undefined;
        copyHash(proof, used++, nodes, slot);
      }
    }
    levels.push({ nodes, slots, texts: new Array<Hash | undefined>(nodes.length / HASH_BYTES) });
    hashes = packedParents(nodes);
    known = parents;
  }
  if (HASH_BYTES * used !== proof.length) return undefined;
  const count = indexes.length;
  return {
    root: hashFromBytes(hashes),
    pathAt: (at) => {
      assert(Number.isInteger(at) && at >= 0 && at < count, "the leaf must be one of the proven ones");
      return pathIn(levels, at);
    },
  };
}

function pathIn(levels: readonly Level[], leaf: number): Hash[] {
  const path: Hash[] = [];
  let at = leaf;
  for (const { nodes, slots, texts } of levels) {
    const slot = expectPresent(slots[at], "a node of the path");
    if ((slot ^ 1) < texts.length) path.push((texts[slot ^ 1] ??= hashAt(nodes, slot ^ 1)));
    at = slot >> 1;
  }
  return path;
}

/** A loop is faster than creating a view for so few bytes. */
function copyHash(from: Uint8Array, index: number, to: Uint8Array, slot: number): void {
  for (let i = 0; i < HASH_BYTES; i++) to[HASH_BYTES * slot + i] = from[HASH_BYTES * index + i] ?? 0;
}
