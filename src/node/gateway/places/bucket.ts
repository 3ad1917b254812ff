import { slotAt } from "./entry.ts";

/**
 * A run's entries are divided into buckets by their slots. Each bucket has a head of 64 bytes, so one short read rules
 * out nearly every id that is not there:
 *
 *     first entry (4 bytes)   count (4)   checksum of the entries (4)   Bloom filter (48)   checksum of the head (4)
 */

export const HEAD_BYTES = 64;
/** The mean number of entries in a bucket, which gives each of them 16 bits of the filter. */
export const BUCKET_ENTRIES = 24;
export const CHECKSUM_SEED = 1;

const FILTER_AT = 12;
const FILTER_BITS = 384;
const BITS_PER_ENTRY = 7;
const SEAL_AT = 60;
/** Odd, so that multiplying by it loses nothing. */
const MIXER = 0x9e3779b1;

export interface Bucket {
  readonly start: number;
  readonly count: number;
  readonly checksum: number;
}

export function bucketOf(entries: DataView, at: number, buckets: number): number {
  return Math.floor((slotAt(entries, at) / 2 ** 32) * buckets);
}

export function addToFilter(heads: DataView, head: number, entries: DataView, at: number): void {
  for (let i = 0, state = filterSeed(entries, at); i < BITS_PER_ENTRY; i++) {
    state = Math.imul(state, MIXER);
    const bit = ((state >>> 16) * FILTER_BITS) >>> 16;
    const byte = head + FILTER_AT + (bit >>> 3);
    heads.setUint8(byte, heads.getUint8(byte) | (1 << (bit & 7)));
  }
}

export function mayContain(heads: DataView, head: number, probe: DataView): boolean {
  for (let i = 0, state = filterSeed(probe, 0); i < BITS_PER_ENTRY; i++) {
    state = Math.imul(state, MIXER);
    const bit = ((state >>> 16) * FILTER_BITS) >>> 16;
    if ((heads.getUint8(head + FILTER_AT + (bit >>> 3)) & (1 << (bit & 7))) === 0) return false;
  }
  return true;
}

function filterSeed(entries: DataView, at: number): number {
  return entries.getInt32(at) ^ entries.getInt32(at + 4);
}

/** Completes the head of the bucket with this number. */
export function seal(heads: DataView, head: number, number: number, { start, count, checksum }: Bucket): void {
  heads.setUint32(head, start);
  heads.setUint32(head + 4, count);
  heads.setInt32(head + 8, checksum);
  heads.setInt32(head + SEAL_AT, checksumOf(heads, head, head + SEAL_AT, ~number));
}

export function isSealed(heads: DataView, head: number, number: number): boolean {
  return heads.getInt32(head + SEAL_AT) === checksumOf(heads, head, head + SEAL_AT, ~number);
}

export function bucketAt(heads: DataView, head: number): Bucket {
  return { start: heads.getUint32(head), count: heads.getUint32(head + 4), checksum: heads.getInt32(head + 8) };
}

/** For inputs this short, the call into zlib would cost more than its CRC. Zeros never sum to zero unless `seed` is. */
export function checksumOf(view: DataView, from: number, to: number, seed: number): number {
  let sum = seed;
  for (let at = from; at < to; at += 4) sum = Math.imul(((sum << 13) | (sum >>> 19)) ^ view.getInt32(at, true), MIXER);
  return sum;
}
