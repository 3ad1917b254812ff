import type { KeyObject } from "node:crypto";

import { ed25519 } from "@noble/curves/ed25519.js";

import {
  ED25519_KEY_BYTES,
  ED25519_PKCS8_PREFIX,
  ED25519_SEED_BYTES,
  ED25519_SIGNATURE_BYTES,
  ed25519KeyOf,
  signEd25519,
  verifyEd25519,
} from "./ed25519.ts";

type Verify = typeof verifyEd25519;

/** Node's own implementation. Undefined in browsers and older versions of Node. */
function nativeVerify(): Verify | undefined {
  if (typeof process === "undefined" || !("getBuiltinModule" in process)) return undefined;
  const { verify } = process.getBuiltinModule("node:crypto");
  const { Buffer } = process.getBuiltinModule("node:buffer");
  return (key, message, signature) => {
    const jwk = { kty: "OKP", crv: "Ed25519", x: Buffer.from(key).toString("base64url") };
    return verify(null, message, { format: "jwk", key: jwk }, signature);
  };
}

const native = nativeVerify();

/**
 * Gives the same answers as `verifyEd25519`, but sooner for an ordinary signature in Node. Node checks the equation without the
 * cofactor, which implies the one with it. It accepts weak keys and refuses some valid signatures, so neither is left to it.
 */
export function verifyEd25519Fast(key: Uint8Array, message: Uint8Array, signature: Uint8Array): boolean {
  if (key.length !== ED25519_KEY_BYTES || signature.length !== ED25519_SIGNATURE_BYTES) return false;
  if (isWeakEd25519Key(key)) return false;
  return native?.(key, message, signature) === true || verifyEd25519(key, message, signature);
}

/** Returns whether a key is not a canonical point, or is of small order. */
export function isWeakEd25519Key(key: Uint8Array): boolean {
  try {
    return ed25519.Point.fromBytes(key, false).isSmallOrder();
  } catch {
    return true;
  }
}

/** Undefined where Node's implementation is missing. */
function nativeKeyOf(seed: Uint8Array): KeyObject | undefined {
  if (native === undefined || seed.length !== ED25519_SEED_BYTES) return undefined;
  const { createPrivateKey } = process.getBuiltinModule("node:crypto");
  const { Buffer } = process.getBuiltinModule("node:buffer");
  const der = Buffer.concat([Buffer.from(ED25519_PKCS8_PREFIX, "hex"), seed]);
  const key = createPrivateKey({ key: der, format: "der", type: "pkcs8" });
  der.fill(0);
  return key;
}

/** Gives the same key as `ed25519KeyOf`, whose first call spends 60 ms on its tables. */
export function ed25519KeyOfFast(seed: Uint8Array): Uint8Array {
  const key = nativeKeyOf(seed);
  if (key === undefined) return ed25519KeyOf(seed);
  const { createPublicKey } = process.getBuiltinModule("node:crypto");
  return new Uint8Array(createPublicKey(key).export({ format: "der", type: "spki" }).subarray(-ED25519_KEY_BYTES));
}

/** Returns a function that gives the same signatures as `signEd25519`, but faster in Node. */
export function ed25519SignerOf(seed: Uint8Array): (message: Uint8Array) => Uint8Array {
  const key = nativeKeyOf(seed);
  if (key === undefined) return (message) => signEd25519(seed, message);
  const { sign } = process.getBuiltinModule("node:crypto");
  return (message) => new Uint8Array(sign(null, message, key));
}
