import { readdir } from "node:fs/promises";
import { crc32 } from "node:zlib";

import { codeOf, messageOf } from "../runtime/errors.ts";
import { openLevelDb } from "./levelDb.ts";
import {
  assertBatch,
  StoreCorruptError,
  StoreLockedError,
  StoreUnavailableError,
  type Entry,
  type Range,
  type Store,
} from "./store.ts";

const CHECKSUM_BYTES = 4;

const CACHE_BYTES = 32 * 1024 * 1024;
const WRITE_BUFFER_BYTES = 16 * 1024 * 1024;

/** Converts a LevelDB error, whose message often names the corrupt file. */
function typedError(path: string, error: unknown): Error {
  if (error instanceof StoreCorruptError) return error;
  const cause = error instanceof Error && error.cause !== undefined ? error.cause : error;
  const code = codeOf(cause);
  const message = messageOf(cause);
  if (code === "LEVEL_LOCKED") return new StoreLockedError(path);
  if (code === "LEVEL_CORRUPTION" || message.startsWith("Corruption")) {
    const file = /[^\s:]+\.(?:ldb|sst|log)\b/.exec(message)?.[0];
    return new StoreCorruptError(file ?? path, undefined, message);
  }
  return new StoreUnavailableError(path, cause);
}

async function hasFiles(path: string): Promise<boolean> {
  try {
    return (await readdir(path)).length > 0;
  } catch {
    return false;
  }
}

/** Puts a checksum before the value. It covers the key as well, so that a value cannot be mistaken for another key's. */
function seal(key: Uint8Array, value: Uint8Array): Uint8Array {
  const out = Buffer.allocUnsafe(CHECKSUM_BYTES + value.length);
  out.writeUInt32BE(crc32(value, crc32(key)), 0);
  out.set(value, CHECKSUM_BYTES);
  return out;
}

/** Converts a Buffer, whose `slice` shares memory. Callers expect the `slice` of a Uint8Array, which copies. */
function plain(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

function unseal(path: string, key: Uint8Array, sealed: Uint8Array): Uint8Array {
  const damaged = (reason: string): StoreCorruptError =>
    new StoreCorruptError(path, plain(key).slice(), reason, plain(sealed).slice());
  if (sealed.length < CHECKSUM_BYTES) throw damaged("the value has no checksum");
  const value = plain(sealed).subarray(CHECKSUM_BYTES);
  const expected = new DataView(sealed.buffer, sealed.byteOffset, CHECKSUM_BYTES).getUint32(0);
  if (crc32(value, crc32(key)) !== expected) throw damaged("checksum mismatch");
  return value;
}

/**
 * Opens a LevelDB database, and creates its directory if there is none. Throws `StoreLockedError`, `StoreCorruptError` and
 * `StoreUnavailableError`.
 */
export async function openDiskStore(path: string): Promise<Store> {
  const database = await openLevelDb<Uint8Array, Uint8Array>(path, {
    keyEncoding: "view",
    valueEncoding: "view",
    cacheSize: CACHE_BYTES,
    writeBufferSize: WRITE_BUFFER_BYTES,
  }).catch(async (error: unknown) => {
    const typed = typedError(path, error);
    // A file that is missing from a non-empty directory indicates corruption.
    const isMissing = typed instanceof StoreUnavailableError && typed.message.includes("No such file");
    throw isMissing && (await hasFiles(path)) ? new StoreCorruptError(path, undefined, typed.message) : typed;
  });

  async function* range(bounds: Range): AsyncGenerator<Entry> {
    const { start, end, reverse = false, limit = -1 } = bounds;
    try {
      const reader = await database.reader();
      for await (const [key, sealed] of reader.iterator({ gte: start, lt: end, reverse, limit })) {
        yield { key: plain(key), value: unseal(path, key, sealed) };
      }
    } catch (error) {
      throw typedError(path, error);
    }
  }

  return {
    get: async (key) => {
      try {
        const sealed = await (await database.reader()).get(key);
        return sealed === undefined ? undefined : unseal(path, key, sealed);
      } catch (error) {
        throw typedError(path, error);
      }
    },
    batch: async (operations, { sync }) => {
      assertBatch(operations);
      const rows = operations.map((operation) =>
        operation.kind === "put"
          ? { type: "put" as const, key: operation.key, value: seal(operation.key, operation.value) }
          : { type: "del" as const, key: operation.key },
      );
      try {
        await database.write(rows, { sync });
      } catch (error) {
        throw typedError(path, error);
      }
    },
    range,
    close: () => database.close(),
  };
}
