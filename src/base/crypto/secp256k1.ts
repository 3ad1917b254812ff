import { secp256k1 } from "@noble/curves/secp256k1.js";

import { toHex, type Hex } from "../codec/hex.ts";
import { keccak256 } from "./hash.ts";

/** r and s of an ECDSA signature, as 0x text of 32 bytes. s is in the lower half of the order (EIP-2). */
export interface EcdsaSignature {
  readonly r: `0x${string}`;
  readonly s: `0x${string}`;
}

const { ORDER } = secp256k1.Point.Fn;

/** Reads a signature in DER encoding, and moves s to the lower half, as Ethereum requires. Undefined if it is malformed. */
export function parseDerSignature(bytes: Uint8Array): EcdsaSignature | undefined {
  try {
    const { r, s } = secp256k1.Signature.fromBytes(bytes, "der");
    return { r: word(r), s: word(s > ORDER / 2n ? ORDER - s : s) };
  } catch {
    return undefined;
  }
}

function word(value: bigint): `0x${string}` {
  return `0x${value.toString(16).padStart(64, "0")}`;
}

const SIGNATURE_BYTES = 65;
/** Ethereum adds this to the recovery bit. */
const V_OFFSET = 27;

/**
 * The Ethereum address that signed a digest. `signature` is `r ‖ s ‖ v`, 65 bytes. Accepts exactly what OpenZeppelin's `ECDSA.recover`
 * accepts: s must be in the lower half of the order, and v must be 27 or 28.
 */
export function recoverAddress(digest: Uint8Array, signature: Uint8Array): Hex | undefined {
  const recovery = (signature[SIGNATURE_BYTES - 1] ?? 0) - V_OFFSET;
  if (signature.length !== SIGNATURE_BYTES || (recovery !== 0 && recovery !== 1)) return undefined;
  try {
    const parsed = secp256k1.Signature.fromBytes(signature.subarray(0, SIGNATURE_BYTES - 1), "compact");
    if (parsed.hasHighS()) return undefined;
    const key = parsed.addRecoveryBit(recovery).recoverPublicKey(digest).toBytes(false);
    return toHex(keccak256(key.subarray(1)).subarray(12));
  } catch {
    return undefined;
  }
}
