import { keccak_256 } from "@noble/hashes/sha3.js";

import { concatBytes, fromHex, toHex, type Hex } from "../codec/hex.ts";
import { KERNEL_INPUT_BYTES_MAX, kernels } from "./kernels.ts";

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
  return bytes.length === HASH_BYTES ? (toHex(bytes) as Hash) : toHash(toHex(bytes));
}

export function hashBytes(hash: Hash): Uint8Array {
  return fromHex(hash);
}

/** Packed hashes lie one after the other in one array, which spares the collector an object for each. */
export const HASH_BYTES = 32;

/** The hash at `index` of packed hashes. */
export function hashAt(packed: Uint8Array, index: number): Hash {
  return hashFromBytes(packed.subarray(HASH_BYTES * index, HASH_BYTES * (index + 1)));
}

export function unpackHashes(packed: Uint8Array): Hash[] {
  return Array.from({ length: packed.length / HASH_BYTES }, (_, index) => hashAt(packed, index));
}

export function packHashes(hashes: readonly Hash[]): Uint8Array {
  const packed = new Uint8Array(HASH_BYTES * hashes.length);
  for (const [index, hash] of hashes.entries()) packed.set(hashBytes(hash), HASH_BYTES * index);
  return packed;
}

export const ZERO_HASH: Hash = toHash(`0x${"00".repeat(32)}`);

/** A single input at least this long goes to OpenSSL rather than WebAssembly, because it cannot fill the lanes. */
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
  let length = 0;
  for (const part of parts) length += part.length;
  const kernelBytesMax =
    native === undefined || kernels?.kind !== "webassembly" ? KERNEL_INPUT_BYTES_MAX : NATIVE_BYTES_MIN - 1;
  if (kernels !== undefined && length <= kernelBytesMax) return kernels.hashOne(parts);
  return native?.(parts) ?? keccak256Portable(concatBytes(...parts));
}

/** The packed hashes of many inputs, each after the byte `prefix` if there is one. This is faster than one call for each. */
export function keccak256Many(inputs: readonly Uint8Array[], prefix?: number): Uint8Array {
  if (kernels !== undefined && inputs.length > 1 && inputs.every(({ length }) => length <= KERNEL_INPUT_BYTES_MAX)) {
    return kernels.hashMany(inputs, prefix);
  }
  const packed = new Uint8Array(HASH_BYTES * inputs.length);
  const first = prefix === undefined ? new Uint8Array(0) : Uint8Array.of(prefix);
  for (const [index, input] of inputs.entries()) packed.set(keccak256(first, input), HASH_BYTES * index);
  return packed;
}

/** The portable implementation, which the others are tested against. */
export function keccak256Portable(bytes: Uint8Array): Uint8Array {
  return keccak_256(bytes);
}

export function keccakHash(...parts: readonly Uint8Array[]): Hash {
  return hashFromBytes(keccak256(...parts));
}
