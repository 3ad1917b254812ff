import { describe, expect, it } from "vitest";

import { expectPresent } from "../../../src/base/runtime/assert.ts";
import type { Answer, BlocksAnswer } from "../../../src/node/chain/question.ts";
import { catchUp, isAhead, NEAR_BLOCKS } from "../../../src/node/sync/catchUp.ts";
import type { Source } from "../../../src/node/sync/fetcher.ts";
import * as Header from "../../../src/protocol/Header.ts";
import { CommitteeId, Epoch, Height, View } from "../../../src/protocol/scalars.ts";
import * as Vote from "../../../src/protocol/Vote.ts";
import { committeeOf } from "../engine/support/fixedL1.ts";
import { epoch, members } from "../engine/support/fourMembers.ts";
import { certify, chainOf, EMPTY, finalize } from "../engine/support/signedChain.ts";
import { settle, sourceOf, type ScriptedSource } from "./source.ts";
import { answerFrom, holderOf, nextEpochOf, syncWorld, type SyncOptions, type SyncWorld } from "./syncWorld.ts";

const never = new AbortController().signal;
const untilNobodyIsAhead = (): boolean => false;

const headers = chainOf(30);
const last = expectPresent(headers.at(-1), "a header");
const certificate = finalize(last, [0, 1, 2]);

async function synced(sources: readonly Source[], options?: SyncOptions): Promise<SyncWorld> {
  const world = await syncWorld(sources, options);
  await world.until(catchUp(world.ports, untilNobodyIsAhead, never));
  return world;
}

/** A source that proves its height, but returns `answer` to requests for blocks. */
function claiming(answer: Answer): ScriptedSource {
  return sourceOf("claiming", (question) => (question.kind === "newest" ? answerFrom(headers, question) : answer));
}

describe("catching up", () => {
  it("SYNC-1: announces and then stores verified blocks in order", async () => {
    const { chain, announced } = await synced([holderOf("a", headers, 7)]);
    expect(chain.tip?.header).toEqual(last);
    expect(announced).toEqual(headers.map(({ height }) => height));
  });

  it.each([
    [Number(NEAR_BLOCKS), 0n],
    [Number(NEAR_BLOCKS) + 1, NEAR_BLOCKS + 1n],
  ])("SYNC-1: a node that is %i blocks behind syncs to height %i", async (length, height) => {
    const { chain } = await synced([holderOf("a", chainOf(length))]);
    expect(chain.height).toBe(height);
  });

  it("SYNC-1: does not chase a growing chain", async () => {
    const chain = chainOf(200);
    let length = 20;
    const source = sourceOf("moving", (question) => answerFrom(chain.slice(0, (length += 2)), question, 5));
    const { chain: own } = await synced([source]);
    expect(own.height).toBeGreaterThanOrEqual(20n);
    expect(length).toBeLessThan(100);
  });

  const otherEpoch = headers.map((header) => ({ ...header, epoch: Epoch(2n) }));
  const falseHistory = [...headers.slice(0, -1), { ...last, history: EMPTY }];
  const falseLast = expectPresent(falseHistory.at(-1), "a header");
  const blocks = (changes: Partial<BlocksAnswer>): Answer => ({ kind: "blocks", headers, certificate, ...changes });

  it.each<readonly [string, Answer]>([
    ["a gap at the start", blocks({ headers: headers.slice(1) })],
    ["a gap in the middle", blocks({ headers: headers.toSpliced(4, 1) })],
    ["headers of another epoch", blocks({ headers: otherEpoch, certificate: finalize(otherEpoch.at(-1), [0, 1, 2]) })],
    ["a wrong history", blocks({ headers: falseHistory, certificate: finalize(falseLast, [0, 1, 2]) })],
    ["a certificate of another block", blocks({ certificate: finalize(headers[3], [0, 1, 2]) })],
    ["a certificate below quorum", blocks({ certificate: finalize(last, [0, 1]) })],
    ["a forged certificate", blocks({ certificate: { ...certificate, signature: new Uint8Array(96).fill(1) } })],
    ["a certificate of another epoch", blocks({ certificate: finalize(last, [0, 1, 2], Epoch(2n)) })],
    ["a notarization", blocks({ certificate: certify(Vote.notarize(epoch, View(30n), Header.hash(last)), [0, 1, 2]) })],
  ])("SYNC-1: refuses %s, blames its source, and asks another", async (_, answer) => {
    const liar = claiming(answer);
    const alone = await synced([liar]);
    expect([alone.chain.height, alone.announced]).toEqual([0n, []]);
    expect([...new Set(liar.blamed)]).toEqual(["blocks"]);
    const { chain } = await synced([liar, holderOf("honest", headers)]);
    expect(chain.tip?.header).toEqual(last);
  });

  it.each([
    ["L1 may have a resume", "frozen", []],
    ["there can be only one branch", "live", ["blocks"]],
  ] as const)("SYNC-1: while %s, a source on another branch is blamed for: %s", async (_, client, blamed) => {
    const sources: Source[] = [holderOf("a", headers)];
    const { ports, chain, until } = await syncWorld(sources, { l1: { lightClient: () => client } });
    await until(catchUp(ports, untilNobodyIsAhead, never));
    const other = holderOf("another branch", chainOf(60, 7n));
    sources.splice(0, 1, other);
    await until(catchUp(ports, untilNobodyIsAhead, never));
    expect(chain.tip?.header).toEqual(last);
    expect([...new Set(other.blamed)]).toEqual(blamed);
  });

  it("SYNC-1: continues past a handover only if the next committee is visible on L1", async () => {
    const first = [...headers.slice(0, -1), { ...last, nextCommittee: CommitteeId(2n) }];
    const source = holderOf("a", [...first, ...nextEpochOf(first, 40)]);
    const known = committeeOf(members);
    const { chain } = await synced([source], { l1: { committee: (id) => ({ ...known, id }) } });
    expect(chain.height).toBe(70n);
    let isKnown = true;
    const l1 = { committee: (id: CommitteeId) => (id === 1n || isKnown ? { ...known, id } : undefined) };
    const { ports, chain: behind, until } = await syncWorld([source], { l1 });
    await until(catchUp(ports, () => ((isKnown = behind.height < 30n), false), never));
    expect(behind.height).toBe(30n);
    expect(source.blamed).toEqual([]);
  });

  it("stops early when isEnough returns true, and immediately on abort", async () => {
    const { ports, chain, until } = await syncWorld([holderOf("a", headers, 5)]);
    await until(catchUp(ports, () => chain.height >= 10n, never));
    expect(chain.height).toBe(10n);
    await until(catchUp(ports, untilNobodyIsAhead, AbortSignal.abort()));
    expect(chain.height).toBe(10n);
  });
});

describe("the latest height of other members", () => {
  const newest = (changes: Partial<BlocksAnswer>): Source =>
    sourceOf("claims", () => ({ kind: "blocks", headers: [last], certificate, ...changes }));

  it("SYNC-3: must be proven, not just claimed", async () => {
    const far = { ...last, height: Height(1n << 60n) };
    const forged = sourceOf("forger", () => ({ kind: "blocks", headers: [far], certificate }));
    const { chain } = await synced([forged, holderOf("honest", headers)]);
    expect(chain.height).toBe(30n);
    expect(forged.blamed).toContain("newest");
  });

  it.each<readonly [string, Source, SyncOptions]>([
    ["a committee that L1 does not know", newest({ headers: [{ ...last, committee: CommitteeId(9n) }] }), {}],
    ["a committee that L1 no longer trusts", newest({}), { l1: { isTrusted: () => false } }],
    ["no block", newest({ headers: [] }), {}],
    ["nothing", sourceOf("empty", () => ({ kind: "nothing" })), {}],
  ])("SYNC-3: %s proves nothing, but the source is not blamed", async (_, source, options) => {
    const { ports, until } = await syncWorld([source], options);
    expect(await until(isAhead(ports, never))).toBe(false);
    expect(source).toMatchObject({ blamed: [] });
  });

  it("SYNC-3: is known when two thirds have answered, or after a second", async () => {
    const silent = (name: string): Source => sourceOf(name, () => undefined);
    const { ports, clock } = await syncWorld([holderOf("a", headers), holderOf("b", headers), silent("c")]);
    expect(await isAhead(ports, never)).toBe(true);
    expect(clock.monotonicMs()).toBe(0);
    const alone = await syncWorld([silent("a"), silent("b"), holderOf("c", headers)]);
    expect(await alone.until(isAhead(alone.ports, never))).toBe(true);
    expect(alone.clock.monotonicMs()).toBe(1_000);
  });

  it("SYNC-3: is requested from peers that connect during startup", async () => {
    const sources: Source[] = [];
    const { ports, clock } = await syncWorld(sources);
    const ahead = isAhead(ports, never);
    await settle();
    sources.push(holderOf("late", headers));
    clock.advance(50);
    expect(await ahead).toBe(true);
  });
});
