import { concatBytes, toHex } from "./hex.ts";
import { DecodeError } from "./reader.ts";

/** An item of a list in Ethereum's RLP encoding: bytes, or another list. */
export interface RlpItem {
  readonly isList: boolean;
  readonly content: Uint8Array;
  /** The offset just past this item, within the list's content. */
  readonly end: number;
}

const SHORT_BYTES_MAX = 55;
const [STRING, LONG_STRING, LIST, LONG_LIST] = [0x80, 0xb7, 0xc0, 0xf7];

/** Splits a list's content into items without copying. Throws `DecodeError` unless the encoding is canonical. */
export function rlpItems(bytes: Uint8Array): readonly RlpItem[] {
  const items: RlpItem[] = [];
  for (let at = 0; at < bytes.length;) {
    const item = readItem(bytes, at);
    items.push(item);
    at = item.end;
  }
  return items;
}

function readItem(bytes: Uint8Array, at: number): RlpItem {
  const first = bytes[at] ?? 0;
  if (first < STRING) return { isList: false, content: bytes.subarray(at, at + 1), end: at + 1 };
  const isList = first >= LIST;
  const isLong = first > (isList ? LONG_LIST : LONG_STRING);
  const lengthBytes = isLong ? first - (isList ? LONG_LIST : LONG_STRING) : 0;
  const begin = at + 1 + lengthBytes;
  const length = isLong ? readLength(bytes, at + 1, begin) : first - (isList ? LIST : STRING);
  const end = begin + length;
  if (end > bytes.length) throw new DecodeError({ code: "truncated", needed: end, left: bytes.length - at, at });
  const content = bytes.subarray(begin, end);
  if (!isList && length === 1 && (content[0] ?? 0) < STRING)
    throw notCanonical("a byte below 0x80 is its own encoding", at);
  return { isList, content, end };
}

function readLength(bytes: Uint8Array, begin: number, end: number): number {
  let length = 0;
  for (let at = begin; at < end; at++) length = length * 256 + (bytes[at] ?? 0);
  if (bytes[begin] === 0 || length <= SHORT_BYTES_MAX)
    throw notCanonical("a length must use its shortest encoding", begin);
  return length;
}

/** Recursive Length Prefix, Ethereum's encoding of nested lists (Yellow Paper, appendix B). */
export type RlpValue = Uint8Array | readonly RlpValue[];

export function encodeRlp(value: RlpValue): Uint8Array {
  if (value instanceof Uint8Array) {
    const [first = STRING] = value;
    return value.length === 1 && first < STRING ? value : concatBytes(header(STRING, value.length), value);
  }
  const items = value.map(encodeRlp);
  return concatBytes(rlpListHeader(items.reduce((sum, { length }) => sum + length, 0)), ...items);
}

/** RLP encodes integers without leading zeros. */
export function rlpInteger(value: bigint): Uint8Array {
  if (value === 0n) return new Uint8Array(0);
  const digits = value.toString(16);
  return Uint8Array.from(Buffer.from(digits.length % 2 === 0 ? digits : `0${digits}`, "hex"));
}

/** The bytes before the content of a list. */
export function rlpListHeader(length: number): Uint8Array {
  return header(LIST, length);
}

function header(kind: number, length: number): Uint8Array {
  if (length <= SHORT_BYTES_MAX) return Uint8Array.of(kind + length);
  const digits: number[] = [];
  for (let rest = length; rest > 0; rest = Math.floor(rest / 256)) digits.unshift(rest % 256);
  return Uint8Array.of(kind + SHORT_BYTES_MAX + digits.length, ...digits);
}

/** Decodes an unsigned integer of at most `bytesMax` bytes. */
export function rlpNumber({ isList, content }: RlpItem, bytesMax: number): bigint {
  const hasLeadingZero = content[0] === 0;
  if (isList || content.length > bytesMax || hasLeadingZero) {
    throw notCanonical(`expected a number of at most ${String(bytesMax)} bytes without leading zeros`, 0);
  }
  return content.length === 0 ? 0n : BigInt(toHex(content));
}

function notCanonical(reason: string, at: number): DecodeError {
  return new DecodeError({ code: "not-canonical", reason, at });
}
