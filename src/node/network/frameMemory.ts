/** How many unused buffers the whole process keeps. */
export const SPARE_BUFFERS_MAX = 64;

/** Memory that still has its old contents. The caller must overwrite all of it. */
export function uncleared(length: number): Uint8Array {
  return new Uint8Array(Buffer.allocUnsafeSlow(length).buffer);
}

/** Buffers of one size that are used again. Every byte of a large message passes through one, and would otherwise become garbage. */
export class SpareBuffers {
  readonly #bufferBytes: number;
  readonly #spare: ArrayBufferLike[] = [];
  readonly #lent = new WeakSet<ArrayBufferLike>();

  constructor(bufferBytes: number) {
    this.#bufferBytes = bufferBytes;
  }

  /** Like `uncleared`. A buffer that is never given back is collected as usual. */
  take(length: number): Uint8Array {
    const buffer = this.#spare.pop() ?? uncleared(this.#bufferBytes).buffer;
    this.#lent.add(buffer);
    return new Uint8Array(buffer, 0, length);
  }

  /** Nothing may read the buffer of `view` afterwards. Buffers from elsewhere are ignored. */
  giveBack({ buffer }: Uint8Array): void {
    if (this.#lent.delete(buffer) && this.#spare.length < SPARE_BUFFERS_MAX) this.#spare.push(buffer);
  }
}
