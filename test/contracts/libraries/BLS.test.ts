import { bls12_381 } from "@noble/curves/bls12-381.js";
import { expect } from "chai";
import { concat, dataSlice, hexlify, keccak256, toBeHex, toUtf8Bytes, ZeroHash } from "ethers";
import fc from "fast-check";
import { before, describe, it } from "mocha";

import type { BLSHarness } from "../../../types/ethers-contracts/index.js";
import { campaignSize } from "../../support/campaignSize.ts";
import {
  coordinate,
  FIELD_MODULUS,
  GROUP_ORDER,
  hashToG2,
  keyPair,
  keyWords,
  type KeyPoint,
  type KeyWords,
  NO_SIGNATURE,
  signWithOracle,
  signatureWords,
  type SignatureWords,
} from "../support/bls.ts";
import { createChain } from "../support/chain.ts";

const { G1, G2 } = bls12_381;
const { Fp } = bls12_381.fields;
const PAIRING = 0x0fn;
const G1_ADD = 0x0bn;
const NO_KEY: KeyWords = [ZeroHash, ZeroHash, ZeroHash, ZeroHash];

/**
 * RFC 9380, appendix J.10.1: suite BLS12381G2_XMD:SHA-256_SSWU_RO_. It uses a test tag, and its messages are not
 * digests, so the contract cannot be given these vectors. They test the oracle that the contract is compared with.
 */
const RFC_TAG = "QUUX-V01-CS02-with-BLS12381G2_XMD:SHA-256_SSWU_RO_";
const RFC_VECTORS = [
  {
    message: "",
    x: [
      0x0141ebfbdca40eb85b87142e130ab689c673cf60f1a3e98d69335266f30d9b8d4ac44c1038e9dcdd5393faf5c41fb78an,
      0x05cb8437535e20ecffaef7752baddf98034139c38452458baeefab379ba13dff5bf5dd71b72418717047f5b0f37da03dn,
    ],
    y: [
      0x0503921d7f6a12805e72940b963c0cf3471c7b2a524950ca195d11062ee75ec076daf2d4bc358c4b190c0c98064fdd92n,
      0x12424ac32561493f3fe3c260708a12b7c620e7be00099a974e259ddc7d1f6395c3c811cdd19f1e8dbf3e9ecfdcbab8d6n,
    ],
  },
  {
    message: "abc",
    x: [
      0x02c2d18e033b960562aae3cab37a27ce00d80ccd5ba4b7fe0e7a210245129dbec7780ccc7954725f4168aff2787776e6n,
      0x139cddbccdc5e91b9623efd38c49f81a6f83f175e80b06fc374de9eb4b41dfe4ca3a230ed250fbe3a2acf73a41177fd8n,
    ],
    y: [
      0x1787327b68159716a37440985269cf584bcb1e621d3a7202be6ea05c4cfe244aeb197642555a0645fb87bf7466b2ba48n,
      0x00aa65dae3c8d732d10ecd2c50f8a1baf3001578f71c694e03866e9f3d49ac1e1ce70dd94a733534f106d4cec0eddd16n,
    ],
  },
];

/** github.com/ethereum/bls12-381-tests, handler `sign`: Ethereum's own scheme over messages of 32 bytes. */
const SECRET = 0x263dbd792f5b1be47ed85f8938c0f29586af0d3ac7b977f21c278fe1462040e3n;
const SIGNATURES = [
  {
    byte: "00",
    signature:
      "b6ed936746e01f8ecf281f020953fbf1f01debd5657c4a383940b020b26507f6076334f91e2366c96e9ab279fb5158090352ea1c5b0c9274504f4f0e7053af24802e51e4568d164fe986834f41e55c8e850ce1f98458c0cfc9ab380b55285a55",
  },
  {
    byte: "56",
    signature:
      "882730e5d03f6b42c3abc26d3372625034e1d871b65a8a6b900a56dae22da98abbe1b68f85e49fe7652a55ec3d0591c20767677e33e5cbb1207315c41a9ac03be39c2e7668edc043d6cb1d9fd93033caa8a1c5b0e84bedaeb6c64972503a43eb",
  },
  {
    byte: "ab",
    signature:
      "91347bccf740d859038fcdcaf233eeceb2a436bcaaee9b2aa3bfb70efe29dfb2677562ccbea1c8e061fb9971b0753c240622fab78489ce96768259fc01360346da5b9f579e5da0d941e4c6ba18a0e64906082375394f337fa1af2b7127b0d121",
  },
];

const digests = fc.uint8Array({ minLength: 32, maxLength: 32 }).map((bytes) => hexlify(bytes));
const names = fc.array(fc.string({ minLength: 1, maxLength: 8 }), { minLength: 1, maxLength: 5 });

/** A point of G1's curve outside the subgroup: the one with the smallest x. */
function keyOutsideSubgroup(): KeyPoint {
  for (let x = 1n; ; x++) {
    const square = Fp.add(Fp.pow(x, 3n), 4n);
    if (Fp.pow(square, (FIELD_MODULUS - 1n) / 2n) !== 1n) continue;
    const point = G1.Point.fromAffine({ x, y: Fp.sqrt(square) });
    if (!point.isTorsionFree()) return point;
  }
}

/** A point of G2's curve outside the subgroup. */
function signatureOutsideSubgroup(): SignatureWords {
  const { Fp2 } = bls12_381.fields;
  for (let c0 = 1n; ; c0++) {
    const x = { c0, c1: 0n };
    const square = Fp2.add(Fp2.pow(x, 3n), { c0: 4n, c1: 4n });
    if (!Fp2.eql(Fp2.pow(square, (Fp2.ORDER - 1n) / 2n), Fp2.ONE)) continue;
    const point = G2.Point.fromAffine({ x, y: Fp2.sqrt(square) });
    if (!point.isTorsionFree()) return signatureWords(point);
  }
}

describe("BLS", () => {
  let harness: BLSHarness;
  const key = keyPair("a validator");
  const words = keyWords(key.point);
  const digest = keccak256(toUtf8Bytes("a message"));
  const signature = signatureWords(signWithOracle([key], digest));

  before(async () => {
    const { ethers } = await createChain();
    harness = await ethers.deployContract("BLSHarness");
  });

  const refused = (call: Promise<unknown>, precompile: bigint) =>
    expect(call).to.be.revertedWithCustomError(harness, "BlsPrecompileFailed").withArgs(precompile);

  describe("hashToG2", () => {
    it("BLS-9: the oracle hashes to the curve as RFC 9380 J.10.1 does", () => {
      for (const { message, x, y } of RFC_VECTORS) {
        const point = G2.hashToCurve(toUtf8Bytes(message), { DST: RFC_TAG }).toAffine();
        expect([point.x.c0, point.x.c1, point.y.c0, point.y.c1]).to.deep.equal([...x, ...y]);
      }
    });

    it("BLS-9: matches the oracle for any digest", async () => {
      await fc.assert(
        fc.asyncProperty(digests, async (random) => {
          expect(await harness.hashToG2(random)).to.equal(concat(signatureWords(hashToG2(random))));
        }),
        { numRuns: campaignSize({ short: 8, full: 40 }) },
      );
    });
  });

  describe("verify", () => {
    it("BLS-6: accepts the signatures that Ethereum publishes for its scheme", async () => {
      const published = keyWords(G1.Point.BASE.multiply(SECRET));
      for (const { byte, signature: compressed } of SIGNATURES) {
        const given = signatureWords(G2.Point.fromHex(compressed));
        expect(await harness.verify(published, `0x${byte.repeat(32)}`, given)).to.equal(true);
        expect(await harness.verify(published, digest, given)).to.equal(false);
      }
    });

    it("BLS-6: accepts the signature of the key and of no other", async () => {
      expect(await harness.verify(words, digest, signature)).to.equal(true);
      expect(await harness.verify(keyWords(keyPair("another").point), digest, signature)).to.equal(false);
      expect(await harness.verify(words, keccak256(digest), signature)).to.equal(false);
    });

    it("BLS-7: agrees with the oracle on sums of keys and signatures, even if one is missing", async () => {
      await fc.assert(
        fc.asyncProperty(names, digests, fc.boolean(), async (signers, random, isWhole) => {
          const pairs = signers.map(keyPair);
          const sum = pairs.reduce((point, pair) => point.add(pair.point), G1.Point.ZERO);
          const aggregate = signWithOracle(isWhole ? pairs : pairs.slice(1), random);
          const answer = await harness.verify(keyWords(sum), random, signatureWords(aggregate));
          expect(answer).to.equal(isWhole);
        }),
        { numRuns: campaignSize({ short: 4, full: 20 }) },
      );
    });

    it("BLS-5: rejects the identity as a key or signature, although the pairing equation holds", async () => {
      expect(await harness.verify(NO_KEY, digest, NO_SIGNATURE)).to.equal(false);
      expect(await harness.verify(NO_KEY, digest, signature)).to.equal(false);
      expect(await harness.verify(words, digest, NO_SIGNATURE)).to.equal(false);
    });

    it("BLS-3: a signature off the curve, outside the subgroup or not canonical fails the pairing", async () => {
      const [x0, x1, ...rest] = signature;
      const more = coordinate(BigInt(concat([x0, x1])) + FIELD_MODULUS);
      const padded = toBeHex(BigInt(x0) | (1n << 255n), 32);
      for (const wrong of [
        [...signature.slice(0, 7), toBeHex(5, 32)],
        signatureOutsideSubgroup(),
        [...more, ...rest],
        [padded, x1, ...rest],
      ]) {
        await refused(harness.verify(words, digest, wrong), PAIRING);
      }
    });

    it("BLS-4: a key outside the subgroup fails the pairing", async () => {
      await refused(harness.verify(keyWords(keyOutsideSubgroup()), digest, signature), PAIRING);
    });

    it("BLS-8: a rogue key can forge an aggregate, but has no proof of possession", async () => {
      const own = keyPair("an attacker");
      const rogue = own.point.subtract(key.point);
      const sum = await harness.add(keyWords(rogue), words);
      expect(
        await harness.verify([...sum] as KeyWords, digest, signatureWords(signWithOracle([own], digest))),
      ).to.equal(true);
      for (const secret of [own.secret, GROUP_ORDER - own.secret]) {
        const proof = signatureWords(signWithOracle([{ secret }], digest));
        expect(await harness.verify(keyWords(rogue), digest, proof)).to.equal(false);
      }
    });
  });

  describe("verifyBoth", () => {
    const second = keccak256(digest);
    const other = keyPair("another validator");
    const both = signWithOracle([key], digest).add(signWithOracle([other], second));

    it("BLS-10: the sum of a signature under each digest proves both", async () => {
      const given = signatureWords(both);
      const otherWords = keyWords(other.point);
      expect(await harness.verifyBoth(words, digest, otherWords, second, given)).to.equal(true);
      expect(await harness.verifyBoth(otherWords, digest, words, second, given)).to.equal(false);
      expect(await harness.verifyBoth(words, digest, otherWords, keccak256(second), given)).to.equal(false);
    });

    it("BLS-10: one signature, or the identity as a key, proves nothing", async () => {
      expect(await harness.verifyBoth(words, digest, words, second, signature)).to.equal(false);
      expect(await harness.verifyBoth(words, digest, NO_KEY, second, signature)).to.equal(false);
      expect(await harness.verifyBoth(NO_KEY, second, words, digest, signature)).to.equal(false);
      expect(await harness.verifyBoth(words, digest, words, second, NO_SIGNATURE)).to.equal(false);
    });
  });

  describe("sums of keys", () => {
    it("adds packed keys, and identifies each by the hash of its 96 bytes", async () => {
      await fc.assert(
        fc.asyncProperty(names, async (keys) => {
          const pairs = keys.map(keyPair);
          const [total, lastHash] = await harness.sum(concat(pairs.map((pair) => pair.packed)));
          const expected = pairs.reduce((point, pair) => point.add(pair.point), G1.Point.ZERO);
          expect([...total]).to.deep.equal(keyWords(expected));
          expect(lastHash).to.equal(pairs.at(-1)?.hash);
        }),
        { numRuns: campaignSize({ short: 3, full: 15 }) },
      );
    });

    it("subtracts what it added, down to the identity", async () => {
      const others = keyWords(keyPair("another").point);
      const sum = [...(await harness.add(words, others))] as KeyWords;
      expect([...(await harness.subtract(sum, others))]).to.deep.equal(words);
      expect([...(await harness.subtract(words, words))]).to.deep.equal(NO_KEY);
      expect([...(await harness.subtract(words, NO_KEY))]).to.deep.equal(words);
    });

    it("negates with a borrow between the words, and without one", async () => {
      const low = (value: bigint): bigint => value & ((1n << 256n) - 1n);
      const points = Array.from({ length: 24 }, (_, i) => keyPair(`borrow ${String(i)}`).point);
      const borrowing = points.filter((point) => low(point.toAffine().y) > low(FIELD_MODULUS));
      expect(borrowing.length).to.be.greaterThan(0).and.lessThan(points.length);
      for (const point of points) {
        const difference = await harness.subtract(words, keyWords(point));
        expect([...difference]).to.deep.equal(keyWords(key.point.subtract(point)));
      }
    });

    it("BLS-4: refuses a key that is off the curve or not canonical", async () => {
      const { x, y } = key.point.toAffine();
      await refused(harness.sum(concat([dataSlice(key.packed, 0, 95), "0x00"])), G1_ADD);
      await refused(harness.sum(concat([toBeHex(x + FIELD_MODULUS, 48), toBeHex(y, 48)])), G1_ADD);
    });
  });
});
