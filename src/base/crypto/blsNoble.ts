import { bls12_381 } from "@noble/curves/bls12-381.js";

import {
  DOMAIN_SEPARATION_TAG,
  looksLikeSignature,
  pointToL1,
  PUBLIC_KEY_BYTES,
  secretScalar,
  type Bls,
} from "./bls.ts";
import { decodeAll, cachedDecoder } from "./decodedKeys.ts";

const { G1, G2, longSignatures } = bls12_381;
type G1Point = typeof G1.Point.BASE;
type G2Point = typeof G2.Point.BASE;

/** Noble's default tag is for signatures without proof of possession. */
function hash(digest: Uint8Array): G2Point {
  return longSignatures.hash(digest, DOMAIN_SEPARATION_TAG);
}

function decode<P extends { assertValidity(): void; is0(): boolean }>(fromBytes: () => P): P | undefined {
  try {
    const point = fromBytes();
    point.assertValidity();
    return point.is0() ? undefined : point;
  } catch {
    return undefined;
  }
}

const decodeKey = cachedDecoder((key): G1Point | undefined =>
  key.length === PUBLIC_KEY_BYTES ? decode(() => G1.Point.fromBytes(key)) : undefined,
);

function decodeSignature(bytes: Uint8Array): G2Point | undefined {
  return looksLikeSignature(bytes) ? decode(() => G2.Point.fromBytes(bytes)) : undefined;
}

function sum<P extends { add(other: P): P; is0(): boolean }>(points: readonly P[] | undefined): P | undefined {
  const total = points?.reduce((left, right) => left.add(right));
  return total?.is0() === true ? undefined : total;
}

function verifyAggregate(keys: readonly Uint8Array[], digest: Uint8Array, signature: Uint8Array): boolean {
  const key = sum(decodeAll(keys, decodeKey));
  const point = decodeSignature(signature);
  return key !== undefined && point !== undefined && longSignatures.verify(point, hash(digest), key);
}

/** The @noble/curves implementation, which also runs in browsers. The native one is tested against it. */
export const nobleBls: Bls = {
  publicKey: (secretKey) => G1.Point.BASE.multiply(secretScalar(secretKey)).toBytes(false),
  sign: (secretKey, digest) => hash(digest).multiply(secretScalar(secretKey)).toBytes(true),
  verify: (key, digest, signature) => verifyAggregate([key], digest, signature),
  verifyAggregate,
  aggregate: (signatures) => sum(decodeAll(signatures, decodeSignature))?.toBytes(true),
  verifiedSum: (keys, digest, signatures) => {
    const total = nobleBls.aggregate(signatures);
    return total !== undefined && verifyAggregate(keys, digest, total) ? total : undefined;
  },
  signatureToL1: (signature) => {
    const point = decodeSignature(signature);
    return point === undefined ? undefined : pointToL1(point.toBytes(false));
  },
};
