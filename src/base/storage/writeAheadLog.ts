import { assert } from "../runtime/assert.ts";
import { messageOf } from "../runtime/errors.ts";
import { Serial } from "../runtime/serial.ts";
import { type FileHandle, type FileSystem, type Unlock } from "./fileSystem.ts";
import { UnknownFormatError } from "./format.ts";
import {
  durableAfter,
  encodeMark,
  encodeRecord,
  encodeSegmentHeader,
  hasSegmentHeader,
  RECORD_BYTES_MAX,
  RECORD_HEADER_BYTES,
  scanSegment,
  SEGMENT_FORMAT,
  SEGMENT_HEADER_BYTES,
  segmentFirstIndex,
  segmentName,
  segmentVersion,
  type Scan,
  type ScannedRecord,
} from "./writeAheadLogSegment.ts";

/** The maximum number of bytes waiting for a sync. */
export const PENDING_BYTES_MAX = 128 * 1024 * 1024;
/** The size at which the log rotates to a new segment. */
export const SEGMENT_BYTES = 16 * 1024 * 1024;
/** The maximum number of segments. The owner must call `truncateBelow` before it is reached. */
export const SEGMENTS_MAX = 4096;
/** A segment can exceed its length by one batch and one record. */
const SEGMENT_FILE_BYTES_MAX = 4 * RECORD_BYTES_MAX;

export interface WriteAheadLogOptions {
  readonly segmentBytes?: number;
  readonly segmentsMax?: number;
  readonly pendingBytesMax?: number;
}

/** A record that was durable is damaged, so the log must not be used. */
export class WriteAheadLogCorruptError extends Error {
  override readonly name = "WriteAheadLogCorruptError";
  readonly file: string;
  readonly offset: number;

  constructor(file: string, offset: number, reason: string) {
    super(`corrupt write-ahead log ${file} at byte ${String(offset)}: ${reason}`);
    this.file = file;
    this.offset = offset;
  }
}

/** A write or a sync has failed, so the state of the disk is unknown. The log has to be opened again. */
export class WriteAheadLogFailedError extends Error {
  override readonly name = "WriteAheadLogFailedError";

  constructor(directory: string, cause: unknown) {
    super(`write-ahead log ${directory} failed: ${messageOf(cause)}`, { cause });
  }
}

/** The record was not appended, because it exceeds a limit. */
export class WriteAheadLogFullError extends Error {
  override readonly name = "WriteAheadLogFullError";
  readonly limit: "record" | "pending" | "segments";
  readonly given: number;
  readonly maximum: number;

  constructor(limit: "record" | "pending" | "segments", given: number, maximum: number) {
    super(`write-ahead log: ${String(given)} exceeds the maximum of ${String(maximum)} (${limit})`);
    this.limit = limit;
    this.given = given;
    this.maximum = maximum;
  }
}

export interface Recovery {
  readonly firstIndex: number;
  readonly nextIndex: number;
  /** The length of the torn tail that was truncated. It was never durable. */
  readonly tornBytes: number;
}

interface Segment {
  readonly firstIndex: number;
  readonly name: string;
}

interface Waiter {
  readonly below: number;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/**
 * An append-only log of numbered records. WAL-1: records survive any crash once `sync` has resolved. A crash before that may lose the
 * last records, but it never damages or reorders them.
 */
export class WriteAheadLog {
  readonly recovery: Recovery;
  readonly #fileSystem: FileSystem;
  readonly #directory: string;
  readonly #options: Required<WriteAheadLogOptions>;
  readonly #unlock: Unlock;
  readonly #segments: Segment[];
  #handle: FileHandle;
  #size: number;
  #nextIndex: number;
  #durableBelow: number;
  #pending: { index: number; bytes: Uint8Array }[] = [];
  #pendingBytes = 0;
  #waiters: Waiter[] = [];
  #flushing = false;
  readonly #turns = new Serial();
  #failure: WriteAheadLogFailedError | undefined;
  #closed = false;

  private constructor(
    fileSystem: FileSystem,
    directory: string,
    options: Required<WriteAheadLogOptions>,
    opened: OpenedSegments,
    unlock: Unlock,
  ) {
    this.#fileSystem = fileSystem;
    this.#directory = directory;
    this.#options = options;
    this.#unlock = unlock;
    this.#segments = opened.segments;
    this.#handle = opened.handle;
    this.#size = opened.size;
    this.#nextIndex = opened.recovery.nextIndex;
    this.#durableBelow = opened.recovery.nextIndex;
    this.recovery = opened.recovery;
  }

  /**
   * Opens or creates the log in a directory, and repairs a torn tail. Throws `WriteAheadLogCorruptError`,
   * `UnknownFormatError`, or `FileSystemError` with `locked` if another process has it open.
   */
  static async open(
    fileSystem: FileSystem,
    directory: string,
    options: WriteAheadLogOptions = {},
  ): Promise<WriteAheadLog> {
    const limits = {
      segmentBytes: options.segmentBytes ?? SEGMENT_BYTES,
      segmentsMax: options.segmentsMax ?? SEGMENTS_MAX,
      pendingBytesMax: options.pendingBytesMax ?? PENDING_BYTES_MAX,
    };
    await fileSystem.makeDirectory(directory);
    const unlock = await fileSystem.lock(directory);
    try {
      return new WriteAheadLog(fileSystem, directory, limits, await openSegments(fileSystem, directory), unlock);
    } catch (error) {
      await unlock();
      throw error;
    }
  }

  /** The index of the next record. */
  get nextIndex(): number {
    return this.#nextIndex;
  }

  /** The lowest index that may still be in the log. */
  get firstIndex(): number {
    return this.#segments[0]?.firstIndex ?? this.#nextIndex;
  }

  /** The first index of the segment that is being written. Its file is durable. */
  get newestSegment(): number {
    return this.#segments.at(-1)?.firstIndex ?? this.#nextIndex;
  }

  /**
   * Appends a record and returns its index. It is durable once a later `sync` resolves, and must not be changed until then. Throws
   * `WriteAheadLogFullError`, and `WriteAheadLogFailedError` after a failure.
   */
  append(bytes: Uint8Array): number {
    assert(!this.#closed, "append must not follow close");
    if (this.#failure !== undefined) throw this.#failure;
    if (bytes.length > RECORD_BYTES_MAX) throw new WriteAheadLogFullError("record", bytes.length, RECORD_BYTES_MAX);
    const pending = this.#pendingBytes + bytes.length + RECORD_HEADER_BYTES;
    if (pending > this.#options.pendingBytesMax) {
      throw new WriteAheadLogFullError("pending", pending, this.#options.pendingBytesMax);
    }
    if (this.#segments.length >= this.#options.segmentsMax && this.#size >= this.#options.segmentBytes) {
      throw new WriteAheadLogFullError("segments", this.#segments.length + 1, this.#options.segmentsMax);
    }
    const index = this.#nextIndex++;
    this.#pending.push({ index, bytes });
    this.#pendingBytes = pending;
    return index;
  }

  /** Resolves once all records appended so far are durable. Concurrent calls share one fsync. */
  sync(): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    const below = this.#nextIndex;
    if (this.#durableBelow >= below) return Promise.resolve();
    const done = new Promise<void>((resolve, reject) => {
      this.#waiters.push({ below, resolve, reject });
    });
    if (!this.#flushing) {
      this.#flushing = true;
      void this.#turns.run(() => this.#flush());
    }
    return done;
  }

  /** All records, oldest first. The log must not change during the iteration. */
  async *replay(): AsyncGenerator<ScannedRecord> {
    assert(this.#pending.length === 0, "replay must not run concurrently with append");
    for (const segment of [...this.#segments]) {
      const { scan } = await readSegment(this.#fileSystem, this.#directory, segment);
      if (scan.rest === "corrupt") throw damagedRecord(`${this.#directory}/${segment.name}`, scan);
      yield* scan.records;
    }
  }

  /** Deletes the segments that have only records below `index`. */
  truncateBelow(index: number): Promise<void> {
    return this.#turns.run(async () => {
      if (this.#failure !== undefined) throw this.#failure;
      for (;;) {
        const [oldest, next] = this.#segments;
        if (oldest === undefined || next === undefined || next.firstIndex > index) return;
        await this.#fileSystem.remove(`${this.#directory}/${oldest.name}`);
        this.#segments.shift();
        // If several removals were synced together, a crash could undo only the first one, which would leave a gap.
        await this.#fileSystem.syncDirectory(this.#directory);
      }
    });
  }

  /** Makes everything durable, and closes the files. */
  async close(): Promise<void> {
    if (this.#closed) return;
    const synced = this.#failure === undefined ? this.sync() : Promise.resolve();
    this.#closed = true;
    try {
      await synced;
      await this.#turns.run(async () => {
        if (this.#failure === undefined) {
          await this.#handle.write(encodeMark(this.#nextIndex), this.#size);
          await this.#handle.sync();
        }
      });
    } finally {
      await this.#handle.close();
      await this.#unlock();
    }
  }

  /** Closes a log that was only read, and writes nothing to it. */
  async release(): Promise<void> {
    this.#closed = true;
    await this.#handle.close().finally(this.#unlock);
  }

  async #flush(): Promise<void> {
    try {
      while (this.#waiters.length > 0) {
        if (this.#size >= this.#options.segmentBytes) await this.#rotate();
        const batch = this.#takeBatch();
        await this.#handle.write(batch.bytes, this.#size);
        await this.#handle.sync();
        this.#size += batch.bytes.length;
        this.#durableBelow = batch.nextIndex;
        const served = this.#waiters.filter((waiter) => waiter.below <= this.#durableBelow);
        this.#waiters = this.#waiters.filter((waiter) => waiter.below > this.#durableBelow);
        for (const waiter of served) waiter.resolve();
      }
    } catch (error) {
      // A retry would prove nothing, because the kernel may have dropped the dirty pages (Rebello et al., "Can
      // Applications Recover from fsync Failures?", USENIX ATC 2020).
      this.#failure = new WriteAheadLogFailedError(this.#directory, error);
      for (const waiter of this.#waiters) waiter.reject(this.#failure);
      this.#waiters = [];
    } finally {
      this.#flushing = false;
    }
  }

  #takeBatch(): { bytes: Uint8Array; nextIndex: number } {
    const encoded: Uint8Array[] = [];
    let length = 0;
    let taken = 0;
    for (const record of this.#pending) {
      if (length >= this.#options.segmentBytes) break;
      const bytes = encodeRecord(record.index, this.#durableBelow, record.bytes);
      encoded.push(bytes);
      length += bytes.length;
      taken++;
    }
    this.#pending.splice(0, taken);
    this.#pendingBytes -= length;
    return { bytes: Buffer.concat(encoded, length), nextIndex: this.#durableBelow + taken };
  }

  /** Starts a new segment. Everything in the old one is already durable. */
  async #rotate(): Promise<void> {
    await this.#handle.close();
    const segment = { firstIndex: this.#durableBelow, name: segmentName(this.#durableBelow) };
    this.#handle = await createSegment(this.#fileSystem, this.#directory, segment);
    this.#size = SEGMENT_HEADER_BYTES;
    this.#segments.push(segment);
  }
}

interface OpenedSegments {
  readonly segments: Segment[];
  readonly handle: FileHandle;
  readonly size: number;
  readonly recovery: Recovery;
}

async function createSegment(fileSystem: FileSystem, directory: string, segment: Segment): Promise<FileHandle> {
  const handle = await fileSystem.open(`${directory}/${segment.name}`, "create");
  await handle.write(encodeSegmentHeader(segment.firstIndex), 0);
  await handle.sync();
  await fileSystem.syncDirectory(directory);
  return handle;
}

async function readSegment(
  fileSystem: FileSystem,
  directory: string,
  segment: Segment,
): Promise<{ file: Uint8Array; scan: Scan; headerGood: boolean }> {
  const path = `${directory}/${segment.name}`;
  const handle = await fileSystem.open(path, "existing");
  try {
    const size = await handle.size();
    if (size > SEGMENT_FILE_BYTES_MAX) {
      throw new WriteAheadLogCorruptError(
        path,
        SEGMENT_FILE_BYTES_MAX,
        `${String(size)} bytes exceed the maximum segment size`,
      );
    }
    const file = await handle.read(0, size);
    const headerGood = hasSegmentHeader(file, segment.firstIndex);
    return { file, headerGood, scan: scanSegment(file, segment.firstIndex) };
  } finally {
    await handle.close();
  }
}

async function openSegments(fileSystem: FileSystem, directory: string): Promise<OpenedSegments> {
  const segments: Segment[] = [];
  for (const name of await fileSystem.list(directory)) {
    const firstIndex = segmentFirstIndex(name);
    if (firstIndex !== undefined) segments.push({ firstIndex, name });
  }
  for (const { name } of segments) await checkVersion(fileSystem, `${directory}/${name}`);
  const last = segments.at(-1);
  if (last === undefined) {
    const segment = { firstIndex: 0, name: segmentName(0) };
    const handle = await createSegment(fileSystem, directory, segment);
    const recovery = { firstIndex: 0, nextIndex: 0, tornBytes: 0 };
    return { segments: [segment], handle, size: SEGMENT_HEADER_BYTES, recovery };
  }
  const firstIndex = segments[0]?.firstIndex ?? 0;
  let nextIndex = firstIndex;
  for (const segment of segments.slice(0, -1)) {
    nextIndex = (await readClosedSegment(fileSystem, directory, segment, nextIndex)).nextIndex;
  }
  if (last.firstIndex !== nextIndex) throw gapBefore(directory, last, nextIndex);
  const opened = await repairLastSegment(fileSystem, directory, last);
  return { ...opened, segments, recovery: { firstIndex, nextIndex: opened.nextIndex, tornBytes: opened.tornBytes } };
}

/** FORMAT-2: the records of another version would look like a torn write or like damage, and be removed. */
async function checkVersion(fileSystem: FileSystem, path: string): Promise<void> {
  const handle = await fileSystem.open(path, "read");
  try {
    const version = segmentVersion(await handle.read(0, SEGMENT_HEADER_BYTES)) ?? SEGMENT_FORMAT.version;
    if (version !== SEGMENT_FORMAT.version) throw new UnknownFormatError(SEGMENT_FORMAT, path, version);
  } finally {
    await handle.close();
  }
}

function damagedRecord(path: string, { end, nextIndex }: Scan): WriteAheadLogCorruptError {
  return new WriteAheadLogCorruptError(path, end, `record ${String(nextIndex)} was durable and is damaged`);
}

function gapBefore(directory: string, segment: Segment, nextIndex: number): WriteAheadLogCorruptError {
  const reason = `it begins with record ${String(segment.firstIndex)}, expected ${String(nextIndex)}`;
  return new WriteAheadLogCorruptError(`${directory}/${segment.name}`, 0, reason);
}

/** A closed segment was durable before the next one began, so any damage is corruption. */
async function readClosedSegment(
  fileSystem: FileSystem,
  directory: string,
  segment: Segment,
  expectedIndex: number,
): Promise<Scan> {
  const path = `${directory}/${segment.name}`;
  if (segment.firstIndex !== expectedIndex) throw gapBefore(directory, segment, expectedIndex);
  const { scan, headerGood } = await readSegment(fileSystem, directory, segment);
  if (!headerGood) throw new WriteAheadLogCorruptError(path, 0, "bad header");
  if (scan.rest !== "none") throw new WriteAheadLogCorruptError(path, scan.end, "bad record in a closed segment");
  return scan;
}

async function repairLastSegment(
  fileSystem: FileSystem,
  directory: string,
  segment: Segment,
): Promise<{ handle: FileHandle; size: number; nextIndex: number; tornBytes: number }> {
  const path = `${directory}/${segment.name}`;
  const { file, scan, headerGood } = await readSegment(fileSystem, directory, segment);
  if (!headerGood) {
    // The header was durable before the first record, so a valid record after an invalid header means corruption.
    if (scan.records.length > 0 || durableAfter(file, 0) > 0) {
      throw new WriteAheadLogCorruptError(path, 0, "bad header before good records");
    }
    await fileSystem.remove(path);
    const handle = await createSegment(fileSystem, directory, segment);
    return { handle, size: SEGMENT_HEADER_BYTES, nextIndex: segment.firstIndex, tornBytes: file.length };
  }
  if (scan.rest === "corrupt") throw damagedRecord(path, scan);
  const handle = await fileSystem.open(path, "existing");
  if (scan.rest === "torn") await handle.truncate(scan.end);
  // Sync even if nothing was truncated: the records may exist only in the disk cache, and from now on they are treated
  // as durable.
  await handle.sync();
  // The same goes for the file's name, if the last process was killed just after creating it.
  await fileSystem.syncDirectory(directory);
  return { handle, size: scan.end, nextIndex: scan.nextIndex, tornBytes: file.length - scan.end };
}
