import blst from "@chainsafe/blst";
import { bls12_381 } from "@noble/curves/bls12-381.js";
import { concat, dataSlice, getBytes, keccak256, toBeHex, toBigInt, toUtf8Bytes } from "ethers";

/**
 * Ethereum's BLS scheme in L1's encodings. It shares no code with `src/base/crypto`. noble is the oracle that the tests of
 * `BLS.sol` compare with. All other tests only need valid signatures, which blst makes much faster.
 */

export type KeyPoint = typeof bls12_381.G1.Point.BASE;
export type SignaturePoint = typeof bls12_381.G2.Point.BASE;
/** A G1 point in EIP-2537 encoding. */
export type KeyWords = [string, string, string, string];
/** A G2 point in EIP-2537 encoding. */
export type SignatureWords = [string, string, string, string, string, string, string, string];

const TAG = "BLS_SIG_BLS12381G2_XMD:SHA-256_SSWU_RO_POP_";
export const FIELD_MODULUS = bls12_381.fields.Fp.ORDER;
export const GROUP_ORDER = bls12_381.fields.Fr.ORDER;
export const NO_SIGNATURE = Array.from({ length: 8 }, () => toBeHex(0, 32)) as SignatureWords;

export interface KeyPair {
  readonly secret: bigint;
  readonly point: KeyPoint;
  /** 96 bytes. */
  readonly packed: string;
  readonly hash: string;
}

const known = new Map<string, KeyPair>();

/** Derives a key pair from a seed, and caches it for the test run. */
export function keyPair(seed: string): KeyPair {
  const found = known.get(seed);
  if (found !== undefined) return found;
  const secret = (BigInt(keccak256(toUtf8Bytes(seed))) % (GROUP_ORDER - 1n)) + 1n;
  const point = bls12_381.G1.Point.BASE.multiply(secret);
  const packed = pack(point);
  const made = { secret, point, packed, hash: keccak256(packed) };
  known.set(seed, made);
  return made;
}

export function hashToG2(digest: string): SignaturePoint {
  const point = bls12_381.G2.hashToCurve(getBytes(digest), { DST: TAG });
  return bls12_381.G2.Point.fromAffine(point.toAffine());
}

type Signers = readonly { readonly secret: bigint }[];

/** Signing with the sum of the secret keys equals aggregating a signature from each. */
function sumOf(keys: Signers): bigint {
  return keys.reduce((sum, key) => (sum + key.secret) % GROUP_ORDER, 0n);
}

/** The aggregate signature of these keys, by noble. */
export function signWithOracle(keys: Signers, digest: string): SignaturePoint {
  const secret = sumOf(keys);
  return secret === 0n ? bls12_381.G2.Point.ZERO : hashToG2(digest).multiply(secret);
}

/** The aggregate signature of these keys, by blst. */
export function sign(keys: Signers, digest: string): SignaturePoint {
  const secret = sumOf(keys);
  if (secret === 0n) return bls12_381.G2.Point.ZERO;
  const key = blst.SecretKey.fromBytes(getBytes(toBeHex(secret, 32)));
  const bytes = key.sign(getBytes(digest)).toBytes(false);
  const field = (index: number): bigint => toBigInt(bytes.subarray(48 * index, 48 * (index + 1)));
  // blst writes the imaginary part of each coordinate first.
  return bls12_381.G2.Point.fromAffine({ x: { c1: field(0), c0: field(1) }, y: { c1: field(2), c0: field(3) } });
}

/** A coordinate as 64 bytes. */
export function coordinate(value: bigint): [string, string] {
  const bytes = toBeHex(value, 64);
  return [dataSlice(bytes, 0, 32), dataSlice(bytes, 32, 64)];
}

export function keyWords(point: KeyPoint): KeyWords {
  const { x, y } = point.toAffine();
  return [...coordinate(x), ...coordinate(y)];
}

export function signatureWords(point: SignaturePoint): SignatureWords {
  if (point.is0()) return NO_SIGNATURE;
  const { x, y } = point.toAffine();
  return [...coordinate(x.c0), ...coordinate(x.c1), ...coordinate(y.c0), ...coordinate(y.c1)];
}

/** x and y of 48 bytes each. */
export function pack(point: KeyPoint): string {
  const { x, y } = point.toAffine();
  return concat([toBeHex(x, 48), toBeHex(y, 48)]);
}
