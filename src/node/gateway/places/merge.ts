import { crc32 } from "node:zlib";

import { allocate, bytesOf, compare, ENTRY_BYTES, heightAt } from "./entry.ts";
import type { Run } from "./run.ts";
import type { RunFolder } from "./runFolder.ts";
import { RunWriter } from "./runWriter.ts";

const CHUNK_ENTRIES = 2_048;

/** Merges runs into one, a step at a time. It leaves out the entries that were pruned or rolled back. */
export class Merge {
  readonly inputs: readonly Run[];
  readonly writer: RunWriter;
  #cursors: readonly Cursor[];

  constructor(folder: RunFolder, inputs: readonly Run[]) {
    this.inputs = inputs;
    this.#cursors = inputs.map((run) => new Cursor(run)).filter((cursor) => cursor.advance());
    const countMax = inputs.reduce((sum, { record }) => sum + record.count, 0);
    this.writer = new RunWriter(folder, countMax);
  }

  get isDone(): boolean {
    return this.#cursors.length === 0;
  }

  /** Handles at most `budget` entries, and returns how many it handled. Entries below `floor` are pruned. */
  step(budget: number, floor: number): number {
    for (let done = 0; done < budget; done++) {
      const least = this.#least();
      if (least === undefined) return done;
      const height = heightAt(least.entries, least.at);
      if (height >= floor && height <= least.run.record.last) this.writer.add(least.entries, least.at);
      if (!least.advance()) this.#drop(least);
    }
    return budget;
  }

  #least(): Cursor | undefined {
    let least: Cursor | undefined;
    for (const cursor of this.#cursors) {
      if (least === undefined || compare(cursor.entries, cursor.at, least.entries, least.at, ENTRY_BYTES) < 0)
        least = cursor;
    }
    return least;
  }

  #drop(ended: Cursor): void {
    this.#cursors = this.#cursors.filter((cursor) => cursor !== ended);
  }
}

/** Reads a run from start to end, and verifies it, so that damage cannot pass into a run with fresh checksums. */
class Cursor {
  readonly run: Run;
  readonly entries = allocate(CHUNK_ENTRIES * ENTRY_BYTES);
  at = 0;
  #end = 0;
  #read = 0;
  #checksum = 0;

  constructor(run: Run) {
    this.run = run;
  }

  /** Returns false after the last entry. */
  advance(): boolean {
    this.at += ENTRY_BYTES;
    if (this.at < this.#end) return true;
    const { record } = this.run;
    const count = Math.min(CHUNK_ENTRIES, record.count - this.#read);
    if (count === 0) return this.#checksum === record.checksum ? false : this.run.damaged();
    this.at = 0;
    this.#end = this.run.read(this.entries, this.#read, count);
    this.#read += count;
    this.#checksum = crc32(bytesOf(this.entries, this.#end), this.#checksum);
    return true;
  }
}
