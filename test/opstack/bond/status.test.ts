import { describe, expect, it } from "vitest";

import { Backlog } from "../../../src/opstack/bond/backlog.ts";
import { createMetrics } from "../../../src/opstack/bond/metrics.ts";
import { describe as sentenceOf, isReady, measure } from "../../../src/opstack/bond/status.ts";
import * as Entry from "../../../src/opstack/chain/entry.ts";
import type { ReadStep } from "../../../src/opstack/chain/readChain.ts";
import { cremaBlock } from "../../protocol/rollup/toyRollup.ts";
import { blockAfter, l1Hash, settings } from "./chainBlocks.ts";

const L1 = 5_000n;
const { entryOf } = settings(1);
const block = Entry.decode(entryOf(blockAfter({ number: 6n, hash: l1Hash(6n) }, L1)));
const stepAt = (l1Number: bigint): ReadStep => {
  const { header } = cremaBlock(undefined, l1Number);
  return { outcome: { kind: "block", entry: block }, header, isNewest: true } as unknown as ReadStep;
};

describe("the bond signer's status", () => {
  const nothing = { number: undefined, hash: undefined };

  it.each([
    ["before it has read anything", () => undefined, "Reading the chain's namespace."],
    ["while it is signing", (backlog: Backlog) => backlog.take(stepAt(L1), () => true), "Signing block 7."],
    [
      "while L1 is behind",
      (backlog: Backlog) => backlog.take(stepAt(L1 - 1n), () => true),
      "Waiting until L1 block 5000, the L1 origin of block 7, is final.",
    ],
    [
      "after an L1 origin was reorged out",
      (backlog: Backlog) => {
        backlog.take(stepAt(L1), () => true);
        backlog.refuse("l1-origin");
      },
      "Refusing to sign block 7 and later blocks, because its L1 origin was reorged out.",
    ],
  ])("%s", (_title, happen, sentence) => {
    const backlog = new Backlog();
    happen(backlog);
    expect(sentenceOf({ backlog, signed: nothing, nowMs: 0 }, [])).toBe(sentence);
  });

  it("is not ready, and says why, if a service fails or Crema's newest block is old", () => {
    const backlog = new Backlog();
    backlog.take(stepAt(L1), () => true);
    const now = { backlog, signed: nothing, nowMs: 0 };
    const later = { ...now, nowMs: 61_000 };
    expect([isReady(now, []), isReady(now, ["L1 is failing"]), isReady(later, [])]).toEqual([true, false, false]);
    expect(sentenceOf(now, ["L1 is failing"])).toBe("Not ready, because L1 is failing.");
    expect(sentenceOf(later, [])).toMatch(/61 seconds old: Crema has stalled, .* clock/);
  });

  it("reports how long the oldest block has been waiting", async () => {
    const backlog = new Backlog();
    const metrics = createMetrics();
    const waiting = async (): Promise<unknown> => (await metrics.waitingSeconds.get()).values[0]?.value;
    measure(metrics, { backlog, signed: nothing, nowMs: 9_000 });
    expect(await waiting()).toBe(0);
    backlog.take(stepAt(L1), () => true);
    measure(metrics, { backlog, signed: nothing, nowMs: 9_000 });
    expect(await waiting()).toBe(9);
  });
});
