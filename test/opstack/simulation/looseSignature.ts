import { ed25519, ED25519_TORSION_SUBGROUP } from "@noble/curves/ed25519.js";
import { sha512 } from "@noble/hashes/sha2.js";

import { concatBytes, toHex } from "../../../src/base/codec/hex.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";

/**
 * A signature on which libraries disagree: those that multiply the equation by the cofactor accept it, the others do not (RFC 8032,
 * section 5.1.7, allows both). Only the holder of the key can make one.
 */
export function signLoosely(seed: Uint8Array, message: Uint8Array): Uint8Array {
  const { scalar, pointBytes } = ed25519.utils.getExtendedPublicKey(seed);
  const { BASE, Fn } = ed25519.Point;
  const nonce = 7n;
  const torsion = ed25519.Point.fromHex(expectPresent(ED25519_TORSION_SUBGROUP[1], "a point of order 8"));
  const commitment = BASE.multiply(nonce).add(torsion).toBytes();
  const digest = sha512(concatBytes(commitment, pointBytes, message)).reverse();
  const answer = Fn.create(nonce + BigInt(toHex(digest)) * scalar);
  return concatBytes(commitment, Fn.toBytes(answer));
}
