import { createPublicKey, verify, type KeyObject } from "node:crypto";

import { concatBytes, toHex } from "../codec/hex.ts";
import { keepNewest } from "../runtime/keepNewest.ts";
import { ED25519_KEY_BYTES, ED25519_SIGNATURE_BYTES } from "./ed25519.ts";

/** The bytes before the key in its DER encoding (RFC 8410). */
const KEY_PREFIX = Uint8Array.of(0x30, 0x2a, 0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x70, 0x03, 0x21, 0x00);
const KNOWN_MAX = 1_024;
const known = new Map<string, KeyObject>();

/**
 * Like `verifyEd25519`, but with Node's library, which is six times faster. The holder of a key can make signatures that only one of
 * the two accepts, so everyone who verifies the same signatures has to use the same function.
 */
export function verifyEd25519Native(key: Uint8Array, message: Uint8Array, signature: Uint8Array): boolean {
  if (key.length !== ED25519_KEY_BYTES || signature.length !== ED25519_SIGNATURE_BYTES) return false;
  return verify(null, message, parsed(key), signature);
}

/** A lease signs every batch with the same key, so each key is parsed once. */
function parsed(key: Uint8Array): KeyObject {
  const name = toHex(key);
  const object =
    known.get(name) ?? createPublicKey({ key: Buffer.from(concatBytes(KEY_PREFIX, key)), format: "der", type: "spki" });
  known.set(name, object);
  keepNewest(known, KNOWN_MAX);
  return object;
}
