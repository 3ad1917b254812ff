import { crc32 } from "node:zlib";

import { addToFilter, BUCKET_ENTRIES, bucketOf, CHECKSUM_SEED, checksumOf, HEAD_BYTES, seal } from "./bucket.ts";
import { allocate, bytesOf, copyEntry, ENTRY_BYTES, heightAt } from "./entry.ts";
import { runBytes, type RunRecord } from "./run.ts";
import type { RunFile, RunFolder } from "./runFolder.ts";

const CHUNK_ENTRIES = 2_048;
const CHUNK_HEADS = 256;

/** Writes sorted entries to a new run. It needs the same memory for a run of any size. */
export class RunWriter {
  readonly file: RunFile;
  readonly #folder: RunFolder;
  readonly #buckets: number;
  readonly #entries = allocate(CHUNK_ENTRIES * ENTRY_BYTES);
  readonly #heads = allocate(CHUNK_HEADS * HEAD_BYTES);
  #count = 0;
  #written = 0;
  #checksum = 0;
  #first = Number.MAX_SAFE_INTEGER;
  #last = 0;
  #bucket = 0;
  #bucketStart = 0;
  #bucketChecksum = CHECKSUM_SEED;

  constructor(folder: RunFolder, countMax: number) {
    this.#folder = folder;
    this.#buckets = Math.ceil(countMax / BUCKET_ENTRIES);
    this.file = folder.create();
  }

  add(entries: DataView, at: number): void {
    const bucket = bucketOf(entries, at, this.#buckets);
    while (this.#bucket < bucket) this.#endBucket();
    addToFilter(this.#heads, (bucket % CHUNK_HEADS) * HEAD_BYTES, entries, at);
    this.#bucketChecksum = checksumOf(entries, at, at + ENTRY_BYTES, this.#bucketChecksum);
    const height = heightAt(entries, at);
    if (height < this.#first) this.#first = height;
    if (height > this.#last) this.#last = height;
    copyEntry(this.#entries, (this.#count++ - this.#written) * ENTRY_BYTES, entries, at);
    if (this.#count - this.#written === CHUNK_ENTRIES) this.#writeEntries();
  }

  /** The file is complete, but not durable yet. */
  finish(): RunRecord {
    while (this.#bucket < this.#buckets) this.#endBucket();
    this.#writeEntries();
    return {
      name: this.file.name,
      count: this.#count,
      buckets: this.#buckets,
      checksum: this.#checksum,
      first: this.#first,
      last: this.#last,
    };
  }

  #endBucket(): void {
    const held = this.#bucket % CHUNK_HEADS;
    const start = this.#bucketStart;
    const bucket = { start, count: this.#count - start, checksum: this.#bucketChecksum };
    seal(this.#heads, held * HEAD_BYTES, this.#bucket, bucket);
    if (held === CHUNK_HEADS - 1 || this.#bucket === this.#buckets - 1) {
      this.#folder.write(this.file, this.#heads, (held + 1) * HEAD_BYTES, (this.#bucket - held) * HEAD_BYTES);
      bytesOf(this.#heads, this.#heads.byteLength).fill(0);
    }
    this.#bucket += 1;
    this.#bucketStart = this.#count;
    this.#bucketChecksum = CHECKSUM_SEED;
  }

  #writeEntries(): void {
    const bytes = (this.#count - this.#written) * ENTRY_BYTES;
    if (bytes === 0) return;
    this.#folder.write(this.file, this.#entries, bytes, runBytes({ buckets: this.#buckets, count: this.#written }));
    this.#checksum = crc32(bytesOf(this.#entries, bytes), this.#checksum);
    this.#written = this.#count;
  }
}
