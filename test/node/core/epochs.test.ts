import { describe, expect, it } from "vitest";

import { AssertionError } from "../../../src/base/runtime/assert.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { runEpochs } from "../../../src/node/core/epochs.ts";
import type { Ending } from "../../../src/node/engine/driver.ts";
import { manualClock } from "../../support/manualClock.ts";
import { membersFrom } from "../engine/support/fourMembers.ts";
import { until } from "../sync/source.ts";

type Stages = Parameters<typeof runEpochs>[0];

/** The outcome of an epoch, or "no seat" if this node is not in its committee. */
type Turn = Ending | Error | "no seat";

/** Runs a node through the given turns, then stops it. */
async function live(turns: readonly Turn[], changes: Partial<Stages> = {}) {
  const clock = manualClock();
  const control = new AbortController();
  const left = [...turns];
  const parts: string[] = [];
  const note = (part: string): Promise<void> => Promise.resolve(void parts.push(part));
  const startedMs: number[] = [];
  const stages: Stages = {
    begin: () => control.signal,
    isResumeDue: () => false,
    catchUp: () => note("catch up"),
    nextSeat: () => Promise.resolve(left[0] === "no seat" ? undefined : membersFrom(0)),
    follow: () => {
      left.shift();
      if (left.length === 0) control.abort();
      return note("follow");
    },
    runEpoch: async () => {
      await note("epoch");
      startedMs.push(clock.monotonicMs());
      const turn = left.shift();
      if (left.length === 0) control.abort();
      if (turn instanceof Error) throw turn;
      return turn === undefined || turn === "no seat" ? "stopped" : turn;
    },
    ...changes,
  };
  const living = runEpochs(stages, { clock, logger: silentLogger }, control.signal);
  await until(living, clock, 1_000).catch(() => undefined);
  return { living, parts, startedMs };
}

describe("the node's main loop", () => {
  it("EPOCH-3: moves from epoch to epoch, catching up at startup and whenever it falls behind", async () => {
    const { parts } = await live(["handover", "handover", "behind", "forked", "handover"]);
    expect(parts).toEqual(["catch up", "epoch", "epoch", "epoch", "catch up", "epoch", "catch up", "epoch"]);
  });

  it("SAFE-7: follows the chain without a seat", async () => {
    const { parts } = await live(["no seat", "handover", "no seat"]);
    expect(parts).toEqual(["catch up", "follow", "epoch", "follow"]);
  });

  it("RESUME-5: applies a resume before anything else", async () => {
    const { parts } = await live(["handover", "no seat", "handover"], { isResumeDue: () => true });
    expect(parts).toEqual(["catch up", "epoch", "catch up", "follow", "catch up", "epoch"]);
  });

  it("WIRE-4: re-enters the epoch after an internal error, with increasing backoff", async () => {
    const fault = new AssertionError("an invariant was violated");
    const faults = Array.from({ length: 8 }, () => fault);
    const { parts, startedMs } = await live([...faults, "handover", fault, "handover"]);
    const pauses = startedMs.slice(1).map((atMs, index) => (atMs - (startedMs[index] ?? 0)) / 1_000);
    expect(pauses).toEqual([1, 2, 4, 8, 16, 32, 60, 60, 0, 1]);
    expect(parts.slice(0, 4)).toEqual(["catch up", "epoch", "catch up", "epoch"]);
  });

  it("stops if the disk fails", async () => {
    const failure = new Error("the disk is gone");
    await expect((await live([failure, "handover"])).living).rejects.toBe(failure);
  });
});
