import { keccak_256 } from "@noble/hashes/sha3.js";
import { createKeccak, type IHasher } from "hash-wasm";

import { concatBytes, fromHex, toHex, type Hex } from "../codec/hex.ts";

declare const hashBrand: unique symbol;
/** 32 bytes as lower-case 0x text, which can be compared with === and used as a key of a map. */
export type Hash = Hex & { readonly [hashBrand]: "Hash" };

const HASH = /^0x[0-9a-f]{64}$/;

export class HashError extends Error {
  override readonly name = "HashError";
}

export function isHash(text: string): text is Hash {
  return HASH.test(text);
}

/** Throws `HashError`. */
export function toHash(text: string): Hash {
  if (!isHash(text)) throw new HashError(`not 32 bytes of lower-case hexadecimal: ${text.slice(0, 80)}`);
  return text;
}

export function hashFromBytes(bytes: Uint8Array): Hash {
  return toHash(toHex(bytes));
}

export function hashBytes(hash: Hash): Uint8Array {
  return fromHex(hash);
}

export const ZERO_HASH: Hash = toHash(`0x${"00".repeat(32)}`);

/**
 * The WebAssembly implementation is several times faster than portable code. It takes a few milliseconds to load, and
 * web pages can forbid it. Awaiting it at the top level would prevent CommonJS programs from loading the SDK with
 * `require`.
 */
let wasm: IHasher | undefined;
createKeccak(256).then(
  (loaded) => {
    wasm = loaded;
  },
  () => undefined,
);

/** For inputs at least this long, OpenSSL 3.2 is a third faster than WebAssembly. */
const NATIVE_BYTES_MIN = 2_048;
const native = nativeKeccak();

type Incremental = (parts: readonly Uint8Array[]) => Uint8Array;

/** Node's own implementation. Undefined in browsers and older versions of Node. */
function nativeKeccak(): Incremental | undefined {
  if (typeof process === "undefined" || !("getBuiltinModule" in process)) return undefined;
  const { createHash, getHashes } = process.getBuiltinModule("node:crypto");
  if (!getHashes().includes("keccak-256")) return undefined;
  return (parts) => {
    const hash = createHash("keccak-256");
    for (const part of parts) hash.update(part);
    // Copied, because a small Buffer shares its memory with others.
    return Uint8Array.from(hash.digest());
  };
}

/** keccak-256 as in Ethereum, which is not SHA3-256. */
export function keccak256(...parts: readonly Uint8Array[]): Uint8Array {
  if (native !== undefined && parts.some(({ length }) => length >= NATIVE_BYTES_MIN)) return native(parts);
  if (wasm === undefined) return native?.(parts) ?? keccak256Portable(concatBytes(...parts));
  wasm.init();
  for (const part of parts) wasm.update(part);
  return wasm.digest("binary");
}

/** The portable implementation, which the others are tested against. */
export function keccak256Portable(bytes: Uint8Array): Uint8Array {
  return keccak_256(bytes);
}

export function keccakHash(...parts: readonly Uint8Array[]): Hash {
  return hashFromBytes(keccak256(...parts));
}
