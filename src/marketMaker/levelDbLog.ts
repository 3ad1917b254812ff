/**
 * Reads LevelDB's log format, which its manifest uses as well. LevelDB itself skips the rest of a 32 KiB block after a damaged
 * record, reports nothing, and then deletes the log.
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

export function readLog(bytes: Buffer): Log {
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
    const data = fragmentIn(rest);
    if (data === undefined) {
      if (state === "intact" && rest.length < room && isCutShort(rest)) return { records, state: "torn" };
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
function fragmentIn(bytes: Buffer): Buffer | undefined {
  if (bytes.length < HEADER_BYTES) return undefined;
  const [end, type] = [HEADER_BYTES + bytes.readUInt16LE(4), bytes.readUInt8(HEADER_BYTES - 1)];
  if (type < TYPE.whole || type > TYPE.last || end > bytes.length) return undefined;
  const checksum = masked(bytes.subarray(HEADER_BYTES - 1, end).reduce(crc32c, ~0));
  return checksum === bytes.readUInt32LE(0) ? bytes.subarray(HEADER_BYTES, end) : undefined;
}

/** A damaged length can point beyond the end of the file too, but then an intact fragment follows, or its own checksum fits. */
function isCutShort(tail: Buffer): boolean {
  if (tail.length < HEADER_BYTES) return true;
  const end = HEADER_BYTES + tail.readUInt16LE(4);
  const type = tail.readUInt8(HEADER_BYTES - 1);
  if (end <= tail.length || end > BLOCK_BYTES || type < TYPE.whole || type > TYPE.last) return false;
  if (masked(tail.subarray(HEADER_BYTES - 1).reduce(crc32c, ~0)) === tail.readUInt32LE(0)) return false;
  return !tail.some((_byte, at) => fragmentIn(tail.subarray(at)) !== undefined);
}

const CRC_TABLE = Int32Array.from({ length: 256 }, (_zero, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ ((crc & 1) * 0x82f63b78);
  return crc;
});

function crc32c(crc: number, byte: number): number {
  return (crc >>> 8) ^ (CRC_TABLE[(crc ^ byte) & 0xff] ?? 0);
}

/** LevelDB stores a checksum rotated and offset. */
function masked(state: number): number {
  const crc = ~state;
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0;
}

/** The writes in an intact record of a log. A deletion has no value. */
export function writesIn(record: Buffer): readonly { readonly key: Buffer; readonly value: Buffer | undefined }[] {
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
  const writes = [];
  while (at < record.length) {
    const isPut = record.readUInt8(at++) === PUT;
    writes.push({ key: field(), value: isPut ? field() : undefined });
  }
  return writes;
}
