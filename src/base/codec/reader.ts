import { equalBytes } from "./hex.ts";

/** Why decoding failed. `at` is the byte offset. */
export type DecodeFault =
  | { readonly code: "truncated"; readonly needed: number; readonly left: number; readonly at: number }
  | { readonly code: "trailing"; readonly left: number; readonly at: number }
  | { readonly code: "too-long"; readonly given: number; readonly maximum: number; readonly at: number }
  | { readonly code: "not-canonical"; readonly reason: string; readonly at: number }
  | { readonly code: "unknown-tag"; readonly given: number; readonly at: number };

/** Bytes that are not a canonical encoding. */
export class DecodeError extends Error {
  override readonly name = "DecodeError";
  readonly fault: DecodeFault;

  constructor(fault: DecodeFault) {
    super(`${fault.code} at byte ${String(fault.at)}: ${JSON.stringify(fault)}`);
    this.fault = fault;
  }
}

/** Reads what `Writer` wrote. The bytes are untrusted, so every length is checked against a maximum before it is used. */
export class Reader {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  #at = 0;

  constructor(bytes: Uint8Array) {
    // The `slice` of a Buffer does not copy, so a small value would keep the whole message in memory.
    this.#bytes = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  get left(): number {
    return this.#bytes.length - this.#at;
  }

  u8(): number {
    return this.#view.getUint8(this.#take(1));
  }

  u16(): number {
    return this.#view.getUint16(this.#take(2));
  }

  u32(): number {
    return this.#view.getUint32(this.#take(4));
  }

  u64(): bigint {
    return this.#view.getBigUint64(this.#take(8));
  }

  bool(): boolean {
    const at = this.#at;
    const value = this.u8();
    if (value > 1) throw new DecodeError({ code: "not-canonical", reason: "a boolean must be 0 or 1", at });
    return value === 1;
  }

  /** Copies `length` bytes, so that the message can be freed. */
  fixed(length: number): Uint8Array {
    const at = this.#take(length);
    return this.#bytes.slice(at, at + length);
  }

  /** Like `bytes`, but without a copy: the result keeps the whole message in memory. */
  view(maximum: number): Uint8Array {
    const length = this.#count(maximum);
    const at = this.#take(length);
    return this.#bytes.subarray(at, at + length);
  }

  /** Reads at most `maximum` bytes, prefixed with a uint32 length. */
  bytes(maximum: number): Uint8Array {
    return this.fixed(this.#count(maximum));
  }

  /**
   * Reads text of at most `maximum` bytes. Rejects invalid UTF-8 and a byte order mark, which TextDecoder would
   * silently replace or drop.
   */
  text(maximum: number): string {
    const bytes = this.bytes(maximum);
    const text = new TextDecoder().decode(bytes);
    return equalBytes(new TextEncoder().encode(text), bytes)
      ? text
      : this.refuse("text must be UTF-8 without a byte order mark");
  }

  /** Reads a list of at most `maximum` items, prefixed with a uint32 count. */
  list<T>(maximum: number, read: (reader: Reader) => T): T[] {
    const count = this.#count(maximum);
    const items: T[] = [];
    for (let i = 0; i < count; i++) items.push(read(this));
    return items;
  }

  /** Reads a presence flag, and then the value if the flag is set. */
  optional<T>(read: (reader: Reader) => T): T | undefined {
    return this.bool() ? read(this) : undefined;
  }

  /** Reads a one-byte index into `options`. */
  oneOf<T>(options: readonly T[]): T {
    const at = this.#at;
    const given = this.u8();
    const option = options[given];
    if (option === undefined) throw new DecodeError({ code: "unknown-tag", given, at });
    return option;
  }

  /** Throws for a value that decodes, but is not the canonical form. */
  refuse(reason: string): never {
    throw new DecodeError({ code: "not-canonical", reason, at: this.#at });
  }

  /** Throws if any bytes are left. */
  end(): void {
    if (this.left !== 0) throw new DecodeError({ code: "trailing", left: this.left, at: this.#at });
  }

  #count(maximum: number): number {
    const at = this.#at;
    const given = this.u32();
    if (given > maximum) throw new DecodeError({ code: "too-long", given, maximum, at });
    return given;
  }

  #take(length: number): number {
    if (length > this.left) throw new DecodeError({ code: "truncated", needed: length, left: this.left, at: this.#at });
    const at = this.#at;
    this.#at += length;
    return at;
  }
}

/** Decodes all of `bytes` with `read`. Throws `DecodeError` on anything but the one canonical encoding. */
export function decodeAll<T>(bytes: Uint8Array, read: (reader: Reader) => T): T {
  const reader = new Reader(bytes);
  const value = read(reader);
  reader.end();
  return value;
}
