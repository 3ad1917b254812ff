import { createCRC32, type IHasher } from "hash-wasm";

/**
 * Reads just enough of LevelDB's files to verify their checksums and to salvage a log. LevelDB describes the formats in
 * `doc/log_format.md` and `doc/table_format.md`. Except for `salvageLog`, every function throws `RangeError` on bytes
 * that LevelDB cannot have written.
 */

const CASTAGNOLI = 0x82f63b78;
const CHECKSUM_MASK = 0xa282ead8;

const LOG_BLOCK_BYTES = 32 * 1024;
/** A checksum, a length and a type. */
const FRAGMENT_HEADER_BYTES = 7;
const FRAGMENT = { full: 1, first: 2, last: 4 };
/** A sequence number and a count. */
const BATCH_HEADER_BYTES = 12;
const PUT = 1;

const FOOTER_BYTES = 48;
const TABLE_MAGIC = 0xdb4775248b80fb57n;
/** A block is followed by its compression type and a checksum. */
const BLOCK_TRAILER_BYTES = 5;

const TAG = { comparator: 1, logNumber: 2, compactPointer: 5, deletedFile: 6, newFile: 7 };

export type Checksum = (bytes: Uint8Array) => number;

export async function createChecksum(): Promise<Checksum> {
  const hasher: IHasher = await createCRC32(CASTAGNOLI);
  return (bytes) => {
    const crc = Number.parseInt(hasher.init().update(bytes).digest("hex"), 16);
    return (((crc >>> 15) | (crc << 17)) + CHECKSUM_MASK) >>> 0;
  };
}

class Cursor {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get isDone(): boolean {
    return this.#at >= this.#bytes.length;
  }

  take(length: number): Buffer {
    if (this.#at + length > this.#bytes.length) throw new RangeError("a field is cut short");
    return this.#bytes.subarray(this.#at, (this.#at += length));
  }

  fixed(length: number): number {
    const value = this.#bytes.readUIntLE(this.#at, length);
    this.#at += length;
    return value;
  }

  varint(): number {
    for (let value = 0, unit = 1; ; unit *= 128) {
      const byte = this.fixed(1);
      value += (byte & 127) * unit;
      if (byte < 128) return value;
    }
  }
}

export interface Log {
  /** The intact records, including those behind the damage. */
  readonly records: readonly Buffer[];
  /** `torn` means that the last record is cut short, as after a crash in the middle of a write. */
  readonly state: "intact" | "torn" | "damaged";
  readonly damage: LogDamage | undefined;
}

/** The first damage in a log. */
interface LogDamage {
  readonly at: number;
  readonly recordsBefore: number;
  /** Whether LevelDB, which skips the rest of each damaged block, would go on to apply a later record. */
  isSkipped: boolean;
}

/** Reads every intact record of a log or a manifest, wherever it is. */
export function salvageLog(file: Buffer, checksum: Checksum): Log {
  const records: Buffer[] = [];
  let damage: LogDamage | undefined;
  let skippedUntil = 0;
  let fragments: Buffer[] | undefined;
  for (let at = 0; at < file.length;) {
    if (at + FRAGMENT_HEADER_BYTES > blockEnd(at)) {
      at = blockEnd(at);
      continue;
    }
    const data = fragmentAt(file, at, checksum);
    if (data === undefined) {
      if (damage === undefined && isCutShort(file, at, checksum)) return { records, state: "torn", damage };
      damage ??= { at, recordsBefore: records.length, isSkipped: false };
      skippedUntil = blockEnd(at);
      fragments = undefined;
      // The length cannot be trusted, so the next record may begin anywhere.
      at++;
      continue;
    }
    const type = file.readUInt8(at + 6);
    if (type === FRAGMENT.full || type === FRAGMENT.first) {
      if (damage !== undefined && at >= skippedUntil) damage.isSkipped = true;
      fragments = [];
    }
    fragments?.push(data);
    if (type === FRAGMENT.full || type === FRAGMENT.last) {
      if (fragments !== undefined) records.push(Buffer.concat(fragments));
      fragments = undefined;
    }
    at += FRAGMENT_HEADER_BYTES + data.length;
  }
  return { records, state: damage === undefined ? "intact" : "damaged", damage };
}

function blockEnd(at: number): number {
  return at - (at % LOG_BLOCK_BYTES) + LOG_BLOCK_BYTES;
}

/** Where a fragment ends according to its header. Undefined if LevelDB cannot have written that header. */
function fragmentEnd(file: Buffer, at: number): number | undefined {
  const type = file[at + 6];
  if (type === undefined || type < FRAGMENT.full || type > FRAGMENT.last) return undefined;
  const end = at + FRAGMENT_HEADER_BYTES + file.readUInt16LE(at + 4);
  return end > blockEnd(at) ? undefined : end;
}

/** The data of a fragment, if it is intact. */
function fragmentAt(file: Buffer, at: number, checksum: Checksum): Buffer | undefined {
  const end = fragmentEnd(file, at);
  if (end === undefined || end > file.length) return undefined;
  const isIntact = checksum(file.subarray(at + 6, end)) === file.readUInt32LE(at);
  return isIntact ? file.subarray(at + FRAGMENT_HEADER_BYTES, end) : undefined;
}

/** A damaged length can point beyond the end of the file too, but then an intact fragment follows, or its own checksum fits. */
function isCutShort(file: Buffer, at: number, checksum: Checksum): boolean {
  if (at + FRAGMENT_HEADER_BYTES > file.length) return true;
  if ((fragmentEnd(file, at) ?? 0) <= file.length) return false;
  if (checksum(file.subarray(at + 6)) === file.readUInt32LE(at)) return false;
  return !file.subarray(at).some((_byte, offset) => fragmentAt(file, at + offset, checksum) !== undefined);
}

/**
 * The records of a log or a manifest, up to a torn or damaged tail. LevelDB would skip damage in the middle without a
 * word, and apply the later records.
 */
export function readLog(file: Buffer, checksum: Checksum): readonly Buffer[] {
  const { records, damage } = salvageLog(file, checksum);
  if (damage?.isSkipped === true) throw new RangeError(`the record at byte ${damage.at} is damaged`);
  return records.slice(0, damage?.recordsBefore);
}

export interface Write {
  readonly key: Buffer;
  /** Undefined for a deletion. */
  readonly value: Buffer | undefined;
}

/** The writes in an intact record of a log. */
export function writesIn(record: Buffer): readonly Write[] {
  const writes: Write[] = [];
  for (const batch = new Cursor(record.subarray(BATCH_HEADER_BYTES)); !batch.isDone;) {
    const isPut = batch.fixed(1) === PUT;
    writes.push({ key: batch.take(batch.varint()), value: isPut ? batch.take(batch.varint()) : undefined });
  }
  return writes;
}

export interface Manifest {
  /** The size of each table in use, by its number. */
  readonly tables: ReadonlyMap<number, number>;
  /** The oldest log whose writes are not in a table yet. It is 0 in a new database. */
  readonly log: number;
}

export function readManifest(file: Buffer, checksum: Checksum): Manifest {
  const tables = new Map<number, number>();
  let log = 0;
  for (const record of readLog(file, checksum)) {
    // An edit lists its deletions first, so a table that only changes its level stays.
    for (const edit = new Cursor(record); !edit.isDone;) {
      const [tag, first] = [edit.varint(), edit.varint()];
      if (tag === TAG.comparator) edit.take(first);
      if (tag === TAG.logNumber) log = first;
      if (tag === TAG.compactPointer) edit.take(edit.varint());
      if (tag === TAG.deletedFile) tables.delete(edit.varint());
      if (tag === TAG.newFile) {
        tables.set(edit.varint(), edit.varint());
        // These are its lowest and highest keys.
        edit.take(edit.varint());
        edit.take(edit.varint());
      }
    }
  }
  return { tables, log };
}

/** Verifies every block of a table. The data blocks come first, and then the filter, the meta index and the index. */
export function verifyTable(file: Buffer, checksum: Checksum): void {
  function verify(offset: number, length: number): void {
    const end = offset + length + 1;
    if (checksum(file.subarray(offset, end)) === file.readUInt32LE(end)) return;
    throw new RangeError(`the block at byte ${offset} is damaged`);
  }
  if (file.readBigUInt64LE(file.length - 8) !== TABLE_MAGIC) throw new RangeError("the footer is damaged");
  const footer = new Cursor(file.subarray(-FOOTER_BYTES));
  const [metaOffset, metaLength] = [footer.varint(), footer.varint()];
  const [indexOffset, indexLength] = [footer.varint(), footer.varint()];
  verify(metaOffset, metaLength);
  verify(indexOffset, indexLength);
  const stored = file.subarray(indexOffset, indexOffset + indexLength);
  const index = file[indexOffset + indexLength] === 0 ? stored : uncompress(stored);
  const restarts = index.readUInt32LE(index.length - 4);
  let end = 0;
  for (const entries = new Cursor(index.subarray(0, index.length - 4 * (restarts + 1))); !entries.isDone;) {
    const [, keyLength, valueLength] = [entries.varint(), entries.varint(), entries.varint()];
    entries.take(keyLength);
    const handle = new Cursor(entries.take(valueLength));
    const [offset, length] = [handle.varint(), handle.varint()];
    verify(offset, length);
    end = offset + length + BLOCK_TRAILER_BYTES;
  }
  if (end < metaOffset) verify(end, metaOffset - end - BLOCK_TRAILER_BYTES);
}

/** Decodes Snappy's raw format. The input has passed its checksum. */
function uncompress(bytes: Buffer): Buffer {
  const input = new Cursor(bytes);
  const output = Buffer.alloc(input.varint());
  for (let at = 0; !input.isDone;) {
    const tag = input.fixed(1);
    const [kind, upper] = [tag & 3, tag >> 2];
    if (kind === 0) {
      at += input.take((upper < 60 ? upper : input.fixed(upper - 59)) + 1).copy(output, at);
      continue;
    }
    const distance = kind === 1 ? ((upper >> 3) << 8) | input.fixed(1) : input.fixed(kind === 2 ? 2 : 4);
    // A copy may overlap its own output, so it goes byte by byte.
    for (const end = at + (kind === 1 ? (upper & 7) + 4 : upper + 1); at < end; at++) {
      output[at] = output[at - distance] ?? 0;
    }
  }
  return output;
}
