import { expect, it } from "vitest";

import { SHARED_BYTES_MAX, SLAB_BYTES, slabCopy, unpinned } from "../../../src/base/codec/slab.ts";

it("makes copies that neither their originals nor their neighbours change", () => {
  const originals = Array.from({ length: SHARED_BYTES_MAX + 2 }, (_, length) => new Uint8Array(length).fill(length));
  const copies = originals.map(slabCopy);
  for (const original of originals) original.fill(7);
  expect(copies.filter((copy, at) => copy.length !== at || copy.some((byte) => byte !== at % 256))).toEqual([]);
});

it("MEM-3: lets a copy keep at most a slab alive", () => {
  const message = new Uint8Array(SLAB_BYTES + 1);
  expect(unpinned(message.subarray(0, SHARED_BYTES_MAX)).buffer.byteLength).toBe(SLAB_BYTES);
  expect(unpinned(message.subarray(0, SHARED_BYTES_MAX + 1)).buffer.byteLength).toBe(SHARED_BYTES_MAX + 1);
});

it("does not copy twice", () => {
  for (const length of [1, SLAB_BYTES + 1]) {
    const copy = slabCopy(new Uint8Array(length));
    expect(unpinned(copy)).toBe(copy);
  }
});
