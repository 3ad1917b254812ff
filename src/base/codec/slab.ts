/**
 * An array with a buffer of its own costs a `malloc`, and the collector has to track it. Short arrays share slabs to
 * avoid that. Never give one to users or put a secret into one, because its `buffer` shows its neighbours.
 */

/** The most memory that one short array can keep alive. */
export const SLAB_BYTES = 2_048;
export const SHARED_BYTES_MAX = SLAB_BYTES / 4;

let slab = new ArrayBuffer(SLAB_BYTES);
let used = 0;

/** A slab is never reused, so the copy stays valid. */
export function slabCopy(bytes: Uint8Array): Uint8Array {
  const { length } = bytes;
  if (length > SHARED_BYTES_MAX) return new Uint8Array(bytes);
  if (used + length > SLAB_BYTES) {
    slab = new ArrayBuffer(SLAB_BYTES);
    used = 0;
  }
  const copy = new Uint8Array(slab, used, length);
  copy.set(bytes);
  used += length;
  return copy;
}

/** Copies a view if it would keep more than a slab alive. */
export function unpinned(bytes: Uint8Array): Uint8Array {
  return bytes.buffer.byteLength > Math.max(SLAB_BYTES, bytes.length) ? slabCopy(bytes) : bytes;
}
