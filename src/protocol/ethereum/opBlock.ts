import { concatBytes } from "../../base/codec/hex.ts";
import { decodeAll, DecodeError, type Reader } from "../../base/codec/reader.ts";
import { HASH_BYTES, hashAt, keccakHash, type Hash } from "../../base/crypto/hash.ts";

/**
 * Reads the entries in which an OP Stack chain publishes its blocks, as far as a search needs them. `src/opstack/chain` writes
 * them, and decides which blocks are confirmed. Nothing here checks who signed an entry.
 */

export const PARTS_MAX = 256;
const BODY_BYTES_MAX = 12 * 1024 * 1024;
const BLOCK_KIND = 2;
const PART_KIND = 4;
/** The kind, the number and three hashes come before the number of signatures. */
const SIGNATURES_AT = 1 + 8 + 3 * HASH_BYTES;
/** A checker's index, and its Ed25519 signature. */
const SIGNATURE_BYTES = 1 + 64;
const ROUND_BYTES = 8;

/** One part of a block. An entry of format 1 is the only part of its block. */
export interface OpPart {
  /** The L2 block, as its publisher names it. */
  readonly number: bigint;
  readonly hash: Hash;
  readonly parent: Hash;
  readonly index: number;
  /** The length of the whole body. */
  readonly length: number;
  /** The packed hashes of all parts, which format 1 does not have. */
  readonly digests: Uint8Array;
  readonly data: Uint8Array;
}

/** Where the signatures of an entry end, or undefined if a few of its bytes show that it is not a part. */
function headingEnd(bytes: Uint8Array, start: number): number | undefined {
  const kind = bytes[start];
  if (kind !== BLOCK_KIND && kind !== PART_KIND) return undefined;
  const rest = start + SIGNATURES_AT + 1 + SIGNATURE_BYTES * (bytes[start + SIGNATURES_AT] ?? 0);
  const lengthAt = kind === BLOCK_KIND ? rest : rest + ROUND_BYTES;
  return lengthAt + 4 < bytes.length && bytes[lengthAt] === 0 ? rest : undefined;
}

/** False if `opPartIn` would find nothing. This takes the same time for any data. */
export function mayBeOpPart(bytes: Uint8Array, start: number): boolean {
  return headingEnd(bytes, start) !== undefined;
}

/** FIND-3: the part that fills `bytes` from `start`. */
export function opPartIn(bytes: Uint8Array, start = 0): OpPart | undefined {
  // Throwing is slow, so random data must not get as far as the reader.
  const rest = headingEnd(bytes, start);
  if (rest === undefined) return undefined;
  try {
    return decodeAll(bytes.subarray(start), (reader) => readPart(reader, rest - start));
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}

function readPart(reader: Reader, headingBytes: number): OpPart {
  const kind = reader.u8();
  const number = reader.u64();
  const heading = reader.fixed(headingBytes - 1 - 8);
  const block = { number, parent: hashAt(heading, 0), hash: hashAt(heading, 1) };
  if (kind === BLOCK_KIND) {
    const data = reader.view(BODY_BYTES_MAX);
    return { ...block, index: 0, length: data.length, digests: new Uint8Array(0), data };
  }
  reader.u64();
  const [length, partBytes] = [reader.u32(), reader.u32()];
  const count = Math.ceil(length / partBytes);
  if (!(count >= 1 && count <= PARTS_MAX) || length > BODY_BYTES_MAX) reader.refuse("the layout is impossible");
  const [digests, index] = [reader.fixed(count * HASH_BYTES), reader.u8()];
  if (index >= count) reader.refuse("the block has no such part");
  return { ...block, index, length, digests, data: reader.fixed(Math.min(partBytes, length - index * partBytes)) };
}

export function partCount({ digests }: OpPart): number {
  return Math.max(1, digests.length / HASH_BYTES);
}

/** Whether `data` is part `index` of the same block as `part`. */
export function fits(part: OpPart, index: number, data: Uint8Array): boolean {
  return part.digests.length === 0 || keccakHash(data) === hashAt(part.digests, index);
}

/** Joins a part and all the others of its block, in any order. Undefined if they do not make up its body. */
export function bodyOf(part: OpPart, others: readonly OpPart[]): Uint8Array | undefined {
  const parts = [part, ...others].sort((a, b) => a.index - b.index);
  const isWhole =
    parts.length === partCount(part) && parts.every(({ index, data }, i) => index === i && fits(part, i, data));
  if (!isWhole) return undefined;
  return others.length === 0 ? part.data : concatBytes(...parts.map(({ data }) => data));
}
