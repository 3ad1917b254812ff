import fc from "fast-check";
import { describe, expect, it } from "vitest";

import { hashBytes, keccakHash, ZERO_HASH, type Hash } from "../../../src/base/crypto/hash.ts";
import * as Merkle from "../../../src/base/crypto/merkle.ts";
import * as HandoverIndex from "../../../src/protocol/HandoverIndex.ts";
import { IndexTree, type ProvenLeaf } from "../../../src/protocol/lightclient/indexTree.ts";
import { Height } from "../../../src/protocol/scalars.ts";

/** The height of the previous handover. */
const ABOVE = 30;

const hashOf = (value: number): Hash => keccakHash(Uint8Array.of(value));

/** Computes the leaves from scratch, as the specification defines them. */
function leavesOf(blocks: readonly (readonly Hash[])[]): Uint8Array[] {
  const heights = new Map<Hash, number>([[ZERO_HASH, ABOVE]]);
  blocks.forEach((hashes, i) => {
    for (const hash of hashes) if (!heights.has(hash)) heights.set(hash, ABOVE + i + 1);
  });
  const sorted = [...heights.keys(), HandoverIndex.LAST].sort();
  return [...heights].map(([hash, height]) => {
    const next = sorted[sorted.indexOf(hash) + 1] ?? HandoverIndex.LAST;
    return HandoverIndex.leaf({ hash, next, height: Height(BigInt(height)) });
  });
}

function treeOf(blocks: readonly (readonly Hash[])[]): IndexTree {
  const tree = new IndexTree(Height(BigInt(ABOVE)));
  blocks.forEach((hashes, i) => {
    tree.add(Height(BigInt(ABOVE + i + 1)), hashes);
  });
  return tree;
}

function isProven({ leaf, index, size, path }: ProvenLeaf, root: Uint8Array): boolean {
  return Merkle.verify(root, HandoverIndex.leaf(leaf), index, size, path.map(hashBytes));
}

const someBlocks = fc.array(fc.array(fc.nat(60).map(hashOf), { maxLength: 8 }), { maxLength: 8 });

describe("IndexTree", () => {
  it("INDEX-2: its root matches the specification, however it was built up", () => {
    fc.assert(
      fc.property(someBlocks, (blocks) => {
        const leaves = leavesOf(blocks);
        const expected = HandoverIndex.transaction(leaves.length, Merkle.root(leaves));
        expect(treeOf(blocks).transaction).toEqual(expected);
      }),
    );
  });

  it("INDEX-3: one leaf proves where data was first published, or that it never was", () => {
    fc.assert(
      fc.property(someBlocks, fc.nat(80).map(hashOf), (blocks, asked) => {
        const proven = treeOf(blocks).prove(asked);
        const { hash, next, height } = proven.leaf;
        expect(isProven(proven, Merkle.root(leavesOf(blocks)))).toBe(true);
        const first = blocks.findIndex((hashes) => hashes.includes(asked));
        if (first === -1) expect(hash < asked && asked < next).toBe(true);
        else expect([hash, height]).toEqual([asked, BigInt(ABOVE + first + 1)]);
      }),
    );
  });

  it("INDEX-2: adding to a copy does not change the original", () => {
    const tree = treeOf([[hashOf(1)]]);
    const before = tree.transaction;
    tree.copy().add(Height(2n), [hashOf(2), hashOf(3)]);
    expect(tree.transaction).toEqual(before);
  });
});
