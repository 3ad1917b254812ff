import type { Codec } from "../../base/codec/codec.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import { StoreCorruptError, type Entry, type Store } from "../../base/storage/store.ts";

/** HEAL-2: a record that is malformed, or missing where the chain needs one, is damage like a wrong checksum. */
export function damage(store: Store, key: Uint8Array, reason: string): StoreCorruptError {
  const error = new StoreCorruptError("blocks", key, reason);
  store.reportDamage?.(error);
  return error;
}

/** Throws `StoreCorruptError`. */
export function decodeRecord<T>(store: Store, codec: Codec<T>, { key, value }: Entry): T {
  try {
    return codec.decode(value);
  } catch (error) {
    throw damage(store, key, messageOf(error));
  }
}

/** Undefined if there is no such record. Throws `StoreCorruptError`. */
export async function readRecord<T>(store: Store, codec: Codec<T>, key: Uint8Array): Promise<T | undefined> {
  const value = await store.get(key);
  return value === undefined ? undefined : decodeRecord(store, codec, { key, value });
}
