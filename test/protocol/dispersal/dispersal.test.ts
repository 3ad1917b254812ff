import fc from "fast-check";
import { describe, expect, it } from "vitest";

import { hashFromBytes } from "../../../src/base/crypto/hash.ts";
import * as Merkle from "../../../src/base/crypto/merkle.ts";
import {
  addShard,
  createCollection,
  disperse,
  payloadOf,
  rebuild,
  shardAt,
  shardLength,
  shardsFor,
  type Collection,
  type Dispersal,
} from "../../../src/protocol/dispersal/dispersal.ts";
import { encodeParity } from "../../../src/protocol/dispersal/reedSolomon.ts";
import { shardLayout, shardsOfSeat, SHARDS_MAX } from "../../../src/protocol/dispersal/shardLayout.ts";
import { campaignSize } from "../../support/campaignSize.ts";

const weightsArbitrary = fc.array(fc.bigInt({ min: 1n, max: 65_535n }), { minLength: 1, maxLength: 100 });

const sum = (weights: readonly bigint[]): bigint => weights.reduce((total, weight) => total + weight, 0n);

/** The shortest prefix of `order` that forms a quorum. */
function quorumOf(weights: readonly bigint[], order: readonly number[]): number[] {
  let weight = 0n;
  const end = order.findIndex((seat) => 3n * (weight += weights[seat] ?? 0n) > 2n * sum(weights));
  return order.slice(0, end + 1);
}

function collect(dispersal: Dispersal, shards: readonly number[]): Collection {
  const collection = createCollection(dispersal.commitment, dispersal.layout);
  for (const index of shards) addShard(collection, dispersal.payloadLengthBytes, shardAt(dispersal, index));
  return collection;
}

describe("shardLayout", () => {
  it("DA-1: four equal validators get one shard each, and any three can rebuild", () => {
    expect(shardLayout([7n, 7n, 7n, 7n], 4)).toEqual({ needed: 3, total: 4, first: [0, 1, 2, 3, 4] });
  });

  it("DA-1: every quorum holds enough shards, none is held twice, and GF(2^8) suffices", () => {
    let quorums = 0;
    fc.assert(
      fc.property(weightsArbitrary, fc.nat(255), fc.infiniteStream(fc.nat(1_000)), (weights, extra, chance) => {
        const target = Math.min(weights.length + extra, 256 - weights.length);
        const layout = shardLayout(weights, target);
        expect(layout.total).toBeLessThanOrEqual(SHARDS_MAX);
        const seats = weights.map((_, seat) => ({ seat, place: chance.next().value as number }));
        const quorum = quorumOf(
          weights,
          seats.sort((a, b) => a.place - b.place).map(({ seat }) => seat),
        );
        const held = quorum.flatMap((seat) => shardsOfSeat(layout, seat));
        expect(new Set(held).size).toBe(held.length);
        expect(held.length).toBeGreaterThanOrEqual(layout.needed);
        quorums += 1;
      }),
    );
    expect(quorums).toBeGreaterThan(0);
  });

  it("DA-1: the quorum with the fewest shards holds enough, in every committee of up to six", () => {
    const small = fc.array(fc.bigInt({ min: 1n, max: 65_535n }), { minLength: 1, maxLength: 6 });
    fc.assert(
      fc.property(small, fc.nat(255), (weights, extra) => {
        const layout = shardLayout(weights, Math.min(weights.length + extra, 256 - weights.length));
        const all = sum(weights);
        const held: number[] = [];
        for (let set = 1; set < 1 << weights.length; set++) {
          const seats = weights.flatMap((_, seat) => (((set >> seat) & 1) === 1 ? [seat] : []));
          if (3n * sum(seats.map((seat) => weights[seat] ?? 0n)) <= 2n * all) continue;
          held.push(seats.reduce((shards, seat) => shards + shardsOfSeat(layout, seat).length, 0));
        }
        expect(Math.min(...held)).toBe(layout.needed);
      }),
    );
  });

  it("DA-1: the overhead is at most 50% with equal weights, and higher with unequal ones", () => {
    for (let members = 1; members <= 100; members++) {
      const { total, needed } = shardLayout(new Array<bigint>(members).fill(65_535n), members);
      expect(total / needed).toBeLessThanOrEqual(1.5);
    }
    expect(shardLayout([51_491n, 56_172n, 60_853n, 65_535n], 4)).toMatchObject({ needed: 3, total: 4 });
    const rising = Array.from({ length: 20 }, (_, seat) => BigInt(seat + 1));
    expect(shardLayout(rising, 20)).toMatchObject({ needed: 16, total: 28 });
  });

  it("DA-1: a member that is a quorum by itself relays only enough shards to rebuild the payload", () => {
    const layout = shardLayout([65_535n, 1n, 1n, 1n], 4);
    expect(shardsOfSeat(layout, 0)).toHaveLength(layout.needed);
  });

  it("DA-1: the largest committee allows T = 156, and no more", () => {
    const weights = new Array<bigint>(100).fill(1n);
    expect(shardLayout(weights, 156).total).toBeLessThanOrEqual(SHARDS_MAX);
    expect(() => shardLayout(weights, 157)).toThrow(/T = 157/);
  });
});

describe("disperse", () => {
  it("DA-2: the commitment is keccak256(0x02, length, root over all shards)", () => {
    const layout = shardLayout([1n, 1n, 1n, 1n], 4);
    const dispersal = disperse(Uint8Array.of(1, 2, 3, 4, 5), layout);
    const shards = [0, 1, 2, 3].map((index) => shardAt(dispersal, index).bytes);
    expect(dispersal.commitment).toBe(hashFromBytes(Merkle.sizedRoot(5n, Merkle.root(shards))));
    expect(shards.slice(0, 3)).toEqual([Uint8Array.of(1, 2), Uint8Array.of(3, 4), Uint8Array.of(5, 0)]);
  });

  it("DA-2: an empty payload and a single zero byte have one-byte shards and different commitments", () => {
    const layout = shardLayout([1n, 1n, 1n, 1n], 4);
    expect(shardLength(0, 2)).toBe(1);
    expect(disperse(new Uint8Array(0), layout).commitment).not.toBe(disperse(new Uint8Array(1), layout).commitment);
    expect(disperse(new Uint8Array(2), layout).commitment).not.toBe(disperse(new Uint8Array(1), layout).commitment);
  });

  it("DA-4: any k shards rebuild the payload; k - 1 leave it pending", () => {
    const size = fc.integer({ min: 0, max: 3_000 });
    fc.assert(
      fc.property(weightsArbitrary, size, fc.infiniteStream(fc.nat(1_000)), (weights, length, chance) => {
        const layout = shardLayout(weights, weights.length);
        const payload = Uint8Array.from({ length }, () => (chance.next().value as number) & 255);
        const dispersal = disperse(payload, layout);
        const order = Array.from({ length: layout.total }, (_, index) => index);
        order.sort(() => ((chance.next().value as number) % 2 === 0 ? -1 : 1));
        const short = rebuild(collect(dispersal, order.slice(0, layout.needed - 1)));
        expect(short).toEqual({ outcome: "pending", held: layout.needed - 1, needed: layout.needed });
        const rebuilt = rebuild(collect(dispersal, order.slice(0, layout.needed)));
        expect(rebuilt.outcome).toBe("payload");
        if (rebuilt.outcome === "payload") expect(payloadOf(rebuilt.dispersal)).toEqual(payload);
      }),
      { numRuns: 60 },
    );
  });

  it("DA-4: keeps working over many calls, and with the largest committee", () => {
    const layout = shardLayout(new Array<bigint>(100).fill(65_535n), 100);
    const last = Array.from({ length: layout.needed }, (_, i) => layout.total - 1 - i);
    for (let round = 0; round < campaignSize({ short: 40, full: 200 }); round++) {
      const payload = new Uint8Array(500 + round).fill(round);
      const rebuilt = rebuild(collect(disperse(payload, layout), last));
      expect(rebuilt.outcome === "payload" && payloadOf(rebuilt.dispersal)).toEqual(payload);
    }
  });
});

describe("addShard", () => {
  const layout = shardLayout([3n, 2n, 2n, 2n], 4);
  const payload = new Uint8Array(100).map((_, i) => i);
  const dispersal = disperse(payload, layout);

  it("DA-3: accepts every shard of the block", () => {
    for (let index = 0; index < layout.total; index++) {
      expect(addShard(createCollection(dispersal.commitment, layout), 100, shardAt(dispersal, index))).toBeUndefined();
    }
    expect(shardsFor(dispersal, 0).shards.map(({ index }) => index)).toEqual(shardsOfSeat(layout, 0));
  });

  it.each([
    ["another byte", { bytes: new Uint8Array(25) }, 100, "shard-proof"],
    ["another number", { index: 1 }, 100, "shard-proof"],
    ["an out-of-range index", { index: layout.total }, 100, "shard-number"],
    ["a longer shard", { bytes: new Uint8Array(26) }, 100, "shard-length"],
    ["a different payload length with the same shard length", {}, 99, "shard-proof"],
    ["a shorter proof", { proof: [] }, 100, "shard-proof"],
  ])("DA-3: refuses %s", (_, change, length, code) => {
    const shard = { ...shardAt(dispersal, 0), ...change };
    expect(addShard(createCollection(dispersal.commitment, layout), length, shard)).toMatchObject({ code });
  });
});

describe("rebuild", () => {
  function treeOver(shards: Uint8Array, length: number): Merkle.Tree {
    const starts = Array.from({ length: shards.length / length }, (_, i) => i * length);
    return Merkle.tree(starts.map((start) => Merkle.leafHash(shards.subarray(start, start + length))));
  }

  /** Simulates a leader that commits to shards that do not form a codeword. */
  function badlyCoded(spoil: (shards: Uint8Array, length: number) => void): Dispersal {
    const layout = shardLayout([1n, 1n, 1n, 1n, 1n, 1n, 1n], 7);
    const good = disperse(new Uint8Array(90).fill(9), layout);
    const shards = good.shards.slice();
    const length = shardLength(90, layout.needed);
    spoil(shards, length);
    const tree = treeOver(shards, length);
    return { ...good, shards, tree, commitment: hashFromBytes(Merkle.sizedRoot(90n, Merkle.rootOf(tree))) };
  }

  it("DA-4: every set of k shards detects a badly encoded block", () => {
    const bad = badlyCoded((shards, length) => {
      shards[5 * length] = (shards[5 * length] ?? 0) ^ 1;
    });
    const { needed, total } = bad.layout;
    for (let from = 0; from + needed <= total; from++) {
      const chosen = Array.from({ length: needed }, (_, i) => from + i);
      expect(rebuild(collect(bad, chosen)).outcome, `shards from ${String(from)}`).toBe("bad-encoding");
    }
  });

  it("DA-4: padding that differs between a data shard and the parity gives every set of k shards the same verdict", () => {
    const layout = shardLayout([1n, 1n, 1n, 1n], 4);
    const padded = disperse(Uint8Array.of(1, 2, 3, 4, 5, 77), layout);
    const plain = disperse(Uint8Array.of(1, 2, 3, 4, 5), layout);
    const shards = padded.shards.slice();
    shards.set(plain.shards.subarray(0, 6));
    const tree = treeOver(shards, 2);
    const mixed = { ...plain, shards, tree, commitment: hashFromBytes(Merkle.sizedRoot(5n, Merkle.rootOf(tree))) };
    for (let missing = 0; missing < layout.total; missing++) {
      const held = [0, 1, 2, 3].filter((index) => index !== missing);
      expect(rebuild(collect(mixed, held)).outcome).toBe("bad-encoding");
    }
  });

  it("DA-4: non-zero padding is a bad encoding, even in a valid codeword", () => {
    const layout = shardLayout([1n, 1n, 1n, 1n], 4);
    const length = shardLength(5, layout.needed);
    const shards = new Uint8Array(length * layout.total);
    shards.set([1, 2, 3, 4, 5, 77]);
    encodeParity(shards, layout.needed, layout.total);
    const tree = treeOver(shards, length);
    const commitment = hashFromBytes(Merkle.sizedRoot(5n, Merkle.rootOf(tree)));
    const padded = { layout, commitment, payloadLengthBytes: 5, shards, tree };
    expect(rebuild(collect(padded, [0, 1, 3])).outcome).toBe("bad-encoding");
  });
});
