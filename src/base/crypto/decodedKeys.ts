import { equalBytes, toHex } from "../codec/hex.ts";
import { keepNewest } from "../runtime/keepNewest.ts";

/** The cache is large enough for several committees. */
export const DECODED_KEYS_MAX = 1_024;

/** Caches the results of `decode`, which checks and decodes a public key. */
export function cachedDecoder<T>(decode: (key: Uint8Array) => T | undefined): typeof decode {
  const known = new Map<string, T>();
  const byValue: typeof decode = (key) => {
    const name = toHex(key);
    const found = known.get(name);
    if (found !== undefined) return found;
    const decoded = decode(key);
    if (decoded === undefined) return undefined;
    known.set(name, decoded);
    keepNewest(known, DECODED_KEYS_MAX);
    return decoded;
  };
  // A committee's keys are the same arrays in every check, and comparing one is much cheaper than naming it.
  const seen = new WeakMap<Uint8Array, { readonly bytes: Uint8Array; readonly decoded: T }>();
  return (key) => {
    const same = seen.get(key);
    if (same !== undefined && equalBytes(same.bytes, key)) return same.decoded;
    const decoded = byValue(key);
    if (decoded !== undefined) seen.set(key, { bytes: new Uint8Array(key), decoded });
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
