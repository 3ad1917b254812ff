import { describe, expect, it } from "vitest";

import { toHex } from "../../src/base/codec/hex.ts";
import { trieRoot } from "../../src/opstack/blockHash.ts";
import { hasVectors } from "../vectors/published.ts";
import { trieVectors, type TrieVector } from "../vectors/tries.ts";

/** The tries in a block never have such keys, so `trieRoot` does not support them. */
function hasKeyInsideAnother({ entries }: TrieVector): boolean {
  const keys = entries.map(([key]) => toHex(key));
  return keys.some((key) => keys.some((other) => other !== key && other.startsWith(key)));
}

describe.skipIf(!hasVectors)("Ethereum's trie vectors", () => {
  it.each([
    "trietest.json",
    "trieanyorder.json",
    "trietest_secureTrie.json",
    "trieanyorder_secureTrie.json",
    "hex_encoded_securetrie_test.json",
  ])("have the roots that %s gives", (file) => {
    const vectors = trieVectors(file).filter((vector) => !hasKeyInsideAnother(vector));
    expect(vectors.length).toBeGreaterThan(0);
    for (const { name, entries, root } of vectors) {
      expect(toHex(trieRoot(entries)), name).toBe(root);
      expect(toHex(trieRoot(entries.toReversed())), name).toBe(root);
    }
  });
});
