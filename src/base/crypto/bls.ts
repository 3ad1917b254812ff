import { bytesToNumberBE, numberToBytesBE } from "@noble/curves/utils.js";

import { fromHex, toHex, type Hex } from "../codec/hex.ts";
import { keccakHash, type Hash } from "./hash.ts";

/**
 * The BLS signature scheme of Ethereum: BLS12-381, with public keys in G1 and signatures in G2 (draft-irtf-cfrg-bls-signature-05 with
 * proof of possession, and RFC 9380 for hashing to the curve).
 *
 * - A secret key is a big-endian integer of 32 bytes, 0 < key < r.
 * - A public key is x ‖ y, big-endian integers of 48 bytes each.
 * - A signature is a compressed point of 96 bytes, as in ZCash and Ethereum.
 */

export const SECRET_KEY_BYTES = 32;
export const PUBLIC_KEY_BYTES = 96;
export const SIGNATURE_BYTES = 96;
/** An uncompressed signature: x.c1 ‖ x.c0 ‖ y.c1 ‖ y.c0. */
export const POINT_BYTES = 192;

/** All signatures use this tag. The EIP-712 type of the message says what a signature is for. */
export const DOMAIN_SEPARATION_TAG = "BLS_SIG_BLS12381G2_XMD:SHA-256_SSWU_RO_POP_";

/** The modulus of the base field. */
export const FIELD_MODULUS = BigInt(
  "0x1a0111ea397fe69a4b1ba7b6434bacd764774b84f38512bf6730d2a0f6b0f6241eabfffeb153ffffb9feffffffffaaab",
);
/** r, the order of G1 and G2. */
export const GROUP_ORDER = BigInt("0x73eda753299d7d483339d80809a1d80553bda402fffe5bfeffffffff00000001");

/**
 * A signature as the contracts expect it: an EIP-2537 G2 point (x.c0, x.c1, y.c0, y.c1, 64 bytes each) in a
 * `bytes32[8]`.
 */
export type SignatureWords = [Hex, Hex, Hex, Hex, Hex, Hex, Hex, Hex];

/**
 * An implementation of the scheme. A bad public key or signature never makes it throw: a point that is malformed,
 * non-canonical, off the curve, outside the subgroup or the identity is simply invalid.
 */
export interface Bls {
  /** Throws `BlsSecretKeyError`. */
  publicKey(secretKey: Uint8Array): Uint8Array;
  /** Signs a digest of 32 bytes. Throws `BlsSecretKeyError`. */
  sign(secretKey: Uint8Array, digest: Uint8Array): Uint8Array;
  verify(key: Uint8Array, digest: Uint8Array, signature: Uint8Array): boolean;
  /**
   * Returns whether `signature` aggregates one signature over `digest` by each of `keys`. Every key needs a proof of
   * possession, to prevent rogue-key attacks.
   */
  verifyAggregate(keys: readonly Uint8Array[], digest: Uint8Array, signature: Uint8Array): boolean;
  /** Aggregates signatures. Returns undefined if there are none, if one is invalid, or if the sum is the identity. */
  aggregate(signatures: readonly Uint8Array[]): Uint8Array | undefined;
  /**
   * Aggregates one signature over `digest` by each of `keys`, and returns the result if it is valid. This does not
   * prove that each signature is valid, because errors can cancel each other out.
   */
  verifiedSum(
    keys: readonly Uint8Array[],
    digest: Uint8Array,
    signatures: readonly Uint8Array[],
  ): Uint8Array | undefined;
  /**
   * Uncompresses a signature, or returns undefined if it is not on the curve. An implementation that has this method
   * also accepts such points in `verifiedSum`, where each saves a square root.
   */
  expand?(signature: Uint8Array): Uint8Array | undefined;
  /** Undefined if the signature is invalid. */
  signatureToL1(signature: Uint8Array): SignatureWords | undefined;
}

export class BlsSecretKeyError extends Error {
  override readonly name = "BlsSecretKeyError";

  constructor() {
    super("a BLS secret key must be 32 bytes with 0 < key < r");
  }
}

/** The hash by which the contracts identify a public key. */
export function keyHash(key: Uint8Array): Hash {
  return keccakHash(key);
}

export function secretScalar(secretKey: Uint8Array): bigint {
  const scalar = bytesToNumberBE(secretKey);
  if (secretKey.length !== SECRET_KEY_BYTES || scalar === 0n || scalar >= GROUP_ORDER) throw new BlsSecretKeyError();
  return scalar;
}

const FIELD_BYTES = 48;
const PADDED_FIELD_BYTES = 64;
const WORD_BYTES = 32;

/** Flags in the first byte of a compressed point. */
const COMPRESSED = 0x80;
const INFINITY = 0x40;
const SIGN = 0x20;

/** Returns whether the length and the flags are those of a compressed point that is not the identity. */
export function looksLikeSignature(bytes: Uint8Array): boolean {
  return bytes.length === SIGNATURE_BYTES && ((bytes[0] ?? 0) & (COMPRESSED | INFINITY)) === COMPRESSED;
}

/** Returns whether the length and the flags are those of an uncompressed point that is not the identity. */
export function looksLikePoint(bytes: Uint8Array): boolean {
  return bytes.length === POINT_BYTES && ((bytes[0] ?? 0) & (COMPRESSED | INFINITY | SIGN)) === 0;
}

const HALF_MODULUS = numberToBytesBE(FIELD_MODULUS / 2n, FIELD_BYTES);

/** Compresses a point without checking it. If the point is on the curve, the result stands for exactly that point. */
export function compressedSignature(point: Uint8Array): Uint8Array {
  let at = SIGNATURE_BYTES;
  while (at < SIGNATURE_BYTES + FIELD_BYTES && point[at] === 0) at++;
  // The sign is that of y.c1, or that of y.c0 if y.c1 is zero.
  const from = at < SIGNATURE_BYTES + FIELD_BYTES ? SIGNATURE_BYTES : at;
  const differs = HALF_MODULUS.findIndex((byte, index) => point[from + index] !== byte);
  const isLargerRoot = differs !== -1 && (point[from + differs] ?? 0) > (HALF_MODULUS[differs] ?? 0);
  const out = new Uint8Array(point.subarray(0, SIGNATURE_BYTES));
  out[0] = (out[0] ?? 0) | COMPRESSED | (isLargerRoot ? SIGN : 0);
  return out;
}

/** Compresses a valid public key to 48 bytes, the form that Ethereum's keystores and tools use. */
export function compressedKey(key: Uint8Array): Uint8Array {
  const isLargerRoot = 2n * bytesToNumberBE(key.subarray(FIELD_BYTES)) > FIELD_MODULUS;
  const out = key.slice(0, FIELD_BYTES);
  out[0] = (out[0] ?? 0) | COMPRESSED | (isLargerRoot ? SIGN : 0);
  return out;
}

/** Converts an uncompressed point, which is x.c1 ‖ x.c0 ‖ y.c1 ‖ y.c0. */
export function pointToL1(uncompressed: Uint8Array): SignatureWords {
  const padded = new Uint8Array(4 * PADDED_FIELD_BYTES);
  [1, 0, 3, 2].forEach((from, to) => {
    const element = uncompressed.subarray(from * FIELD_BYTES, (from + 1) * FIELD_BYTES);
    padded.set(element, (to + 1) * PADDED_FIELD_BYTES - FIELD_BYTES);
  });
  const word = (index: number): Hex => toHex(padded.subarray(index * WORD_BYTES, (index + 1) * WORD_BYTES));
  return [word(0), word(1), word(2), word(3), word(4), word(5), word(6), word(7)];
}

/** Compresses a signature from L1 without checking it. */
export function signatureFromL1(words: readonly string[]): Uint8Array {
  const padded = fromHex(`0x${words.map((word) => word.slice(2)).join("")}`);
  const element = (index: number): Uint8Array => {
    const end = (index + 1) * PADDED_FIELD_BYTES;
    return padded.subarray(end - FIELD_BYTES, end);
  };
  const [low, high] = [bytesToNumberBE(element(2)), bytesToNumberBE(element(3))];
  const isLargerRoot = 2n * (high === 0n ? low : high) > FIELD_MODULUS;
  const out = new Uint8Array([...element(1), ...element(0)]);
  out[0] = (out[0] ?? 0) | COMPRESSED | (isLargerRoot ? SIGN : 0);
  return out;
}
