import { ed25519 } from "@noble/curves/ed25519.js";

export const ED25519_KEY_BYTES = 32;
export const ED25519_SIGNATURE_BYTES = 64;
export const ED25519_SEED_BYTES = 32;
/** The bytes before the seed in a PKCS #8 key (RFC 8410 section 7), as hexadecimal. */
export const ED25519_PKCS8_PREFIX = "302e020100300506032b657004220420";

/** The public key of a seed. */
export function ed25519KeyOf(seed: Uint8Array): Uint8Array {
  return ed25519.getPublicKey(seed);
}

/** Signs with the key of a seed (RFC 8032). */
export function signEd25519(seed: Uint8Array, message: Uint8Array): Uint8Array {
  return ed25519.sign(message, seed);
}

/**
 * Returns whether the holder of `key` signed `message`. Stricter than other libraries: a signature has only one valid encoding, and
 * keys of small order, for which anyone can sign, are invalid.
 */
export function verifyEd25519(key: Uint8Array, message: Uint8Array, signature: Uint8Array): boolean {
  if (key.length !== ED25519_KEY_BYTES || signature.length !== ED25519_SIGNATURE_BYTES) return false;
  return ed25519.verify(signature, message, key, { zip215: false });
}
