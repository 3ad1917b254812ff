import { toHex } from "../codec/hex.ts";
import { keepNewest } from "../runtime/keepNewest.ts";

/** The cache is large enough for several committees. */
export const DECODED_KEYS_MAX = 1_024;

/** Caches the results of `decode`, which checks and decodes a public key. */
export function cachedDecoder<T>(decode: (key: Uint8Array) => T | undefined): typeof decode {
  const known = new Map<string, T>();
  return (key) => {
    const name = toHex(key);
    const found = known.get(name);
    if (found !== undefined) return found;
    const decoded = decode(key);
    if (decoded === undefined) return undefined;
    known.set(name, decoded);
    keepNewest(known, DECODED_KEYS_MAX);
    return decoded;
  };
}

/** Decodes several keys or signatures. Undefined if there are none, or if one is invalid. */
export function decodeAll<T>(keys: readonly Uint8Array[], decode: (key: Uint8Array) => T | undefined): T[] | undefined {
  const decoded: T[] = [];
  for (const key of keys) {
    const point = decode(key);
    if (point === undefined) return undefined;
    decoded.push(point);
  }
  return decoded.length === 0 ? undefined : decoded;
}
