import { assert } from "../../base/runtime/assert.ts";
import { systemRandom } from "../../base/runtime/random.ts";

/** The limit is spread over this many tables. One more is being filled, and the oldest is dropped as a whole. */
const TABLES = 4;
/** A fingerprint has 96 bits. */
const WORDS = 3;
/** A namespace of 20 digits, a slash and a hash. */
const KEY_LENGTH_MAX = 20 + 1 + 66;
const FIRST_SLOTS = 64;
/** A table doubles before more than this share of its slots is used. */
const LOAD_MAX = 0.625;

/**
 * MEM-2: remembers the keys of the newest final transactions: at least `count`, and at most a quarter more. They are fingerprints in flat
 * hash tables, so the garbage collector never sees them. The fingerprint is a multilinear hash with secret factors, so nobody can aim
 * at a slot, or at somebody else's fingerprint.
 */
export class FinalKeys {
  readonly #perTable: number;
  readonly #factors = new Int32Array(Uint8Array.from(systemRandom.bytes(4 * WORDS * KEY_LENGTH_MAX)).buffer);
  #newest = new Int32Array(WORDS * FIRST_SLOTS);
  #newestSize = 0;
  /** Full tables, oldest first. */
  #older: Int32Array[] = [];
  /** The fingerprint that `#seek` looks for. Its last word is odd, because zero marks an empty slot. */
  readonly #print = new Int32Array(WORDS);

  constructor(count: number) {
    this.#perTable = Math.max(1, Math.ceil(count / TABLES));
  }

  get size(): number {
    return this.#older.length * this.#perTable + this.#newestSize;
  }

  has(key: string): boolean {
    this.#read(key);
    if (this.#holds(this.#newest)) return true;
    for (const table of this.#older) if (this.#holds(table)) return true;
    return false;
  }

  add(key: string): void {
    if (this.#newestSize >= this.#perTable) this.#rotate();
    if (WORDS * (this.#newestSize + 1) > LOAD_MAX * this.#newest.length) this.#grow();
    this.#read(key);
    if (this.#insert(this.#newest)) this.#newestSize += 1;
  }

  clear(): void {
    this.#newest = new Int32Array(WORDS * FIRST_SLOTS);
    this.#newestSize = 0;
    this.#older = [];
  }

  #rotate(): void {
    this.#older.push(this.#newest);
    if (this.#older.length > TABLES) this.#older.shift();
    this.#newest = new Int32Array(this.#newest.length);
    this.#newestSize = 0;
  }

  #grow(): void {
    const before = this.#newest;
    this.#newest = new Int32Array(2 * before.length);
    for (let at = 0; at < before.length; at += WORDS) {
      if (before[at + 2] === 0) continue;
      for (let word = 0; word < WORDS; word++) this.#print[word] = before[at + word] ?? 0;
      this.#insert(this.#newest);
    }
  }

  #read(key: string): void {
    assert(key.length <= KEY_LENGTH_MAX, "a key must come from `Transaction.keyOf`");
    const factors = this.#factors;
    let first = 0;
    let second = 0;
    let third = 0;
    for (let at = 0; at < key.length; at++) {
      const code = key.charCodeAt(at);
      first = (first + Math.imul(code, factors[WORDS * at] ?? 0)) | 0;
      second = (second + Math.imul(code, factors[WORDS * at + 1] ?? 0)) | 0;
      third = (third + Math.imul(code, factors[WORDS * at + 2] ?? 0)) | 0;
    }
    // The slot comes from the low bits, which are the weakest of a sum of products.
    const mixed = Math.imul(first ^ (first >>> 16), 0x9e3779b1);
    this.#print[0] = mixed ^ (mixed >>> 15);
    this.#print[1] = second;
    this.#print[2] = third | 1;
  }

  /** Where the fingerprint is, or else the empty slot where it belongs. */
  #seek(table: Int32Array): number {
    const print = this.#print;
    const mask = table.length / WORDS - 1;
    for (let slot = (print[0] ?? 0) & mask; ; slot = (slot + 1) & mask) {
      const at = WORDS * slot;
      if (table[at + 2] === 0) return at;
      if (table[at] === print[0] && table[at + 1] === print[1] && table[at + 2] === print[2]) return at;
    }
  }

  #holds(table: Int32Array): boolean {
    return table[this.#seek(table) + 2] !== 0;
  }

  /** Returns whether the fingerprint is new to the table. */
  #insert(table: Int32Array): boolean {
    const at = this.#seek(table);
    if (table[at + 2] !== 0) return false;
    for (let word = 0; word < WORDS; word++) table[at + word] = this.#print[word] ?? 0;
    return true;
  }
}
