import { createHash } from "node:crypto";

import { NamespaceId } from "../../../protocol/scalars.ts";

/**
 * An entry says where one transaction is. Its fields are big-endian, so entries sort by their bytes:
 *
 *     id (16 bytes)   namespace (8)   height (5)   index (3)
 *
 * The id is the start of the transaction's hash. An attacker who finds a collision harms only themselves. The hash comes
 * before the namespace, so that a transaction can also be found by its hash alone.
 */

export const ID_BYTES = 16;
/** The id and the namespace. */
export const KEY_BYTES = 24;
export const ENTRY_BYTES = 32;
export const SECRET_BYTES = 32;

/** How much of an entry a lookup compares. */
export type Compared = typeof ID_BYTES | typeof KEY_BYTES;

export interface Located {
  readonly namespace: NamespaceId;
  readonly height: number;
  readonly index: number;
}

/** The heights from `first` to `last`, both included. */
export interface Heights {
  readonly first: number;
  readonly last: number;
}

/**
 * GATE-5: users choose their hashes, and could fill one bucket by trying many. So the first word of an id, its *slot*,
 * is masked with a tabulation hash of the other three, whose tables come from a secret. Different ids stay different.
 */
export class SlotHash {
  readonly #tables: DataView;

  constructor(secret: Uint8Array) {
    const outputLength = KEY_BYTES * 256 * 4;
    this.#tables = viewOf(createHash("shake256", { outputLength }).update(secret).digest());
  }

  /** Writes the key of the hash that starts at `from`. */
  writeKey(entries: DataView, at: number, namespace: NamespaceId, hashes: DataView, from: number): void {
    for (let i = 4; i < ID_BYTES; i += 4) entries.setInt32(at + i, hashes.getInt32(from + i));
    entries.setInt32(at, hashes.getInt32(from) ^ this.#tabulate(entries, at, 4, ID_BYTES));
    entries.setBigUint64(at + ID_BYTES, namespace);
  }

  /** A second slot, which also depends on the namespace. */
  slotInNamespace(entries: DataView, at: number): number {
    return (slotAt(entries, at) ^ this.#tabulate(entries, at, ID_BYTES, KEY_BYTES)) >>> 0;
  }

  #tabulate(entries: DataView, at: number, from: number, to: number): number {
    let hash = 0;
    for (let i = from; i < to; i++) hash ^= this.#tables.getInt32(4 * (256 * i + entries.getUint8(at + i)));
    return hash;
  }
}

export function writePlace(entries: DataView, at: number, height: number, index: number): void {
  entries.setUint32(at + KEY_BYTES, Math.floor(height / 256));
  entries.setInt32(at + KEY_BYTES + 4, (height << 24) | index);
}

export function slotAt(entries: DataView, at: number): number {
  return entries.getUint32(at);
}

export function heightAt(entries: DataView, at: number): number {
  return 256 * entries.getUint32(at + KEY_BYTES) + entries.getUint8(at + KEY_BYTES + 4);
}

export function locatedAt(entries: DataView, at: number): Located {
  return {
    namespace: NamespaceId(entries.getBigUint64(at + ID_BYTES)),
    height: heightAt(entries, at),
    index: entries.getInt32(at + KEY_BYTES + 4) & 0xffffff,
  };
}

/** If a transaction occurs twice, the first occurrence wins. */
export function earlier(a: Located | undefined, b: Located | undefined): Located | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  return (b.height - a.height || b.index - a.index) < 0 ? b : a;
}

/** Compares the first `bytes` of two entries. */
export function compare(a: DataView, aAt: number, b: DataView, bAt: number, bytes: number): number {
  for (let i = 0; i < bytes; i += 4) {
    const difference = a.getUint32(aAt + i) - b.getUint32(bAt + i);
    if (difference !== 0) return difference < 0 ? -1 : 1;
  }
  return 0;
}

export function copyEntry(to: DataView, at: number, entries: DataView, from: number): void {
  for (let i = 0; i < ENTRY_BYTES; i += 4) to.setInt32(at + i, entries.getInt32(from + i, true), true);
}

export function allocate(bytes: number): DataView {
  return new DataView(new ArrayBuffer(bytes));
}

export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}

export function bytesOf(view: DataView, length: number): Uint8Array {
  return new Uint8Array(view.buffer, view.byteOffset, length);
}
