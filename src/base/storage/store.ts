import { toHex } from "../codec/hex.ts";
import { assert } from "../runtime/assert.ts";
import { messageOf } from "../runtime/errors.ts";

export const KEY_BYTES_MAX = 256;
export const VALUE_BYTES_MAX = 40 * 1024 * 1024;
export const BATCH_OPERATIONS_MAX = 100_000;

export type Operation =
  | { readonly kind: "put"; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly kind: "delete"; readonly key: Uint8Array };

export function put(key: Uint8Array, value: Uint8Array): Operation {
  return { kind: "put", key, value };
}

export interface Entry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** The entries from `start` (inclusive) to `end` (exclusive). */
export interface Range {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  /** Starts with the last entry. */
  readonly reverse?: boolean;
  readonly limit?: number;
}

export interface BatchOptions {
  /** Whether the batch is durable when the promise resolves. */
  readonly sync: boolean;
}

/** A value or the database itself is damaged. */
export class StoreCorruptError extends Error {
  override readonly name = "StoreCorruptError";
  /** The damaged file, or its directory. */
  readonly path: string;
  /** The key of the damaged value as 0x text. Null if the database itself is damaged. */
  readonly key: string | null;
  readonly damagedKey: Uint8Array | undefined;
  /** The damaged value. */
  readonly bytes: Uint8Array | undefined;

  constructor(path: string, damagedKey: Uint8Array | undefined, reason: string, bytes?: Uint8Array) {
    const key = damagedKey === undefined ? null : toHex(damagedKey);
    super(`corrupt store ${path}${key === null ? "" : ` at key ${key}`}: ${reason}`);
    this.path = path;
    this.key = key;
    this.damagedKey = damagedKey;
    this.bytes = bytes;
  }
}

/** Another process has the store open. */
export class StoreLockedError extends Error {
  override readonly name = "StoreLockedError";
  readonly path: string;

  constructor(path: string) {
    super(`${path} is in use by another process`);
    this.path = path;
  }
}

/** The store cannot be read or written, for example because the disk is full. */
export class StoreUnavailableError extends Error {
  override readonly name = "StoreUnavailableError";
  readonly path: string;

  constructor(path: string, cause: unknown) {
    super(`${path} is not available: ${messageOf(cause)}`, { cause });
    this.path = path;
  }
}

/** An ordered map from bytes to bytes that survives crashes. */
export interface Store {
  /** Rejects with `StoreCorruptError` if the value is damaged. */
  get(key: Uint8Array): Promise<Uint8Array | undefined>;
  /** Applies the operations atomically. */
  batch(operations: readonly Operation[], options: BatchOptions): Promise<void>;
  /** Iterates over a range in key order. Throws `StoreCorruptError` on reaching a damaged value. */
  range(range: Range): AsyncIterable<Entry>;
  /** Tells a store that replaces itself about damage that only its reader can recognize. */
  reportDamage?(error: StoreCorruptError): void;
  close(): Promise<void>;
}

/**
 * Every store validates its batches with this function. Batches come from our own code, so an oversized one is a bug.
 */
export function assertBatch(operations: readonly Operation[]): void {
  assert(operations.length <= BATCH_OPERATIONS_MAX, `${String(operations.length)} operations exceed the batch limit`);
  for (const operation of operations) {
    const { length } = operation.key;
    assert(length > 0 && length <= KEY_BYTES_MAX, `invalid key length: ${String(length)} bytes`);
    if (operation.kind === "put") {
      assert(
        operation.value.length <= VALUE_BYTES_MAX,
        `a value of ${String(operation.value.length)} bytes exceeds the size limit`,
      );
    }
  }
}
