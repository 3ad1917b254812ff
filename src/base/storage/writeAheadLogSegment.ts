import { crc32 } from "node:zlib";

import type { Format } from "./format.ts";

/**
 * The format of a segment, which is a file of the write-ahead log. It has a header, and then records.
 *
 *   header  "CREMAWAL" ‖ uint32 version ‖ uint64 first index ‖ crc32
 *   record  uint32 magic ‖ uint32 kind ‖ uint32 length ‖ uint64 index ‖ uint64 synced below ‖ crc32 ‖ data
 *
 * Integers are big-endian. A crc32 covers everything before it in the header or record, except the magic of a record, and the data.
 *
 * Every record says in `synced below` which earlier records were durable when it was written. This distinguishes damage from a write
 * that a crash interrupted: an invalid record is damage only if a later one says that it was durable.
 */

export const SEGMENT_HEADER_BYTES = 24;
export const RECORD_HEADER_BYTES = 32;
/** The maximum record size, which fits any network message. */
export const RECORD_BYTES_MAX = 40 * 1024 * 1024;

const SEGMENT_MAGIC = Buffer.from("CREMAWAL", "ascii");
export const SEGMENT_FORMAT: Format = { name: "the write-ahead log", version: 1 };
const RECORD_MAGIC = Buffer.from([0xc7, 0xe3, 0xa1, 0x5d]);
const NAME = /^([0-9a-f]{16})\.wal$/;

const KIND_DATA = 0;
/** A mark is an empty record, written on close to show that all earlier records are durable. */
const KIND_MARK = 1;

export function segmentName(firstIndex: number): string {
  return `${firstIndex.toString(16).padStart(16, "0")}.wal`;
}

/** The index of a segment's first record, from its file name. Undefined for other files. */
export function segmentFirstIndex(name: string): number | undefined {
  const match = NAME.exec(name);
  return match?.[1] === undefined ? undefined : Number.parseInt(match[1], 16);
}

export function encodeSegmentHeader(firstIndex: number): Uint8Array {
  const out = Buffer.alloc(SEGMENT_HEADER_BYTES);
  SEGMENT_MAGIC.copy(out, 0);
  out.writeUInt32BE(SEGMENT_FORMAT.version, 8);
  out.writeBigUInt64BE(BigInt(firstIndex), 12);
  out.writeUInt32BE(crc32(out.subarray(0, 20)), 20);
  return out;
}

/** Returns whether the file has the header of the segment that starts at `firstIndex`. */
export function hasSegmentHeader(file: Uint8Array, firstIndex: number): boolean {
  return (
    file.length >= SEGMENT_HEADER_BYTES &&
    Buffer.compare(file.subarray(0, SEGMENT_HEADER_BYTES), encodeSegmentHeader(firstIndex)) === 0
  );
}

/** The version in a header whose checksum is valid. All versions keep the magic, the version and the checksum in place. */
export function segmentVersion(start: Uint8Array): number | undefined {
  const header = Buffer.from(start.buffer, start.byteOffset, start.byteLength);
  if (header.length < SEGMENT_HEADER_BYTES || SEGMENT_MAGIC.compare(header, 0, 8) !== 0) return undefined;
  return crc32(header.subarray(0, 20)) === header.readUInt32BE(20) ? header.readUInt32BE(8) : undefined;
}

function encode(kind: number, index: number, syncedBelow: number, data: Uint8Array): Uint8Array {
  const out = Buffer.allocUnsafe(RECORD_HEADER_BYTES + data.length);
  RECORD_MAGIC.copy(out, 0);
  out.writeUInt32BE(kind, 4);
  out.writeUInt32BE(data.length, 8);
  out.writeBigUInt64BE(BigInt(index), 12);
  out.writeBigUInt64BE(BigInt(syncedBelow), 20);
  out.writeUInt32BE(crc32(data, crc32(out.subarray(4, 28))), 28);
  out.set(data, RECORD_HEADER_BYTES);
  return out;
}

export function encodeRecord(index: number, syncedBelow: number, data: Uint8Array): Uint8Array {
  return encode(KIND_DATA, index, syncedBelow, data);
}

export function encodeMark(nextIndex: number): Uint8Array {
  return encode(KIND_MARK, nextIndex, nextIndex, new Uint8Array(0));
}

interface Record {
  readonly kind: number;
  readonly index: number;
  readonly syncedBelow: number;
  readonly start: number;
  readonly end: number;
}

/** The record at `offset`. Undefined if there is no complete and valid one. */
function recordAt(file: Buffer, offset: number): Record | undefined {
  if (file.length - offset < RECORD_HEADER_BYTES) return undefined;
  if (RECORD_MAGIC.compare(file, offset, offset + 4) !== 0) return undefined;
  const kind = file.readUInt32BE(offset + 4);
  const length = file.readUInt32BE(offset + 8);
  const start = offset + RECORD_HEADER_BYTES;
  if (kind > KIND_MARK || length > RECORD_BYTES_MAX || length > file.length - start) return undefined;
  const crc = crc32(file.subarray(start, start + length), crc32(file.subarray(offset + 4, offset + 28)));
  if (crc !== file.readUInt32BE(offset + 28)) return undefined;
  const index = Number(file.readBigUInt64BE(offset + 12));
  const syncedBelow = Number(file.readBigUInt64BE(offset + 20));
  return { kind, index, syncedBelow, start, end: start + length };
}

export interface ScannedRecord {
  readonly index: number;
  /** A view of the scanned file, not a copy. */
  readonly data: Uint8Array;
}

export interface Scan {
  readonly records: readonly ScannedRecord[];
  /** The end of the valid part. */
  readonly end: number;
  readonly nextIndex: number;
  /** Describes what follows the valid part: nothing, a torn write, or a durable record that is corrupt. */
  readonly rest: "none" | "torn" | "corrupt";
}

/** Reads the records of a segment without checking its header. */
export function scanSegment(bytes: Uint8Array, firstIndex: number): Scan {
  const file = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const plain = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const records: ScannedRecord[] = [];
  let end = SEGMENT_HEADER_BYTES;
  let nextIndex = firstIndex;
  while (end < file.length) {
    const record = recordAt(file, end);
    if (record?.index !== nextIndex) break;
    if (record.kind === KIND_DATA) {
      records.push({ index: record.index, data: plain.subarray(record.start, record.end) });
      nextIndex++;
    }
    end = record.end;
  }
  const durableBelow = durableAfter(file, end);
  const rest = end >= file.length ? "none" : durableBelow > nextIndex ? "corrupt" : "torn";
  return { records, end, nextIndex, rest };
}

/** The highest `synced below` of all valid records from `offset` on, or 0. */
export function durableAfter(bytes: Uint8Array, offset: number): number {
  const file = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let durable = 0;
  let at = file.indexOf(RECORD_MAGIC, offset);
  while (at >= 0) {
    const record = recordAt(file, at);
    if (record !== undefined) durable = Math.max(durable, record.syncedBelow);
    // The magic may also occur in the data, so only a valid record can be skipped as a whole.
    at = file.indexOf(RECORD_MAGIC, record?.end ?? at + 1);
  }
  return durable;
}
