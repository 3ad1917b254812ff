import { bls12_381 } from "@noble/curves/bls12-381.js";
import { numberToBytesBE } from "@noble/curves/utils.js";

import { concatBytes } from "../../../src/base/codec/hex.ts";
import { pointToL1, type SignatureWords } from "../../../src/base/crypto/bls.ts";

/** Invalid signatures in both encodings: 96 compressed bytes, and the eight words that L1 uses. */
export interface InvalidSignature {
  readonly signature: Uint8Array;
  readonly words: SignatureWords;
}

const { Fp2 } = bls12_381.fields;
type Element = typeof Fp2.ONE;
const FIELD_BYTES = 48;
const COMPRESSED = 0x80;
const INFINITY = 0x40;

function encoded({ c0, c1 }: Element): Uint8Array {
  return concatBytes(numberToBytesBE(c1, FIELD_BYTES), numberToBytesBE(c0, FIELD_BYTES));
}

function invalidSignature(x: Element, y: Element, flags = COMPRESSED): InvalidSignature {
  const signature = encoded(x);
  signature[0] = (signature[0] ?? 0) | flags;
  return { signature, words: pointToL1(concatBytes(encoded(x), encoded(y))) };
}

/** A square root of x³ + 4(1 + i), or undefined if there is none. */
function rootAt(x: Element): Element | undefined {
  try {
    return Fp2.sqrt(Fp2.add(Fp2.pow(x, 3n), Fp2.fromBigTuple([4n, 4n])));
  } catch {
    return undefined;
  }
}

function findX(isWanted: (x: Element) => boolean): Element {
  for (let c0 = 1n; ; c0++) {
    const x = Fp2.fromBigTuple([c0, 0n]);
    if (isWanted(x)) return x;
  }
}

export const IDENTITY = invalidSignature(Fp2.ZERO, Fp2.ZERO, COMPRESSED | INFINITY);

export const NOT_ON_CURVE = invalidSignature(
  findX((x) => rootAt(x) === undefined),
  Fp2.ONE,
);

const outside = findX((x) => {
  const y = rootAt(x);
  return y !== undefined && !bls12_381.G2.Point.fromAffine({ x, y }).isTorsionFree();
});
/** On the curve, but not in the subgroup of prime order. */
export const OUTSIDE_SUBGROUP = invalidSignature(outside, rootAt(outside) ?? Fp2.ZERO);
