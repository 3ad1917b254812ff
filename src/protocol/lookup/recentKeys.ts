import type { Key } from "./key.ts";

/** The limit is spread over this many tables. One more is being filled, and the oldest is dropped as a whole. */
const TABLES = 4;
const WORDS = 3;
const FIRST_SLOTS = 64;
/** A table doubles before more than this share of its slots is used. */
const LOAD_MAX = 0.625;
/** Takes the place of a deleted key's last word. No key has an even one. */
const DELETED = 2;

/** Remembers the newest keys: at least `count`, and at most a quarter more. They lie in flat tables, so the collector never sees them. */
export class RecentKeys {
  readonly #perTable: number;
  #newest: Int32Array = new Int32Array(WORDS * FIRST_SLOTS);
  #newestSize = 0;
  /** Full tables, oldest first. */
  #older: Int32Array[] = [];

  constructor(count: number) {
    this.#perTable = Math.max(1, Math.ceil(count / TABLES));
  }

  /** A deleted key counts until its table is dropped. */
  get size(): number {
    return this.#older.length * this.#perTable + this.#newestSize;
  }

  has({ first, second, third }: Key): boolean {
    if (this.#newest[seek(this.#newest, first, second, third) + 2] !== 0) return true;
    for (const table of this.#older) if (table[seek(table, first, second, third) + 2] !== 0) return true;
    return false;
  }

  add({ first, second, third }: Key): void {
    if (this.#newestSize >= this.#perTable) this.#rotate();
    if (WORDS * (this.#newestSize + 1) > LOAD_MAX * this.#newest.length) this.#grow();
    if (insert(this.#newest, first, second, third)) this.#newestSize += 1;
  }

  delete({ first, second, third }: Key): void {
    for (const table of [this.#newest, ...this.#older]) {
      const at = seek(table, first, second, third);
      if (table[at + 2] !== 0) table[at + 2] = DELETED;
    }
  }

  clear(): void {
    this.#newest = new Int32Array(WORDS * FIRST_SLOTS);
    this.#newestSize = 0;
    this.#older = [];
  }

  #rotate(): void {
    this.#older.push(this.#newest);
    const dropped = this.#older.length > TABLES ? this.#older.shift() : undefined;
    // Fresh memory costs a page fault for every few hundred keys.
    this.#newest = dropped?.length === this.#newest.length ? dropped.fill(0) : new Int32Array(this.#newest.length);
    this.#newestSize = 0;
  }

  #grow(): void {
    const before = this.#newest;
    this.#newest = new Int32Array(2 * before.length);
    for (let at = 0; at < before.length; at += WORDS) {
      const third = before[at + 2] ?? 0;
      if (third % 2 !== 0) insert(this.#newest, before[at] ?? 0, before[at + 1] ?? 0, third);
    }
  }
}

/** Where the key is, or else the empty slot where it belongs. */
function seek(table: Int32Array, first: number, second: number, third: number): number {
  const mask = table.length / WORDS - 1;
  for (let slot = first & mask; ; slot = (slot + 1) & mask) {
    const at = WORDS * slot;
    if (table[at + 2] === 0 || (table[at] === first && table[at + 1] === second && table[at + 2] === third)) return at;
  }
}

/** Returns whether the key is new to the table. */
function insert(table: Int32Array, first: number, second: number, third: number): boolean {
  const at = seek(table, first, second, third);
  if (table[at + 2] !== 0) return false;
  table[at] = first;
  table[at + 1] = second;
  table[at + 2] = third;
  return true;
}
