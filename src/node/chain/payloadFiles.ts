import { crc32 } from "node:zlib";

import { decodeAll } from "../../base/codec/reader.ts";
import { Writer } from "../../base/codec/writer.ts";
import { hashBytes, hashFromBytes, type Hash } from "../../base/crypto/hash.ts";
import { FileSystemError, writeParts, type FileHandle, type FileSystem } from "../../base/storage/fileSystem.ts";
import { PAYLOAD_BYTES_LIMIT } from "../../protocol/ClusterConfig.ts";
import * as Header from "../../protocol/Header.ts";
import { EMPTY_NAMESPACES } from "../../protocol/NamespaceTable.ts";
import { Epoch, View } from "../../protocol/scalars.ts";

/** The size at which a new file is started. */
export const FILE_BYTES = 256 * 1024 * 1024;
/** The maximum number of bytes written per sync, unless a single payload is larger. */
const BATCH_BYTES = 32 * 1024 * 1024;
/** The node drops all but this much of a file from the page cache. Older payloads are rarely read, and new writes can reuse their pages. */
export const CACHED_BYTES = 32 * 1024 * 1024;
export const DROPPED_BYTES = 4 * 1024 * 1024;
/** How many bytes a search reads at once. */
const SEARCH_BYTES = 1024 * 1024;
/** `uint32 length ‖ uint64 epoch ‖ uint64 view ‖ block hash ‖ crc32 of all before ‖ crc32 of the payload`. */
const HEADER_BYTES = 4 + 8 + 8 + 32 + 4 + 4;
const CHECKED_BYTES = HEADER_BYTES - 8;
const FILE_NAME = /^(\d{10})\.payloads$/;

/** The position of a payload's record, and the length of the payload. */
export interface PayloadPlace {
  readonly file: number;
  readonly offset: number;
  readonly length: number;
}

/** The location of an empty or pruned payload. The header distinguishes the two cases. */
export const NO_PLACE: PayloadPlace = { file: 0, offset: 0, length: 0 };

/** Undefined if the payload was pruned, or is damaged. */
export function readPayload(
  files: PayloadReader,
  { header, place }: { readonly header: Header.Header; readonly place: PayloadPlace },
): Promise<Uint8Array | undefined> {
  const isGone = place.length === 0 && header.namespaces !== EMPTY_NAMESPACES;
  return isGone ? Promise.resolve(undefined) : files.read(Header.hash(header), place);
}

/** A position in the files. Later payloads have higher positions. */
export type Position = Pick<PayloadPlace, "file" | "offset">;

/** The block that a payload belongs to, and the view in which it was proposed. */
export interface PayloadOwner {
  readonly epoch: Epoch;
  readonly view: View;
  readonly block: Hash;
}

export interface FoundPayload extends PayloadOwner {
  readonly place: PayloadPlace;
}

export interface PayloadReader {
  /** Returns undefined if the payload was pruned or is damaged, or if this location holds another block's payload. */
  read(block: Hash, place: PayloadPlace): Promise<Uint8Array | undefined>;
}

/** Payloads in append-only files. One process writes them, and any process may read them. */
export interface PayloadFiles extends PayloadReader {
  /** The payload is durable when the promise resolves. Payloads that arrive during a sync share the next one. */
  save(owner: PayloadOwner, payload: Uint8Array): Promise<PayloadPlace>;
  /** All later payloads will be at or after this position. */
  readonly end: Position;
  /** Iterates over all complete payloads, starting at `from`. Must be called before the first `save`. */
  find(from: Position): AsyncGenerator<FoundPayload>;
  /** Deletes the files up to this number. */
  prune(last: number): Promise<void>;
  close(): Promise<void>;
}

interface Waiting {
  readonly header: Uint8Array;
  readonly payload: Uint8Array;
  readonly saved: (place: PayloadPlace) => void;
  readonly failed: (error: unknown) => void;
}

export function payloadReader(files: FileSystem, directory: string): PayloadReader {
  return {
    read: async (block, place) => {
      if (place.length === 0) return new Uint8Array(0);
      const record = await readFrom(files, pathOf(directory, place.file), place.offset, HEADER_BYTES + place.length);
      const header = record === undefined ? undefined : readHeader(record);
      if (record === undefined || header?.length !== place.length || header.block !== block) return undefined;
      const payload = record.subarray(HEADER_BYTES);
      return payload.length === place.length && crc32(payload) === header.checksum ? payload : undefined;
    },
  };
}

/** HEAL-1: a lost file is no worse than a pruned one. */
function ignoreMissing(error: unknown): undefined {
  if (!(error instanceof FileSystemError) || error.fault !== "missing") throw error;
  return undefined;
}

async function readFrom(
  files: FileSystem,
  path: string,
  offset: number,
  length: number,
): Promise<Uint8Array | undefined> {
  const file = await files.open(path, "read").catch(ignoreMissing);
  if (file === undefined) return undefined;
  try {
    return await file.read(offset, length);
  } finally {
    await file.close();
  }
}

/** Opens the files for writing. Each process starts a new file, so an incomplete record is always the last one of its file. */
export async function openPayloadFiles(
  files: FileSystem,
  directory: string,
  fileBytes = FILE_BYTES,
): Promise<PayloadFiles> {
  await files.makeDirectory(directory);
  const numbers = (await files.list(directory)).flatMap((name) => {
    const [, number] = FILE_NAME.exec(name) ?? [];
    return number === undefined ? [] : [Number(number)];
  });
  return new Appender(files, directory, numbers, fileBytes);
}

class Appender implements PayloadFiles {
  readonly #reader: PayloadReader;
  readonly #files: FileSystem;
  readonly #directory: string;
  readonly #fileBytes: number;
  /** The numbers of all files, ascending. */
  #numbers: number[];
  #file: FileHandle | undefined;
  #end: Position;
  #waiting: Waiting[] = [];
  #writing: Promise<void> | undefined;

  constructor(files: FileSystem, directory: string, numbers: readonly number[], fileBytes: number) {
    this.#files = files;
    this.#directory = directory;
    this.#numbers = [...numbers];
    this.#fileBytes = fileBytes;
    this.#end = { file: (numbers.at(-1) ?? 0) + 1, offset: 0 };
    this.#reader = payloadReader(files, directory);
  }

  get end(): Position {
    return this.#end;
  }

  read(block: Hash, place: PayloadPlace): Promise<Uint8Array | undefined> {
    return this.#reader.read(block, place);
  }

  save(owner: PayloadOwner, payload: Uint8Array): Promise<PayloadPlace> {
    if (payload.length === 0) return Promise.resolve(NO_PLACE);
    return new Promise((saved, failed) => {
      this.#waiting.push({ header: encodeHeader(owner, payload), payload, saved, failed });
      this.#writing ??= this.#write();
    });
  }

  async #write(): Promise<void> {
    while (this.#waiting.length > 0) {
      const batch = this.#nextBatch();
      try {
        await this.#append(batch);
      } catch (error) {
        // The state of this file is unknown, so the next payload goes to another one.
        await this.#leaveFile().catch(() => undefined);
        for (const { failed } of batch) failed(error);
      }
    }
    // There was no `await` since the last check, so no payload can have been missed.
    this.#writing = undefined;
  }

  #nextBatch(): Waiting[] {
    let bytes = 0;
    const fits = this.#waiting.findIndex(({ payload }, index) => (bytes += payload.length) > BATCH_BYTES && index > 0);
    return this.#waiting.splice(0, fits === -1 ? this.#waiting.length : fits);
  }

  async #append(batch: readonly Waiting[]): Promise<void> {
    if (this.#end.offset >= this.#fileBytes) await this.#leaveFile();
    this.#file ??= await this.#createFile();
    const { file, offset } = this.#end;
    const parts = batch.flatMap(({ header, payload }) => [header, payload]);
    await writeParts(this.#file, parts, offset);
    await this.#file.sync();
    let at = offset;
    for (const { payload, saved } of batch) {
      saved({ file, offset: at, length: payload.length });
      at += HEADER_BYTES + payload.length;
    }
    this.#end = { file, offset: at };
    const [from, to] = [cachedFrom(offset), cachedFrom(at)];
    if (to > from) this.#file.dropFromCache?.(from, to - from);
  }

  async #createFile(): Promise<FileHandle> {
    const { file } = this.#end;
    const created = await this.#files.open(pathOf(this.#directory, file), "create");
    await this.#files.syncDirectory(this.#directory);
    this.#numbers.push(file);
    return created;
  }

  async #leaveFile(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    this.#end = { file: this.#end.file + 1, offset: 0 };
    await file?.close();
  }

  async *find(from: Position): AsyncGenerator<FoundPayload> {
    for (const file of this.#numbers.filter((number) => number >= from.file)) {
      const handle = await this.#files.open(pathOf(this.#directory, file), "read");
      try {
        yield* recordsOf(handle, file, file === from.file ? from.offset : 0);
      } finally {
        await handle.close();
      }
    }
  }

  async prune(last: number): Promise<void> {
    const old = this.#numbers.filter((number) => number <= last && number !== this.#end.file);
    this.#numbers = this.#numbers.filter((number) => !old.includes(number));
    for (const number of old) await this.#files.remove(pathOf(this.#directory, number)).catch(ignoreMissing);
  }

  async close(): Promise<void> {
    await this.#writing;
    await this.#leaveFile();
  }
}

function cachedFrom(size: number): number {
  return Math.max(0, DROPPED_BYTES * Math.floor((size - CACHED_BYTES) / DROPPED_BYTES));
}

function pathOf(directory: string, file: number): string {
  return `${directory}/${String(file).padStart(10, "0")}.payloads`;
}

/** The records of a file up to the first incomplete one. */
async function* recordsOf(handle: FileHandle, file: number, from: number): AsyncGenerator<FoundPayload> {
  const size = await handle.size();
  let start = from;
  let bytes: Uint8Array = new Uint8Array(0);
  for (let offset = from; offset + HEADER_BYTES <= size;) {
    if (offset + HEADER_BYTES > start + bytes.length) {
      start = offset;
      bytes = await handle.read(offset, SEARCH_BYTES);
    }
    const header = readHeader(bytes.subarray(offset - start));
    if (header === undefined || offset + HEADER_BYTES + header.length > size) return;
    const { length, epoch, view, block } = header;
    yield { epoch, view, block, place: { file, offset, length } };
    offset += HEADER_BYTES + length;
  }
}

interface RecordHeader extends PayloadOwner {
  readonly length: number;
  readonly checksum: number;
}

function encodeHeader({ epoch, view, block }: PayloadOwner, payload: Uint8Array): Uint8Array {
  const checked = new Writer().u32(payload.length).u64(epoch).u64(view).fixed(hashBytes(block), 32).finish();
  const sums = new Writer().u32(crc32(checked)).u32(crc32(payload)).finish();
  return Buffer.concat([checked, sums]);
}

/** Undefined if the header is invalid. */
function readHeader(bytes: Uint8Array): RecordHeader | undefined {
  if (bytes.length < HEADER_BYTES) return undefined;
  const header = decodeAll(bytes.subarray(0, HEADER_BYTES), (reader) => ({
    length: reader.u32(),
    epoch: Epoch(reader.u64()),
    view: View(reader.u64()),
    block: hashFromBytes(reader.fixed(32)),
    headerChecksum: reader.u32(),
    checksum: reader.u32(),
  }));
  const isWhole = crc32(bytes.subarray(0, CHECKED_BYTES)) === header.headerChecksum;
  return isWhole && header.length <= PAYLOAD_BYTES_LIMIT ? header : undefined;
}
