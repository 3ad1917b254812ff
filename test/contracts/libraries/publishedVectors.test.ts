import { createMerkleProof, createMPT } from "@ethereumjs/mpt";
import { expect } from "chai";
import { concat, dataLength, dataSlice, decodeRlp, hexlify, ZeroHash } from "ethers";
import { network } from "hardhat";
import { before, describe, it } from "mocha";

import type { BLSHarness } from "../../../types/ethers-contracts/index.js";
import { hasVectors, readVectors } from "../../vectors/published.ts";
import { trieVectors } from "../../vectors/tries.ts";
import { keyPair, keyWords, sign, signatureWords, type KeyWords, type SignatureWords } from "../support/bls.ts";

const describeWithVectors = hasVectors ? describe : describe.skip;

function wordsOf(bytes: string): readonly string[] {
  return Array.from({ length: dataLength(bytes) / 32 }, (_, at) => dataSlice(bytes, 32 * at, 32 * (at + 1)));
}

/** A list in a file of vectors. An empty one would let a test pass without checking anything. */
function listIn<Field extends string>(
  file: string,
  list: string,
  ...fields: Field[]
): Record<Field | "name", string>[] {
  const found = (readVectors(file) as Record<string, Record<Field | "name", string>[]>)[list];
  expect(found?.[0], `${list} in ${file}`).to.include.keys(fields);
  return found!;
}

describeWithVectors("BLS, with the vectors of EIP-2537", () => {
  let harness: BLSHarness;

  before(async () => {
    const { ethers } = await network.create();
    harness = await ethers.deployContract("BLSHarness");
  });

  const add = (input: string): Promise<readonly string[]> =>
    harness.add(wordsOf(dataSlice(input, 0, 128)) as KeyWords, wordsOf(dataSlice(input, 128)) as KeyWords);

  it("adds keys as published, and refuses the invalid ones", async () => {
    for (const { name, input, expected } of listIn("eip2537-additions.json", "g1Add", "input", "expected")) {
      expect(concat(await add(input)), name).to.equal(expected);
    }
    for (const { name, input } of listIn("eip2537-additions.json", "g1AddFail", "input")) {
      await expect(add(input), name).to.be.revertedWithCustomError(harness, "BlsPrecompileFailed");
    }
  });

  it("refuses every invalid point as a key or as a signature", async () => {
    const pair = keyPair("a validator");
    const [key, signature] = [keyWords(pair.point), signatureWords(sign([pair], ZeroHash))];
    expect(await harness.verify(key, ZeroHash, signature)).to.equal(true);
    for (const { name, point } of listIn("eip2537-pairing.json", "g1", "point")) {
      const verifying = harness.verify(wordsOf(point) as KeyWords, ZeroHash, signature);
      await expect(verifying, name).to.be.revertedWithCustomError(harness, "BlsPrecompileFailed");
    }
    for (const { name, point } of listIn("eip2537-pairing.json", "g2", "point")) {
      const verifying = harness.verify(key, ZeroHash, wordsOf(point) as SignatureWords);
      await expect(verifying, name).to.be.revertedWithCustomError(harness, "BlsPrecompileFailed");
    }
  });
});

describeWithVectors("StorageProof, with Ethereum's state tries", () => {
  it("proves the storage root of every account against the published root, and against no other", async () => {
    const { ethers } = await network.create();
    const rootOf = (await ethers.deployContract("StorageProofHarness")).getFunction("rootOf");
    const vectors = trieVectors("hex_encoded_securetrie_test.json");
    expect(vectors.length).to.be.greaterThan(1);
    for (const [index, { name, entries, plainKeys, root }] of vectors.entries()) {
      const trie = await createMPT();
      for (const [key, value] of entries) await trie.put(key, value);
      const otherRoot = vectors.at(index - 1)!.root;
      for (const [at, [key, account]] of entries.entries()) {
        const proof = (await createMerkleProof(trie, key)).map(hexlify);
        const [, , storageRoot] = decodeRlp(account) as string[];
        expect(await rootOf(root, plainKeys[at]!, proof), name).to.equal(storageRoot);
        await expect(rootOf(otherRoot, plainKeys[at]!, proof), name).to.revert(ethers);
      }
    }
  });
});
