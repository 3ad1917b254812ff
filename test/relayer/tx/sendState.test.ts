import { describe, expect, it } from "vitest";

import type { BroadcastOutcome } from "../../../relayer/tx/broadcastOutcome.ts";
import type { Mined, SlotRecord } from "../../../relayer/tx/records.ts";
import {
  needsReceipts,
  nextStep,
  type BroadcastResult,
  type SendTimes,
  type ChainView,
  type Replacement,
} from "../../../relayer/tx/sendState.ts";
import { keccakHash, type Hash } from "../../../src/base/crypto/hash.ts";

const hashOf = (name: string): Hash => keccakHash(new TextEncoder().encode(name));
const TIMES: SendTimes = { bumpAfterMs: 48_000, rebroadcastAfterMs: 25_000, lostAfterBlocks: 3, lostAfterMs: 60_000 };
const QUIET: Replacement = "bump";
const NOW = 1_000_000;
/** Monotonic time, deliberately different from wall time. */
const TICKS = 70_000;

const said = (outcome: BroadcastOutcome, agoMs = 100): BroadcastResult => ({
  atMs: TICKS - agoMs,
  outcome,
  feedback: {},
});

function slot(over: Partial<SlotRecord> = {}): SlotRecord {
  const attempt = (name: string) => ({
    hash: hashOf(name),
    raw: "0x00",
    fees: { maxFeePerGas: 1n, maxPriorityFeePerGas: 1n },
    intentId: hashOf("intent"),
    signedAtMs: NOW - 1_000,
  });
  const attempts = [attempt("first"), attempt("second")];
  return { kind: "slot", revision: 1, nonce: 5, attempts, status: "pending", mined: null, consumedAt: null, ...over };
}

function mined(name: string, over: Partial<Mined> = {}): Mined {
  return {
    hash: hashOf(name),
    blockNumber: 100,
    blockHash: hashOf("block 100"),
    succeeded: true,
    gasUsed: 1n,
    feePerGas: 1n,
    ...over,
  };
}

function view(over: Partial<ChainView> & { readonly found?: readonly Mined[] } = {}): ChainView {
  const { found = [], ...rest } = over;
  const receipts = new Map(found.map((receipt) => [receipt.hash, receipt]));
  return {
    latestNonce: 5,
    headNumber: 100,
    headHash: hashOf("head"),
    safeNumber: 90,
    finalizedNumber: 80,
    receipts,
    unreadable: new Set(),
    ...rest,
  };
}

const step = (
  s: SlotRecord,
  at: ChainView,
  replacement: Replacement = QUIET,
  wallMs = NOW,
  last: BroadcastResult | undefined = said("accepted"),
) => nextStep(s, at, replacement, last, TIMES, { wallMs, monotonicMs: TICKS });

describe("TX-3: the next step of a nonce", () => {
  it("every attempt ever signed is watched, not only the last", () => {
    for (const name of ["first", "second"]) {
      expect(step(slot(), view({ latestNonce: 6, found: [mined(name)] }))).toEqual({
        kind: "mined",
        mined: mined(name),
      });
    }
  });

  it("pending -> mined -> safe -> finalized, by the chain's own tags", () => {
    const done = slot({ status: "mined", mined: mined("first") });
    const at = (safeNumber: number, finalizedNumber: number) =>
      view({ latestNonce: 6, found: [mined("first")], safeNumber, finalizedNumber });
    expect(step(done, at(99, 99))).toEqual({ kind: "wait" });
    expect(step(done, at(100, 99))).toEqual({ kind: "safe" });
    expect(step({ ...done, status: "safe" }, at(100, 99))).toEqual({ kind: "wait" });
    expect(step({ ...done, status: "safe" }, at(100, 100))).toEqual({ kind: "finalized" });
    expect(step({ ...done, status: "finalized" }, view({ latestNonce: 6 }))).toEqual({ kind: "wait" });
  });

  it("RE-2: a finalized transaction becomes pending again if a reorg frees its nonce", () => {
    const done = slot({ status: "finalized", mined: mined("first") });
    expect(step(done, view({ latestNonce: 5 }))).toEqual({ kind: "reopen" });
    expect(step(done, view({ latestNonce: 6 }))).toEqual({ kind: "wait" });
  });

  it("RE-1: a mined transaction that is gone is pending again, one in another block is mined again", () => {
    const done = slot({ status: "mined", mined: mined("first") });
    expect(step(done, view())).toEqual({ kind: "reopen" });
    expect(step({ ...done, status: "safe" }, view())).toEqual({ kind: "reopen" });
    expect(step(done, view({ latestNonce: 6 }))).toEqual({ kind: "reopen" });
    const moved = mined("first", { blockNumber: 101, blockHash: hashOf("block 101") });
    expect(step(done, view({ latestNonce: 6, found: [moved] }))).toEqual({ kind: "mined", mined: moved });
    const other = mined("second");
    expect(step(done, view({ latestNonce: 6, found: [other] }))).toEqual({ kind: "mined", mined: other });
  });

  it("RE-1: ignores a stale receipt while the chain has not used the nonce", () => {
    expect(step(slot(), view({ found: [mined("first")] }))).toEqual({ kind: "wait" });
  });

  it("a mined transaction stays mined while the safe and finalized blocks are unknown", () => {
    const done = slot({ status: "mined", mined: mined("first", { blockNumber: 0 }) });
    const found = done.mined === null ? [] : [done.mined];
    const silent = view({ latestNonce: 6, found, safeNumber: undefined, finalizedNumber: undefined });
    expect(step(done, silent)).toEqual({ kind: "wait" });
  });

  it("TX-6: a consumed nonce without a receipt is suspected first, then lost by blocks or by time, or comes back", () => {
    const gone = view({ latestNonce: 6 });
    expect(step(slot(), gone)).toEqual({ kind: "suspect" });
    const suspected = slot({ consumedAt: { block: 98, atMs: NOW - 10 } });
    expect(step(suspected, gone)).toEqual({ kind: "wait" });
    expect(step(suspected, { ...gone, headNumber: 101 })).toEqual({ kind: "lost" });
    expect(step(suspected, gone, QUIET, NOW - 10 + 60_000)).toEqual({ kind: "lost" });
    expect(step(suspected, view())).toEqual({ kind: "reopen" });
    const found = view({ latestNonce: 6, found: [mined("first")] });
    expect(step(suspected, found)).toMatchObject({ kind: "mined" });
    const lost = slot({ status: "lost", consumedAt: suspected.consumedAt });
    expect(step(lost, gone)).toEqual({ kind: "wait" });
    expect(step(lost, found)).toMatchObject({ kind: "mined" });
    expect(step(lost, view())).toEqual({ kind: "reopen" });
  });

  it("TX-6: an unreadable receipt is not treated as absent, so the nonce is kept", () => {
    const unreadable = new Set([hashOf("first")]);
    const blind = view({ latestNonce: 6, headNumber: 500, unreadable });
    expect(step(slot(), blind)).toEqual({ kind: "wait" });
    expect(step(slot({ consumedAt: { block: 1, atMs: 0 } }), blind)).toEqual({ kind: "wait" });
    expect(step(slot({ status: "mined", mined: mined("first") }), blind)).toEqual({ kind: "wait" });
    // As long as the nonce is free, no receipt is needed.
    expect(step(slot(), view({ unreadable }), QUIET, NOW, said("accepted", 25_000))).toEqual({ kind: "rebroadcast" });
  });

  it("rereads a recent receipt at every block, and an older one when it becomes safe or final", () => {
    const seen = slot({ status: "mined", mined: mined("first") });
    const isRead = (headNumber: number, isNewHead: boolean, safeNumber = 90): boolean =>
      needsReceipts(seen, view({ latestNonce: 6, headNumber, safeNumber }), isNewHead);
    expect([isRead(101, true), isRead(101, false), isRead(5_000, true)]).toEqual([true, false, false]);
    expect(isRead(5_000, false, 100)).toBe(true);
  });

  it("rebroadcasts immediately after a restart, and then on a timer separate from bumping", () => {
    expect(nextStep(slot(), view(), QUIET, undefined, TIMES, { wallMs: NOW, monotonicMs: 0 })).toEqual({
      kind: "rebroadcast",
    });
    expect(step(slot(), view(), QUIET, NOW, said("accepted", 24_999))).toEqual({ kind: "wait" });
    expect(step(slot(), view(), QUIET, NOW, said("accepted", 25_000))).toEqual({ kind: "rebroadcast" });
  });

  it.each([
    ["old enough: higher fees", QUIET, 48_000, "bump"],
    ["not old enough", QUIET, 47_999, "wait"],
    ["a newer intent takes over the nonce when a bump is due", "supersede", 48_000, "supersede"],
    ["a newer intent waits until a bump is due", "supersede", 47_999, "wait"],
    ["no longer needed: cancelled immediately", "cancel", 0, "cancel"],
    ["the wall clock was set back: replaced without waiting", QUIET, -1, "bump"],
  ] as const)("TX-7: %s", (_title, replacement, ageMs, expected) => {
    const now = NOW - 1_000 + ageMs;
    const outcome = step(slot(), view(), replacement, now);
    expect(outcome).toEqual(expected === "wait" ? { kind: "wait" } : { kind: "replace", purpose: expected });
  });

  it.each([
    ["fee-too-low", 0, "replace"],
    ["fee-too-high", 0, "replace"],
    ["unfunded", 0, "replace"],
    ["pool-full", 24_999, "wait"],
    ["pool-full", 25_000, "replace"],
    ["nonce-used", 0, "wait"],
    ["nonce-used", 25_000, "rebroadcast"],
    ["invalid", 25_000, "rebroadcast"],
  ] as const)("TX-5: after %s, %i ms ago: %s", (outcome, agoMs, expected) => {
    expect(step(slot(), view(), QUIET, NOW, said(outcome, agoMs))).toMatchObject({ kind: expected });
  });
});
