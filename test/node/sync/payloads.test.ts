import { describe, expect, it } from "vitest";

import type { Hash } from "../../../src/base/crypto/hash.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { NO_PLACE } from "../../../src/node/chain/payloadFiles.ts";
import { PAYLOADS_MAX, type Answer, type Question } from "../../../src/node/chain/question.ts";
import { catchUp } from "../../../src/node/sync/catchUp.ts";
import type { Source } from "../../../src/node/sync/fetcher.ts";
import { RESTORED_MAX } from "../../../src/node/sync/payloads.ts";
import * as Header from "../../../src/protocol/Header.ts";
import { Height } from "../../../src/protocol/scalars.ts";
import { chainOf } from "../engine/support/signedChain.ts";
import { settle, sourceOf, type ScriptedSource } from "./source.ts";
import { holderOf, payload, syncWorld, withPayload, type SyncOptions, type SyncWorld } from "./syncWorld.ts";

const never = new AbortController().signal;
const FAR = Height(10_000n);
const headers = chainOf(4, 0n, withPayload);
const blocks = headers.map(Header.hash);
const blockOf = (list: readonly Hash[], index: number): Hash => expectPresent(list[index], "a block");

const blocksOf = (question: Question): readonly Hash[] => (question.kind === "payloads" ? question.blocks : []);

/** A source that has these blocks' payloads, and reports all others as missing. */
function ownerOf(name: string, own: readonly Hash[]): ScriptedSource {
  return sourceOf(name, (question): Answer => {
    const wanted = blocksOf(question);
    const given = wanted.filter((block) => own.includes(block)).map((block) => ({ block, payload }));
    return { kind: "payloads", payloads: given, missing: wanted.filter((block) => !own.includes(block)) };
  });
}

const silent = (name = "silent"): ScriptedSource => sourceOf(name, () => undefined);

async function fetchMissing(sources: readonly Source[], newest = Height(4n), options: SyncOptions = {}) {
  const world = await syncWorld(sources, options);
  const brought = await world.until(world.ports.payloads.fetchMissing(headers, newest, never));
  const lengths = brought?.map(({ place }) => place.length);
  return { ...world, lengths };
}

const whole = headers.map(() => payload.length);

describe("payloads of final blocks", () => {
  it("SYNC-4: are requested in batches, from several sources concurrently", async () => {
    const many = chainOf(4 * PAYLOADS_MAX + 1, 0n, withPayload);
    const sources = ["a", "b", "c", "d", "e", "f"].map(silent);
    const { ports } = await syncWorld(sources);
    void ports.payloads.fetchMissing(many, Height(1n), never);
    await settle();
    const questions = sources.flatMap(({ asked }) => asked);
    expect(questions.map((question) => blocksOf(question).length)).toEqual([1, 2, 3, 4].map(() => PAYLOADS_MAX));
    expect(new Set(questions.flatMap(blocksOf)).size).toBe(4 * PAYLOADS_MAX);
  });

  it("SYNC-4: are collected from whichever sources have them, one by one if necessary", async () => {
    const owners = blocks.map((block, index) => ownerOf(`owner ${String(index)}`, [block]));
    const { chain, lengths } = await fetchMissing([silent(), ...owners]);
    expect(lengths).toEqual(whole);
    expect(await chain.payload(blockOf(blocks, 2))).toEqual(payload);
  });

  it("SYNC-4: are verified, and the source of an invalid one is blamed", async () => {
    const wrong = blocks.map((block) => ({ block, payload: Uint8Array.of(1, 2, 3) }));
    const liar = sourceOf("liar", () => ({ kind: "payloads", payloads: wrong, missing: [] }));
    const late = ownerOf("honest", []);
    const { until, ports } = await syncWorld([liar, late, ownerOf("another", blocks)]);
    const brought = await until(ports.payloads.fetchMissing(headers, Height(4n), never));
    expect(brought?.map(({ place }) => place.length)).toEqual(whole);
    expect(liar.blamed).toEqual(liar.asked.map(() => "payloads"));
  });

  it("UPGRADE-9: are refused unchecked above the limit in force, unless other rules may apply to them", async () => {
    const source = ownerOf("a", blocks);
    const { ports, until } = await syncWorld([source], { payloadBytesMax: payload.length - 1 });
    const control = new AbortController();
    const refused = ports.payloads.fetchMissing(headers, Height(4n), control.signal);
    await settle();
    control.abort();
    expect([await refused, source.blamed]).toEqual([undefined, ["payloads"]]);
    // The branch of a resume need not follow this node's newest block.
    expect(await until(ports.payloads.fetchMissing(headers.slice(1), Height(4n), never))).toHaveLength(3);
    const exact = await fetchMissing([source], Height(4n), { payloadBytesMax: payload.length });
    expect(exact.lengths).toEqual(whole);
  });

  it("LIMIT-2: are not stored unless they were requested", async () => {
    const other = blockOf(chainOf(1, 7n, withPayload).map(Header.hash), 0);
    const given = [...blocks, other].map((block) => ({ block, payload }));
    const { chain, lengths } = await fetchMissing([
      sourceOf("eager", () => ({ kind: "payloads", payloads: given, missing: [] })),
    ]);
    expect(lengths).toEqual(whole);
    expect(await chain.payload(other)).toBeUndefined();
  });

  it("are not requested if they are too old or empty", async () => {
    const source = ownerOf("a", blocks);
    const { lengths } = await fetchMissing([source], Height(4n), { retentionHeights: 1n });
    expect(lengths).toEqual([0, 0, payload.length, payload.length]);
    const { ports } = await syncWorld([]);
    const empty = await ports.payloads.fetchMissing(chainOf(2), Height(2n), never);
    expect(empty?.map(({ place }) => place)).toEqual([NO_PLACE, NO_PLACE]);
  });

  it("SYNC-5: are assumed pruned if one source lacks them and none sends them, even if some stay silent", async () => {
    const others = blocks.slice(1);
    const sources = [ownerOf("a", others), ownerOf("b", others), silent("c"), silent("d"), silent("e")];
    const { lengths } = await fetchMissing(sources, FAR, { retentionHeights: FAR });
    expect(lengths).toEqual([0, ...whole.slice(1)]);
  });

  it.each<readonly [string, Height, SyncOptions, readonly Hash[] | undefined]>([
    ["new ones", Height(4n), { retentionHeights: FAR }, []],
    ["those that an archive wants", FAR, {}, []],
    ["those that no source reports missing", FAR, { retentionHeights: FAR }, undefined],
  ])("SYNC-5: %s are requested until a source sends them", async (_, newest, options, own) => {
    const sources = [own === undefined ? silent("a") : ownerOf("a", own)];
    const { clock, ports, until } = await syncWorld(sources, options);
    const brought = ports.payloads.fetchMissing(headers, newest, never);
    for (let times = 0; times < 100; times++) {
      clock.advance(1_000);
      await settle();
    }
    sources.push(ownerOf("late", blocks));
    expect((await until(brought))?.map(({ place }) => place.length)).toEqual(whole);
  });

  it("are no longer fetched after an abort", async () => {
    const control = new AbortController();
    const { ports } = await syncWorld([silent()]);
    const brought = ports.payloads.fetchMissing(headers, Height(4n), control.signal);
    await settle();
    control.abort();
    expect(await brought).toBeUndefined();
  });
});

describe("a damaged payload", () => {
  /** A chain that has lost the payloads of `count` blocks; `sources` may change afterwards. */
  async function damaged(count: number): Promise<SyncWorld & { readonly sources: Source[]; readonly lost: Hash[] }> {
    const chain = chainOf(count, 0n, withPayload);
    const sources: Source[] = [holderOf("a", chain)];
    const world = await syncWorld(sources);
    await world.until(catchUp(world.ports, () => false, never));
    expect(world.chain.height).toBe(BigInt(count));
    for (const path of world.disk.files()) world.disk.overwrite(path, world.disk.content(path).fill(0));
    sources.splice(0);
    return { ...world, sources, lost: chain.map(Header.hash) };
  }

  it("HEAL-1: is refetched once, on demand", async () => {
    const { chain, ports, sources, lost, until } = await damaged(20);
    const block = blockOf(lost, 0);
    expect(await chain.payload(block)).toBeUndefined();
    const owner = ownerOf("b", lost);
    sources.push(owner);
    const both = [ports.payloads.restore(block, never), ports.payloads.restore(block, never)];
    expect(await until(Promise.all(both))).toEqual([true, true]);
    expect(owner.asked).toHaveLength(1);
    expect(await chain.payload(block)).toEqual(payload);
  });

  it("HEAL-1: is abandoned if no source has it, even if some never respond", async () => {
    const { ports, sources, lost, until } = await damaged(20);
    sources.push(ownerOf("b", []), silent());
    expect(await until(ports.payloads.restore(blockOf(lost, 0), never))).toBe(false);
    expect(ports.payloads.restoring).toBe(0);
  });

  it(`HEAL-1: at most ${String(RESTORED_MAX)} are refetched concurrently`, async () => {
    const { ports, sources, lost } = await damaged(RESTORED_MAX + 4);
    sources.push(silent());
    for (const block of lost.slice(0, RESTORED_MAX)) void ports.payloads.restore(block, never);
    expect(ports.payloads.restoring).toBe(RESTORED_MAX);
    expect(await ports.payloads.restore(blockOf(lost, RESTORED_MAX), never)).toBe(false);
  });
});
