import { createHash } from "node:crypto";

import { expect, it } from "vitest";

import { addShard, createCollection, disperse, rebuild, shardAt } from "../../../src/protocol/dispersal/dispersal.ts";

/** Commit f0dc9973 computed these, with another implementation of the erasure code. */
const RELEASED = [
  { needed: 1, total: 2, length: 5, commitment: "0xa72374db8709f6378cc5b509f15741172de70b586c1e09a1f0fc8a4ba2963356" },
  { needed: 3, total: 4, length: 0, commitment: "0xf7f854a66848132d3b8e284992d61a62c5921f7e4e9b08565c9ec079ad69dbc0" },
  {
    needed: 3,
    total: 4,
    length: 200_001,
    commitment: "0x819435064f7e034d75930853806ade244aa10fbdb50c18c08150594fb704c2c6",
  },
  {
    needed: 14,
    total: 20,
    length: 7_001,
    commitment: "0xa5be53abf3d899720680c53780935742c82f932db55f30ed83c1d329b112d872",
  },
  {
    needed: 67,
    total: 100,
    length: 5_000,
    commitment: "0x37d8e5582b9c8cd606c82022110e533e1dab77ade1d749d7ffcd17ac21a63ebe",
  },
  {
    needed: 170,
    total: 255,
    length: 1_000,
    commitment: "0x642238b52e426ae945f40ca5b7b40cb1eb87177b3734494d6264eb130e8396e0",
  },
];

/** Declares tests that run once with the kernels and once without. */
export function itCodesAsReleased(): void {
  it.each(RELEASED)("DA-2: $needed of $total shards of $length bytes are those of the release", (released) => {
    const { needed, total, length, commitment } = released;
    const layout = { needed, total, first: [] };
    const payload = new Uint8Array(createHash("shake128", { outputLength: length }).update("payload").digest());
    const dispersal = disperse(payload, layout);
    expect(dispersal.commitment).toBe(commitment);
    const collection = createCollection(dispersal.commitment, layout);
    for (let index = total - needed; index < total; index++) addShard(collection, length, shardAt(dispersal, index));
    expect(rebuild(collection).outcome).toBe("payload");
  });
}
