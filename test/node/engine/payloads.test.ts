import { describe, expect, it, vi } from "vitest";

import { keccakHash, type Hash } from "../../../src/base/crypto/hash.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { BLOCKS_MAX, EARLY_SHARDS_PER_SEAT_MAX, SHARDS_PAUSE_MS } from "../../../src/node/engine/payloads.ts";
import * as Committee from "../../../src/protocol/Committee.ts";
import { disperse, shardsFor, type Dispersal } from "../../../src/protocol/dispersal/dispersal.ts";
import * as Genesis from "../../../src/protocol/Genesis.ts";
import * as Header from "../../../src/protocol/Header.ts";
import * as NamespaceTable from "../../../src/protocol/NamespaceTable.ts";
import * as Payload from "../../../src/protocol/Payload.ts";
import { Height, NamespaceId, View } from "../../../src/protocol/scalars.ts";
import * as Transaction from "../../../src/protocol/Transaction.ts";
import { SimulatedDisk } from "../../base/storage/simulatedFileSystem.ts";
import { memoryPayloads } from "../../support/memoryPayloads.ts";
import { createMemoryStore } from "../../support/memoryStore.ts";
import { seededRandom } from "../../support/seededRandom.ts";
import { committee, config, epoch, membersFrom } from "./support/fourMembers.ts";
import { openPayloads } from "./support/openPayloads.ts";

const genesis = Genesis.header(config);
const OWN_SEAT = 1;
const own = membersFrom(OWN_SEAT);

const payload: Payload.Payload = Payload.fromTransactions([
  Transaction.plain(NamespaceId(9n), new TextEncoder().encode("hello")),
]);
const bytes = Payload.encode(payload);
const dispersal = disperse(bytes, own.layout);

function headerOf(of: Dispersal, namespaces: Hash): Header.Header {
  const common = { ...genesis, height: Height(1n), epoch, viewNumber: View(4n), proposer: 2 };
  return { ...common, payload: of.commitment, namespaces };
}

const header = headerOf(dispersal, NamespaceTable.root(Payload.table(Payload.contents(payload))));
const block = Header.hash(header);

const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

describe("PayloadKeeper in a large committee", () => {
  const seats = Array.from({ length: 7 }, () => Committee.member(committee, 0));
  const members = membersFrom(0, { ...committee, members: seats });
  const wide = disperse(bytes, members.layout);
  const wideHeader = headerOf(wide, header.namespaces);
  const wideBlock = Header.hash(wideHeader);
  const falseShards = (seat: number) => {
    const set = shardsFor(wide, seat);
    return { ...set, shards: set.shards.map((shard) => ({ ...shard, bytes: shard.bytes.map((byte) => byte ^ 1) })) };
  };

  it("DA-3: reports the sender of a false shard, and rebuilds the payload from the others", async () => {
    const { keeper, certified, liars } = await openPayloads({ members });
    keeper.certify(wideHeader, View(4n));
    keeper.takeShards(wideBlock, 1, falseShards(1));
    for (const seat of [2, 3, 4, 5]) keeper.takeShards(wideBlock, seat, shardsFor(wide, seat));
    await settle();
    expect([liars, certified]).toEqual([[1], []]);
    keeper.takeShards(wideBlock, 6, shardsFor(wide, 6));
    await settle();
    expect([liars, certified]).toEqual([[1], [[wideBlock, "valid"]]]);
  });

  it("DA-3: needs no proofs if the shards rebuild the committed payload", async () => {
    const { keeper, certified, liars, chain } = await openPayloads({ members });
    keeper.certify(wideHeader, View(4n));
    for (const seat of [1, 3, 4, 5, 6]) {
      const set = shardsFor(wide, seat);
      keeper.takeShards(wideBlock, seat, { ...set, shards: set.shards.map((shard) => ({ ...shard, proof: [] })) });
    }
    await settle();
    expect([liars, certified, await chain.payload(wideBlock)]).toEqual([[], [[wideBlock, "valid"]], bytes]);
    expect(keeper.shardsOf(wideBlock, 0)).toEqual(shardsFor(wide, 0));
  });

  it("DA-3: a first shard that claims another length does not spoil the verdict", async () => {
    const { keeper, certified, liars } = await openPayloads({ members });
    keeper.certify(wideHeader, View(4n));
    keeper.takeShards(wideBlock, 1, shardsFor(disperse(new Uint8Array(500), members.layout), 1));
    for (const seat of [2, 3, 4, 5, 6]) keeper.takeShards(wideBlock, seat, shardsFor(wide, seat));
    await settle();
    expect([liars, certified]).toEqual([[1], [[wideBlock, "valid"]]]);
  });

  it("DA-7: verifies its own shards at once, and false shards do not delay the request for the payload", async () => {
    const { keeper, clock, searches, liars } = await openPayloads({ members });
    keeper.certify(wideHeader, View(4n));
    await settle();
    expect(keeper.takeShards(wideBlock, 0, falseShards(0))).toMatchObject({ code: "shard-proof" });
    keeper.takeShards(wideBlock, 1, falseShards(1));
    clock.advance(SHARDS_PAUSE_MS);
    expect([liars, searches.length]).toEqual([[1], 1]);
  });

  it("DA-3: reports the sender of a false shard even if the whole payload arrives first", async () => {
    const { keeper, liars } = await openPayloads({ members });
    keeper.learn(wideHeader, View(4n));
    keeper.takeShards(wideBlock, 1, falseShards(1));
    keeper.takeShards(wideBlock, 2, shardsFor(wide, 2));
    expect([keeper.takeWhole(wideBlock, bytes, false), liars]).toEqual([true, [1]]);
  });
});

describe("PayloadKeeper", () => {
  it("DA-5: certifies a block as valid once k shards have arrived and the payload is stored", async () => {
    const { keeper, certified, chain, arrived } = await openPayloads();
    keeper.learn(header, View(4n));
    keeper.certify(header, View(4n));
    for (const seat of [0, 3]) expect(keeper.takeShards(block, seat, shardsFor(dispersal, seat))).toBeUndefined();
    await settle();
    expect(certified).toEqual([]);
    expect(arrived).toEqual([]);
    keeper.takeShards(block, OWN_SEAT, shardsFor(dispersal, OWN_SEAT));
    expect(arrived).toEqual([block]);
    await settle();
    expect(certified).toEqual([[block, "valid"]]);
    expect(await chain.payload(block)).toEqual(bytes);
    expect(keeper.opened(block)?.namespaces).toHaveLength(1);
  });

  it("after this node has voted, the last needed shard triggers the save, and `certify` gets the verdict", async () => {
    const { keeper, certified, chain } = await openPayloads();
    keeper.learn(header, View(4n));
    for (const seat of [0, OWN_SEAT]) keeper.takeShards(block, seat, shardsFor(dispersal, seat));
    keeper.prepare(block);
    await settle();
    expect(await chain.payload(block)).toBeUndefined();
    keeper.takeShards(block, 3, shardsFor(dispersal, 3));
    await settle();
    expect(await chain.payload(block)).toEqual(bytes);
    expect(certified).toEqual([]);
    keeper.certify(header, View(4n));
    expect(certified).toEqual([[block, "valid"]]);
  });

  it("a payload is saved only once, even by the leader", async () => {
    const { keeper, certified, chain } = await openPayloads();
    const save = vi.spyOn(chain, "savePayload");
    keeper.keepBuilt(header, View(4n), dispersal, {
      bytes,
      namespaces: [],
      keys: [],
      leased: [],
      listed: [],
      sealing: [],
    });
    keeper.prepare(block);
    keeper.certify(header, View(4n));
    expect(certified).toEqual([]);
    await settle();
    expect(certified).toEqual([[block, "valid"]]);
    expect(save).toHaveBeenCalledTimes(1);
  });

  it("DA-5: uses shards that arrived before their header", async () => {
    const { keeper, certified } = await openPayloads();
    for (const seat of [0, 2, 3]) keeper.takeShards(block, seat, shardsFor(dispersal, seat));
    keeper.certify(header, View(4n));
    await settle();
    expect(certified).toEqual([[block, "valid"]]);
  });

  it("DA-5: still certifies a block that was also proposed in an earlier view, after that view is final", async () => {
    const { keeper, certified } = await openPayloads();
    keeper.learn(header, View(2n));
    keeper.certify(header, View(4n));
    keeper.finalized(View(3n));
    for (const seat of [0, 2, 3]) keeper.takeShards(block, seat, shardsFor(dispersal, seat));
    await settle();
    expect(certified).toEqual([[block, "valid"]]);
  });

  it("DA-6: a forged payload does not affect the verdict once the real one is known", async () => {
    const { keeper, certified } = await openPayloads();
    keeper.learn(header, View(4n));
    expect(keeper.takeWhole(block, bytes, true)).toBe(true);
    keeper.certify(header, View(4n));
    keeper.takeWhole(block, new TextEncoder().encode("junk"), true);
    await settle();
    expect(certified).toEqual([[block, "valid"]]);
  });

  it("DA-6: a payload that does not match the header's table is invalid for every node", async () => {
    const { keeper, certified } = await openPayloads();
    const lie = headerOf(dispersal, keccakHash(Uint8Array.of(7)));
    keeper.certify(lie, View(4n));
    for (const seat of [0, 2, 3]) keeper.takeShards(Header.hash(lie), seat, shardsFor(dispersal, seat));
    await settle();
    expect(certified).toEqual([[Header.hash(lie), "invalid"]]);
    expect(keeper.opened(Header.hash(lie))).toBeUndefined();
  });

  it("DA-6: bytes that do not decode to a payload are invalid, whole or in shards", async () => {
    const { keeper, certified } = await openPayloads();
    const nonsense = disperse(Uint8Array.of(1, 2, 3), own.layout);
    const lie = headerOf(nonsense, header.namespaces);
    keeper.certify(lie, View(4n));
    expect(keeper.takeWhole(Header.hash(lie), Uint8Array.of(1, 2, 3), true)).toBe(true);
    await settle();
    expect(certified).toEqual([[Header.hash(lie), "invalid"]]);
  });

  it("DA-3: rejects a shard that does not belong to the block, without side effects", async () => {
    const { keeper, certified } = await openPayloads();
    keeper.certify(header, View(4n));
    const spoilt = shardsFor(dispersal, OWN_SEAT).shards.map((shard) => ({
      ...shard,
      bytes: shard.bytes.map((byte) => byte ^ 1),
    }));
    expect(keeper.takeShards(block, OWN_SEAT, { payloadLengthBytes: bytes.length, shards: spoilt })).toMatchObject({
      code: "shard-proof",
    });
    expect(keeper.takeWhole(block, Uint8Array.of(1), false)).toBe(false);
    await settle();
    expect(certified).toEqual([]);
  });

  it("DA-7: fetches the whole payload if there are too few shards", async () => {
    const { keeper, clock, searches, certified } = await openPayloads();
    keeper.certify(header, View(4n));
    await settle();
    clock.advance(SHARDS_PAUSE_MS - 1);
    expect(searches).toEqual([]);
    clock.advance(1);
    const { take, signal } = expectPresent(searches[0], "a search");
    expect(searches.map((search) => search.block)).toEqual([block]);
    expect(take(Uint8Array.of(1))).toBe(false);
    expect(take(bytes)).toBe(true);
    await settle();
    expect([signal.aborted, certified]).toEqual([true, [[block, "valid"]]]);
  });

  it("DA-7: stops fetching when enough shards arrive", async () => {
    const { keeper, clock, searches, certified } = await openPayloads();
    keeper.certify(header, View(4n));
    await settle();
    clock.advance(SHARDS_PAUSE_MS - 1);
    keeper.takeShards(block, 0, shardsFor(dispersal, 0));
    clock.advance(SHARDS_PAUSE_MS);
    expect(searches).toEqual([]);
    clock.advance(SHARDS_PAUSE_MS);
    expect(searches).toHaveLength(1);
    for (const seat of [2, 3]) keeper.takeShards(block, seat, shardsFor(dispersal, seat));
    await settle();
    expect([searches[0]?.signal.aborted, certified]).toEqual([true, [[block, "valid"]]]);
  });

  it("DA-11: reads a payload certified before a restart from disk instead of fetching it", async () => {
    const [store, disk] = [createMemoryStore(), new SimulatedDisk(seededRandom(1n))];
    const before = await openPayloads({ store, payloads: await memoryPayloads(disk) });
    before.keeper.learn(header, View(4n));
    before.keeper.takeWhole(block, bytes, false);
    before.keeper.certify(header, View(4n));
    await settle();
    expect(before.certified).toEqual([[block, "valid"]]);
    const { keeper, clock, searches, certified } = await openPayloads({ store, payloads: await memoryPayloads(disk) });
    keeper.certify(header, View(4n));
    await settle();
    clock.advance(SHARDS_PAUSE_MS);
    expect([searches, certified]).toEqual([[], [[block, "valid"]]]);
  });

  it("DA-7: derives an empty payload from its header instead of fetching it", async () => {
    const { keeper, certified } = await openPayloads();
    const empty = headerOf(disperse(new Uint8Array(0), own.layout), NamespaceTable.EMPTY_NAMESPACES);
    keeper.certify(empty, View(4n));
    await settle();
    expect(certified).toEqual([[Header.hash(empty), "valid"]]);
  });

  it("DA-8: a vote carries the voter's shards, unless the proposal contained the whole payload", async () => {
    const { keeper } = await openPayloads();
    keeper.learn(header, View(4n));
    expect(keeper.shardsOf(block, OWN_SEAT)).toBeUndefined();
    keeper.takeShards(block, OWN_SEAT, shardsFor(dispersal, OWN_SEAT));
    expect(keeper.shardsOf(block, OWN_SEAT)).toEqual(shardsFor(dispersal, OWN_SEAT));
    const other = await openPayloads();
    other.keeper.learn(header, View(4n));
    other.keeper.takeWhole(block, bytes, true);
    expect(other.keeper.holdsOwnShards(block)).toBe(true);
    expect(other.keeper.shardsOf(block, OWN_SEAT)).toBeUndefined();
  });

  it("DA-5: keeps trying until that view or a later one is final", async () => {
    const { keeper, clock, searches } = await openPayloads();
    keeper.certify(header, View(4n));
    await settle();
    clock.advance(SHARDS_PAUSE_MS);
    keeper.finalized(View(3n));
    expect(searches[0]?.signal.aborted).toBe(false);
    keeper.finalized(View(4n));
    expect([searches[0]?.signal.aborted, keeper.heldBlocks]).toEqual([true, 0]);
  });

  it("DA-9: rejects padded shard sets, because a shard keeps its whole message in memory", async () => {
    const { keeper } = await openPayloads();
    keeper.learn(header, View(4n));
    const set = shardsFor(dispersal, 0);
    const [shard] = set.shards;
    if (shard === undefined) throw new Error("a shard");
    const padded = { ...set, shards: [shard, { ...shard, bytes: new Uint8Array(bytes.length) }] };
    expect(keeper.takeShards(block, 0, padded)).toMatchObject({ code: "shard-length" });
    expect(keeper.takeShards(block, 0, { ...set, shards: [shard, shard] })).toMatchObject({ code: "shard-number" });
    expect(keeper.takeShards(block, 0, set)).toBeUndefined();
  });

  it("UPGRADE-9: refuses a payload above the limit of the epoch, whole or in shards", async () => {
    const { keeper } = await openPayloads();
    const outcomes = [0, 1].map((excess) => {
      const long = new Uint8Array(config.limits.payloadBytesMax + excess);
      const dispersed = disperse(long, own.layout);
      const proposed = { ...header, payload: dispersed.commitment };
      keeper.learn(proposed, View(4n));
      const fault = keeper.takeShards(Header.hash(proposed), 0, shardsFor(dispersed, 0));
      return [fault?.code, keeper.takeWhole(Header.hash(proposed), long, false)];
    });
    expect(outcomes).toEqual([
      [undefined, true],
      ["payload-too-large", false],
    ]);
  });

  it("DA-9: limits early shard sets per member, and each set to the member's share", async () => {
    const { keeper, certified } = await openPayloads();
    const set = shardsFor(dispersal, 0);
    const [shard] = set.shards;
    if (shard === undefined) throw new Error("a shard");
    const twice = { ...set, shards: [shard, { ...shard, index: 2 }] };
    expect(keeper.takeShards(block, 0, twice)).toMatchObject({ code: "shard-number", given: 2, total: 1 });
    const long = { ...set, shards: [{ ...shard, bytes: new Uint8Array(shard.bytes.length + 1) }] };
    expect(keeper.takeShards(block, 0, long)).toMatchObject({ code: "shard-length" });
    keeper.takeShards(block, 0, set);
    for (const seat of [2, 3]) keeper.takeShards(block, seat, shardsFor(dispersal, seat));
    const others = Array.from({ length: EARLY_SHARDS_PER_SEAT_MAX - 1 }, (_, i) => keccakHash(Uint8Array.of(i)));
    for (const other of others) keeper.takeShards(other, 0, set);
    keeper.certify(header, View(4n));
    await settle();
    expect(certified).toEqual([[block, "valid"]]);
    const crowded = await openPayloads();
    crowded.keeper.takeShards(block, 0, set);
    for (const seat of [2, 3]) crowded.keeper.takeShards(block, seat, shardsFor(dispersal, seat));
    for (const other of [...others, keccakHash(Uint8Array.of(99))]) crowded.keeper.takeShards(other, 0, set);
    crowded.keeper.certify(header, View(4n));
    await settle();
    expect(crowded.certified).toEqual([]);
  });

  it("evicts the oldest view when the block limit is exceeded", async () => {
    const { keeper } = await openPayloads();
    const at = (view: number): Header.Header => ({ ...header, viewNumber: View(BigInt(view)) });
    for (let view = 1; view <= BLOCKS_MAX; view++) keeper.learn(at(view), View(BigInt(view)));
    expect([keeper.heldBlocks, keeper.isHeld(Header.hash(at(1)))]).toEqual([BLOCKS_MAX, true]);
    keeper.learn(at(BLOCKS_MAX + 1), View(BigInt(BLOCKS_MAX + 1)));
    expect([keeper.heldBlocks, keeper.isHeld(Header.hash(at(1)))]).toEqual([BLOCKS_MAX, false]);
  });
});
