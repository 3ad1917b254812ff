import fc from "fast-check";
import { describe, expect, it } from "vitest";

import { concatBytes } from "../../../src/base/codec/hex.ts";
import { hashFromBytes } from "../../../src/base/crypto/hash.ts";
import * as Merkle from "../../../src/base/crypto/merkle.ts";
import { multiproof, MULTIPROOF_LEAVES_MAX, openMultiproof } from "../../../src/base/crypto/merkleMultiproof.ts";

const LEAVES = Array.from({ length: 300 }, (_, index) => Merkle.leafHash(Uint8Array.of(index >> 8, index)));

function proven(size: number, indexes: readonly number[]): { leaves: Uint8Array; proof: Uint8Array; root: string } {
  const tree = Merkle.packedTree(concatBytes(...LEAVES.slice(0, size)));
  const leaves = concatBytes(...indexes.map((index) => LEAVES[index]!));
  return { leaves, proof: multiproof(tree, indexes), root: hashFromBytes(Merkle.packedRoot(tree)) };
}

function expectOrdinaryPaths(size: number, indexes: readonly number[]): void {
  const plain = Merkle.tree(LEAVES.slice(0, size));
  const { leaves, proof } = proven(size, indexes);
  const opened = openMultiproof(size, indexes, leaves, proof);
  expect(opened?.root).toBe(hashFromBytes(Merkle.rootOf(plain)));
  expect(indexes.map((_, at) => opened?.pathAt(at))).toEqual(
    indexes.map((index) => Merkle.proof(plain, index).map(hashFromBytes)),
  );
}

describe("TREE-5: a multiproof", () => {
  it("yields the root and the ordinary paths, for every choice of leaves of a small tree", () => {
    for (let size = 1; size <= 7; size++) {
      for (let chosen = 1; chosen < 1 << size; chosen++) {
        expectOrdinaryPaths(
          size,
          [...Array(size).keys()].filter((index) => (chosen >> index) & 1),
        );
      }
    }
  });

  it("yields the root and the ordinary paths in larger trees", () => {
    const choices = fc
      .integer({ min: 8, max: LEAVES.length })
      .chain((size) => fc.tuple(fc.constant(size), fc.subarray([...Array(size).keys()], { minLength: 1 })));
    fc.assert(
      fc.property(choices, ([size, indexes]) => expectOrdinaryPaths(size, indexes)),
      { numRuns: 15 },
    );
  });

  it("is the ordinary path for one leaf, and empty for all leaves", () => {
    expect(proven(11, [4]).proof).toEqual(concatBytes(...Merkle.proof(Merkle.tree(LEAVES.slice(0, 11)), 4)));
    expect(proven(5, [0, 1, 2, 3, 4]).proof).toHaveLength(0);
  });

  it("leads to another root if a leaf, a sibling or a position is changed", () => {
    const { leaves, proof, root } = proven(11, [2, 3, 8]);
    const flipped = (bytes: Uint8Array, at: number): Uint8Array => bytes.map((byte, i) => (i === at ? byte ^ 1 : byte));
    for (let at = 0; at < leaves.length; at += 32) {
      expect(openMultiproof(11, [2, 3, 8], flipped(leaves, at), proof)?.root).not.toBe(root);
    }
    for (let at = 31; at < proof.length; at += 32) {
      expect(openMultiproof(11, [2, 3, 8], leaves, flipped(proof, at))?.root).not.toBe(root);
    }
    expect(openMultiproof(11, [2, 3, 9], leaves, proof)?.root).not.toBe(root);
  });

  it("is refused if it or the leaves are too short or too long", () => {
    const { leaves, proof } = proven(11, [2, 8]);
    for (const change of [-32, -1, 1, 32]) {
      const resized = (bytes: Uint8Array): Uint8Array =>
        concatBytes(bytes, new Uint8Array(32)).subarray(0, bytes.length + change);
      expect(openMultiproof(11, [2, 8], leaves, resized(proof))).toBeUndefined();
      expect(openMultiproof(11, [2, 8], resized(leaves), proof)).toBeUndefined();
    }
  });

  it.each([[[8, 2]], [[2, 2]], [[-1, 2]], [[2, 11]], [[2, 8.5]], [[2, NaN]]])(
    "is refused for the indexes %j",
    (bad) => {
      const { leaves, proof } = proven(11, [2, 8]);
      expect(openMultiproof(11, bad, leaves, proof)).toBeUndefined();
      expect(() => multiproof(Merkle.packedTree(concatBytes(...LEAVES.slice(0, 11))), bad)).toThrow("increasing");
    },
  );

  it("is refused without leaves", () => {
    expect(openMultiproof(1, [], new Uint8Array(0), new Uint8Array(0))).toBeUndefined();
  });

  it("works for the largest tree without building it, and is refused for a larger one", () => {
    const last = MULTIPROOF_LEAVES_MAX - 1;
    const path = LEAVES.slice(1, 31);
    const root = Merkle.rootFromProof(LEAVES[0]!, BigInt(last), BigInt(MULTIPROOF_LEAVES_MAX), path)!;
    const open = (size: number): string | undefined =>
      openMultiproof(size, [last], LEAVES[0]!, concatBytes(...path))?.root;
    expect(open(MULTIPROOF_LEAVES_MAX)).toBe(hashFromBytes(root));
    expect(open(MULTIPROOF_LEAVES_MAX + 1)).toBeUndefined();
  });
});
