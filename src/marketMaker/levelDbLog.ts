import type { Checksum } from "../storage/levelDbFormat.ts";

/**
 * Salvages LevelDB's logs. LevelDB skips the rest of a 32 KiB block after a damaged record, and `checkLevelDb` takes damage in the
 * last block for a torn write. Swap records need a stricter verdict, and the intact records behind the damage.
 */

const BLOCK_BYTES = 32 * 1024;
/** A checksum, a length and a type. */
const HEADER_BYTES = 7;
const TYPE = { whole: 1, first: 2, middle: 3, last: 4 };
/** A sequence number and a count. */
const BATCH_HEADER_BYTES = 12;
const PUT = 1;

export interface Log {
  /** The intact records, including those behind the damage. */
  readonly records: readonly Buffer[];
  /** `torn` means that the last record is cut short, as after a crash in the middle of a write. */
  readonly state: "intact" | "torn" | "damaged";
}

export function salvageLog(bytes: Buffer, checksum: Checksum): Log {
  const records: Buffer[] = [];
  let state: Log["state"] = "intact";
  let fragments: Buffer[] | undefined;
  let at = 0;
  while (at < bytes.length) {
    const room = BLOCK_BYTES - (at % BLOCK_BYTES);
    if (room < HEADER_BYTES) {
      at += room;
      continue;
    }
    const rest = bytes.subarray(at, at + room);
    const data = fragmentIn(rest, checksum);
    if (data === undefined) {
      if (state === "intact" && rest.length < room && isCutShort(rest, checksum)) return { records, state: "torn" };
      // The length cannot be trusted, so the next record may begin anywhere.
      [state, fragments, at] = ["damaged", undefined, at + 1];
      continue;
    }
    const type = rest.readUInt8(HEADER_BYTES - 1);
    if (type === TYPE.whole || type === TYPE.first) fragments = [];
    fragments?.push(data);
    if (type === TYPE.whole || type === TYPE.last) {
      if (fragments !== undefined) records.push(Buffer.concat(fragments));
      fragments = undefined;
    }
    at += HEADER_BYTES + data.length;
  }
  return { records, state };
}

/** The data of the fragment at the start of `bytes`, if it is intact. */
function fragmentIn(bytes: Buffer, checksum: Checksum): Buffer | undefined {
  if (bytes.length < HEADER_BYTES) return undefined;
  const [end, type] = [HEADER_BYTES + bytes.readUInt16LE(4), bytes.readUInt8(HEADER_BYTES - 1)];
  if (type < TYPE.whole || type > TYPE.last || end > bytes.length) return undefined;
  const isIntact = checksum(bytes.subarray(HEADER_BYTES - 1, end)) === bytes.readUInt32LE(0);
  return isIntact ? bytes.subarray(HEADER_BYTES, end) : undefined;
}

/** A damaged length can point beyond the end of the file too, but then an intact fragment follows, or its own checksum fits. */
function isCutShort(tail: Buffer, checksum: Checksum): boolean {
  if (tail.length < HEADER_BYTES) return true;
  const end = HEADER_BYTES + tail.readUInt16LE(4);
  const type = tail.readUInt8(HEADER_BYTES - 1);
  if (end <= tail.length || end > BLOCK_BYTES || type < TYPE.whole || type > TYPE.last) return false;
  if (checksum(tail.subarray(HEADER_BYTES - 1)) === tail.readUInt32LE(0)) return false;
  return !tail.some((_byte, at) => fragmentIn(tail.subarray(at), checksum) !== undefined);
}

export interface Write {
  readonly key: Buffer;
  /** Undefined for a deletion. */
  readonly value: Buffer | undefined;
}

/** The writes in an intact record of a log. */
export function writesIn(record: Buffer): readonly Write[] {
  let at = BATCH_HEADER_BYTES;
  const field = (): Buffer => {
    let length = 0;
    for (let shift = 0, byte = 0x80; byte >= 0x80; shift += 7) {
      byte = record.readUInt8(at++);
      length += (byte & 0x7f) * 2 ** shift;
    }
    at += length;
    return record.subarray(at - length, at);
  };
  const writes: Write[] = [];
  while (at < record.length) {
    const isPut = record.readUInt8(at++) === PUT;
    writes.push({ key: field(), value: isPut ? field() : undefined });
  }
  return writes;
}
