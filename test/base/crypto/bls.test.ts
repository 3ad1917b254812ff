import { bls12_381 } from "@noble/curves/bls12-381.js";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { bytesToNumberBE, numberToBytesBE } from "@noble/curves/utils.js";

import { createWasmBls } from "../../../page/chain/blsWasm.ts";
import { concatBytes, fromHex, toHex } from "../../../src/base/codec/hex.ts";
import {
  BlsSecretKeyError,
  compressedKey,
  compressedSignature,
  FIELD_MODULUS,
  GROUP_ORDER,
  PUBLIC_KEY_BYTES,
  SIGNATURE_BYTES,
  signatureFromL1,
  type Bls,
} from "../../../src/base/crypto/bls.ts";
import { createNativeBls } from "../../../src/base/crypto/blsNative.ts";
import { nobleBls } from "../../../src/base/crypto/blsNoble.ts";
import { DECODED_KEYS_MAX, cachedDecoder } from "../../../src/base/crypto/decodedKeys.ts";
import { IDENTITY, OUTSIDE_SUBGROUP } from "../../protocol/lightclient/invalidSignatures.ts";
import { hasVectors, readVectors } from "../../vectors/published.ts";
import { campaignSize } from "../../support/campaignSize.ts";

const native = await createNativeBls();
const { verifyAggregate } = await createWasmBls();
/** The page's implementation only verifies, so blst does the rest. */
const wasm: Bls = { ...native, verifyAggregate, verify: (by, message, given) => verifyAggregate([by], message, given) };
const ALL = [nobleBls, native, wasm];
const secret = (seed: number): Uint8Array => numberToBytesBE(BigInt(seed) + 1n, 32);
const digest = (seed: number): Uint8Array => new Uint8Array(32).fill(seed);

interface Published {
  readonly sign: readonly Record<"name" | "secretKey" | "publicKey" | "message" | "signature", string>[];
  readonly aggregates: readonly {
    readonly name: string;
    readonly publicKeys: readonly string[];
    readonly message: string;
    readonly signature: string;
  }[];
  readonly malformedSignatures: readonly Record<"name" | "signature", string>[];
}
const published = (): Published => readVectors("ethereum-bls.json") as Published;

/** A key on the curve but outside the subgroup: the point with the lowest x that is not of order r. */
function keyOutsideSubgroup(): Uint8Array {
  const { Fp } = bls12_381.fields;
  for (let x = 1n; x < 100n; x++) {
    try {
      const y = Fp.sqrt(Fp.add(Fp.pow(x, 3n), 4n));
      if (!bls12_381.G1.Point.fromAffine({ x, y }).isTorsionFree()) {
        return concatBytes(numberToBytesBE(x, 48), numberToBytesBE(y, 48));
      }
    } catch {
      continue;
    }
  }
  throw new Error("no such point below 100");
}

const signature = nobleBls.sign(secret(1), digest(1));
const key = nobleBls.publicKey(secret(1));
/** In the ZCash encoding, flipping the sign bit negates a point. */
const negated = signature.with(0, signature[0]! ^ 0x20);

const BAD_SIGNATURES: readonly (readonly [string, Uint8Array])[] = [
  ["empty", new Uint8Array(0)],
  ["all zero", new Uint8Array(SIGNATURE_BYTES)],
  ["all ones", new Uint8Array(SIGNATURE_BYTES).fill(0xff)],
  ["the identity", Uint8Array.of(0xc0, ...new Uint8Array(95))],
  ["without the compressed flag", signature.with(0, signature[0]! & 0x7f)],
  ["with the infinity flag", signature.with(0, signature[0]! | 0x40)],
  ["uncompressed", bls12_381.G2.Point.fromBytes(signature).toBytes(false)],
  ["too long", concatBytes(signature, Uint8Array.of(0))],
  ["with x.c0 at or above the modulus", concatBytes(signature.slice(0, 48), plusModulus(signature.slice(48)))],
  ["outside the subgroup", OUTSIDE_SUBGROUP.signature],
];

const BAD_KEYS: readonly (readonly [string, Uint8Array])[] = [
  ["empty", new Uint8Array(0)],
  ["too short", key.slice(1)],
  ["too long", concatBytes(key, Uint8Array.of(0))],
  ["compressed", compressedKey(key)],
  ["compressed and padded", concatBytes(compressedKey(key), new Uint8Array(48))],
  ["the identity as zeros", new Uint8Array(PUBLIC_KEY_BYTES)],
  ["the identity in the ZCash encoding", Uint8Array.of(0x40, ...new Uint8Array(95))],
  ["with the compressed flag", key.with(0, key[0]! | 0x80)],
  ["with the infinity flag", key.with(0, key[0]! | 0x40)],
  ["with the sign flag", key.with(0, key[0]! | 0x20)],
  ["off the curve", key.with(95, key[95]! ^ 1)],
  ["with x at or above the modulus", concatBytes(plusModulus(key.slice(0, 48)), key.slice(48))],
  ["with y at or above the modulus", concatBytes(key.slice(0, 48), plusModulus(key.slice(48)))],
  ["outside the subgroup", keyOutsideSubgroup()],
  ["valid except for a part outside the subgroup", withTorsion(key)],
];

/** Adds a point whose order divides the cofactor. The pairing ignores it, so only the subgroup check can reject the result. */
function withTorsion(valid: Uint8Array): Uint8Array {
  const { Point } = bls12_381.G1;
  const bytes = keyOutsideSubgroup();
  const outside = Point.fromAffine({ x: bytesToNumberBE(bytes.slice(0, 48)), y: bytesToNumberBE(bytes.slice(48)) });
  const torsion = outside.multiplyUnsafe(GROUP_ORDER - 1n).add(outside);
  const { x, y } = Point.fromBytes(valid).add(torsion).toAffine();
  return concatBytes(numberToBytesBE(x, 48), numberToBytesBE(y, 48));
}

function plusModulus(coordinate: Uint8Array): Uint8Array {
  return numberToBytesBE(bytesToNumberBE(coordinate) + FIELD_MODULUS, 48);
}

describe.each([
  ["noble", nobleBls],
  ["blst", native],
  ["herumi", wasm],
] as const)("%s", (_, bls: Bls) => {
  it.skipIf(!hasVectors)("BLS-9: signs as Ethereum's vectors do", () => {
    for (const { name, secretKey, publicKey, message, signature: expected } of published().sign) {
      const own = bls.publicKey(fromHex(secretKey));
      expect(toHex(compressedKey(own)), name).toBe(publicKey);
      expect(toHex(bls.sign(fromHex(secretKey), fromHex(message))), name).toBe(expected);
      expect(bls.verify(own, fromHex(message), fromHex(expected)), name).toBe(true);
    }
    expect.hasAssertions();
  });

  it.skipIf(!hasVectors)("BLS-9: aggregates as Ethereum's vectors do", () => {
    const { sign, aggregates } = published();
    const secrets = new Map(sign.map(({ publicKey, secretKey }) => [publicKey, fromHex(secretKey)]));
    for (const { name, publicKeys, message, signature: expected } of aggregates) {
      const signers = publicKeys.map((publicKey) => secrets.get(publicKey)!);
      const keys = signers.map((secretKey) => bls.publicKey(secretKey));
      expect(bls.verifyAggregate(keys, fromHex(message), fromHex(expected)), name).toBe(true);
      const parts = signers.map((secretKey) => bls.sign(secretKey, fromHex(message)));
      expect(toHex(bls.aggregate(parts)!), name).toBe(expected);
    }
    expect.hasAssertions();
  });

  it.skipIf(!hasVectors)("BLS-3: refuses the malformed signatures of Ethereum's vectors", () => {
    for (const { name, signature: bad } of published().malformedSignatures) expectRefused(name, fromHex(bad));
    expect.hasAssertions();
  });

  it.each(BAD_SIGNATURES)("BLS-3: refuses a signature that is %s", expectRefused);

  function expectRefused(name: string, bad: Uint8Array): void {
    expect(bls.verify(key, digest(1), bad), name).toBe(false);
    expect(bls.aggregate([bad]), name).toBeUndefined();
    expect(bls.aggregate([signature, bad]), name).toBeUndefined();
    expect(bls.signatureToL1(bad), name).toBeUndefined();
    // VOTE-6: the valid signature may be uncompressed in a sum, but nowhere else.
    const point = bls.expand?.(signature);
    if (point !== undefined && toHex(point) === toHex(bad)) return;
    for (const form of [bad, bls.expand?.(bad) ?? bad]) {
      expect(bls.verifiedSum([key], digest(1), [form]), name).toBeUndefined();
      expect(bls.verifiedSum([key, key], digest(1), [signature, form]), name).toBeUndefined();
    }
  }

  it.each(BAD_KEYS)("BLS-4: refuses a key that is %s", (_name, bad) => {
    expect(bls.verify(bad, digest(1), signature)).toBe(false);
    expect(bls.verifyAggregate([key, bad], digest(1), signature)).toBe(false);
    expect(bls.verifiedSum([key, bad], digest(1), [signature])).toBeUndefined();
  });

  it("BLS-5: rejects the identity as an aggregate signature or key, and an empty signer list", () => {
    expect(bls.aggregate([])).toBeUndefined();
    expect(bls.aggregate([signature, negated])).toBeUndefined();
    expect(bls.verifyAggregate([], digest(1), signature)).toBe(false);
    expect(bls.verifiedSum([], digest(1), [])).toBeUndefined();
    const opposite = bls.publicKey(numberToBytesBE(GROUP_ORDER - bytesToNumberBE(secret(1)), 32));
    expect(bls.verify(opposite, digest(1), negated)).toBe(true);
    expect(bls.verifyAggregate([key, opposite], digest(1), signature)).toBe(false);
    expect(bls.verifyAggregate([key, opposite], digest(1), IDENTITY.signature)).toBe(false);
    expect(bls.verifyAggregate([key, opposite, key], digest(1), signature)).toBe(true);
    expect(bls.verifiedSum([key, opposite], digest(1), [signature, negated])).toBeUndefined();
  });

  it("BLS-6: a signature is valid only for its key and digest", () => {
    expect(bls.verify(key, digest(1), signature)).toBe(true);
    expect(bls.verify(key, digest(2), signature)).toBe(false);
    expect(bls.verify(bls.publicKey(secret(2)), digest(1), signature)).toBe(false);
    expect(bls.verify(key, digest(1), negated)).toBe(false);
  });

  it("refuses secret keys out of range", () => {
    for (const bad of [new Uint8Array(32), numberToBytesBE(GROUP_ORDER, 32), new Uint8Array(31).fill(1)]) {
      expect(() => bls.publicKey(bad)).toThrow(BlsSecretKeyError);
      expect(() => bls.sign(bad, digest(1))).toThrow(BlsSecretKeyError);
    }
  });
});

describe("uncompressed signatures", () => {
  it("VOTE-6: compress to the signature that they came from, whichever root y is", () => {
    for (let seed = 0; seed < 16; seed++) {
      const signature = native.sign(secret(seed), digest(seed));
      expect(toHex(compressedSignature(native.expand?.(signature) ?? signature))).toBe(toHex(signature));
    }
  });

  it("VOTE-6: are refused if they are outside the subgroup, the identity or all zeros", () => {
    const outside = native.expand?.(OUTSIDE_SUBGROUP.signature) ?? new Uint8Array(0);
    expect(outside).toHaveLength(192);
    const [key, signature] = [native.publicKey(secret(1)), native.sign(secret(1), digest(1))];
    for (const bad of [outside, new Uint8Array(192).with(0, 0x40), new Uint8Array(192)]) {
      expect(native.verifiedSum([key], digest(1), [signature, bad])).toBeUndefined();
    }
  });
});

describe("the implementations agree", () => {
  it("BLS-1: on keys and signatures of any secret and digest", () => {
    const digests = fc.uint8Array({ minLength: 32, maxLength: 32 });
    fc.assert(
      fc.property(fc.bigInt({ min: 1n, max: GROUP_ORDER - 1n }), digests, (scalar, message) => {
        const secretKey = numberToBytesBE(scalar, 32);
        const signed = native.sign(secretKey, message);
        expect(toHex(signed)).toBe(toHex(nobleBls.sign(secretKey, message)));
        const publicKey = native.publicKey(secretKey);
        expect(toHex(publicKey)).toBe(toHex(nobleBls.publicKey(secretKey)));
        const compressed = bls12_381.G1.Point.fromBytes(publicKey).toBytes(true);
        expect(toHex(compressedKey(publicKey))).toBe(toHex(compressed));
        const { x, y } = bls12_381.G2.Point.fromBytes(signed).toAffine();
        const l1 = concatBytes(...[x.c0, x.c1, y.c0, y.c1].map((value) => numberToBytesBE(value, 64)));
        expect(toHex(concatBytes(...native.signatureToL1(signed)!.map(fromHex)))).toBe(toHex(l1));
        expect(signatureFromL1(native.signatureToL1(signed)!)).toEqual(signed);
        expect(nobleBls.signatureToL1(signed)).toEqual(native.signatureToL1(signed));
      }),
      { numRuns: campaignSize({ short: 3, full: 12 }) },
    );
  });

  it("BLS-2: on aggregates of any signers, complete or with one missing", () => {
    fc.assert(
      fc.property(fc.uniqueArray(fc.nat(50), { minLength: 2, maxLength: 6 }), (seeds) => {
        const keys = seeds.map((seed) => native.publicKey(secret(seed)));
        const all = seeds.map((seed) => native.sign(secret(seed), digest(9)));
        const aggregate = native.aggregate(all)!;
        expect(toHex(aggregate)).toBe(toHex(nobleBls.aggregate(all)!));
        for (const bls of ALL) {
          expect(bls.verifyAggregate(keys, digest(9), aggregate)).toBe(true);
          expect(bls.verifyAggregate(keys.slice(1), digest(9), aggregate)).toBe(false);
          expect(bls.verifiedSum(keys, digest(9), all)).toEqual(aggregate);
          expect(bls.verifiedSum(keys, digest(9), all.slice(1))).toBeUndefined();
          expect(bls.verifiedSum(keys, digest(8), all)).toBeUndefined();
        }
      }),
      { numRuns: campaignSize({ short: 1, full: 4 }) },
    );
  });

  it("BLS-7: on damaged signatures and keys", () => {
    fc.assert(
      fc.property(fc.nat(95), fc.nat(95), fc.integer({ min: 1, max: 255 }), (s, k, mask) => {
        const badSignature = signature.with(s, signature[s]! ^ mask);
        const badKey = key.with(k, key[k]! ^ mask);
        expect(native.signatureToL1(badSignature)).toEqual(nobleBls.signatureToL1(badSignature));
        for (const bls of ALL) {
          expect(bls.verify(key, digest(1), badSignature)).toBe(false);
          expect(bls.verify(badKey, digest(1), signature)).toBe(false);
        }
      }),
      { numRuns: campaignSize({ short: 12, full: 60 }) },
    );
  });

  it("BLS-8: a rogue key would forge an aggregate, which is why its possession must be proven", () => {
    const victim = bls12_381.G1.Point.fromBytes(key);
    const rogue = bls12_381.G1.Point.BASE.multiply(77n).add(victim.negate()).toBytes(false);
    const forged = native.sign(numberToBytesBE(77n, 32), digest(3));
    for (const bls of ALL) {
      expect(bls.verifyAggregate([key, rogue], digest(3), forged)).toBe(true);
      expect(bls.verify(rogue, digest(3), forged)).toBe(false);
    }
  });
});

describe("cachedDecoder", () => {
  const keyOf = (index: number): Uint8Array => numberToBytesBE(BigInt(index), 4);

  it("caches the newest valid keys, up to the limit", () => {
    const decoded: number[] = [];
    const decode = cachedDecoder((bytes) => decoded.push(Number(bytesToNumberBE(bytes))));
    for (let index = 0; index < DECODED_KEYS_MAX; index++) decode(keyOf(index));
    decode(keyOf(0));
    expect(decoded).toHaveLength(DECODED_KEYS_MAX);
    decode(keyOf(DECODED_KEYS_MAX));
    decode(keyOf(0));
    expect(decoded.slice(DECODED_KEYS_MAX)).toEqual([DECODED_KEYS_MAX, 0]);
  });

  it("does not cache invalid keys", () => {
    let asked = 0;
    const decode = cachedDecoder(() => {
      asked += 1;
      return undefined;
    });
    for (let i = 0; i < 3; i++) decode(keyOf(1));
    expect(asked).toBe(3);
  });
});
