import { AssertionError } from "../runtime/assert.ts";

const U64_MAX = (1n << 64n) - 1n;
const INITIAL_CAPACITY = 256;

/** `assert` would build this message for every value that is written. */
function outOfRange(value: number | bigint, type: string): AssertionError {
  return new AssertionError(`${String(value)} must fit in ${type}`);
}

/**
 * Writes the canonical encoding, with big-endian integers and length prefixes. An out-of-range value is a bug in the
 * caller.
 */
export class Writer {
  #bytes: Uint8Array;
  #view: DataView;
  #length = 0;

  /** `capacity` is the expected length. A good estimate avoids reallocations for long messages. */
  constructor(capacity = INITIAL_CAPACITY) {
    this.#bytes = new Uint8Array(capacity);
    this.#view = new DataView(this.#bytes.buffer);
  }

  u8(value: number): this {
    if (!(Number.isInteger(value) && value >= 0 && value <= 0xff)) throw outOfRange(value, "uint8");
    const at = this.#reserve(1);
    this.#view.setUint8(at, value);
    return this;
  }

  u16(value: number): this {
    if (!(Number.isInteger(value) && value >= 0 && value <= 0xffff)) throw outOfRange(value, "uint16");
    const at = this.#reserve(2);
    this.#view.setUint16(at, value);
    return this;
  }

  u32(value: number): this {
    if (!(Number.isInteger(value) && value >= 0 && value <= 0xffffffff)) throw outOfRange(value, "uint32");
    const at = this.#reserve(4);
    this.#view.setUint32(at, value);
    return this;
  }

  u64(value: bigint): this {
    if (!(value >= 0n && value <= U64_MAX)) throw outOfRange(value, "uint64");
    const at = this.#reserve(8);
    this.#view.setBigUint64(at, value);
    return this;
  }

  bool(value: boolean): this {
    return this.u8(value ? 1 : 0);
  }

  /** Writes fixed-length bytes, without a length prefix. */
  fixed(bytes: Uint8Array, length: number): this {
    if (bytes.length !== length)
      throw new AssertionError(`expected ${String(length)} bytes, got ${String(bytes.length)}`);
    const at = this.#reserve(length);
    this.#bytes.set(bytes, at);
    return this;
  }

  /** Writes bytes with a uint32 length prefix. */
  bytes(bytes: Uint8Array): this {
    this.u32(bytes.length);
    const at = this.#reserve(bytes.length);
    this.#bytes.set(bytes, at);
    return this;
  }

  /** Writes text, truncated to `maximum` bytes. */
  text(text: string, maximum: number): this {
    const bytes = new Uint8Array(maximum);
    return this.bytes(bytes.subarray(0, new TextEncoder().encodeInto(text, bytes).written));
  }

  /** Writes a list with a uint32 count prefix. */
  list<T>(items: readonly T[], write: (writer: Writer, item: T) => void): this {
    this.u32(items.length);
    for (const item of items) write(this, item);
    return this;
  }

  /** Writes a presence flag, and then the value if there is one. */
  optional<T>(value: T | undefined, write: (writer: Writer, value: T) => void): this {
    this.bool(value !== undefined);
    if (value !== undefined) write(this, value);
    return this;
  }

  /** Writes the index of `value` in `options` as one byte. */
  oneOf<T>(options: readonly T[], value: T): this {
    return this.u8(options.indexOf(value));
  }

  /** Returns the bytes. The writer must not be used afterwards. */
  finish(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  #reserve(length: number): number {
    const at = this.#length;
    this.#length += length;
    if (this.#length > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(this.#length, this.#bytes.length * 2));
      grown.set(this.#bytes);
      this.#bytes = grown;
      this.#view = new DataView(grown.buffer);
    }
    return at;
  }
}
