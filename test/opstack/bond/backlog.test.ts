import { describe, expect, it } from "vitest";

import { Backlog, BACKLOG_MAX } from "../../../src/opstack/bond/backlog.ts";
import * as Entry from "../../../src/opstack/chain/entry.ts";
import type { ReadStep } from "../../../src/opstack/chain/readChain.ts";
import { cremaBlock } from "../../protocol/rollup/toyRollup.ts";
import { blockAfter, l1Hash, settings } from "./chainBlocks.ts";

const L1 = 5_000n;
const { header } = cremaBlock(undefined, L1);
const { entryOf } = settings(1);

function stepOf(entry: Uint8Array): ReadStep {
  const block = Entry.decode(entry);
  if (block?.kind !== "block") throw new Error("no block entry");
  return { outcome: { kind: "block", entry: block }, header, isNewest: true } as unknown as ReadStep;
}

describe("the backlog of unsigned blocks", () => {
  const [one, two, three] = [1n, 2n, 3n].map((number) => blockAfter({ number: number - 1n, hash: l1Hash(number) }, L1));

  it("is bounded, and is refilled once it has drained", () => {
    expect(new Backlog().max).toBe(BACKLOG_MAX);
    const backlog = new Backlog(2);
    for (const block of [one, two]) if (block) backlog.take(stepOf(entryOf(block)), () => true);
    expect(backlog.isFull).toBe(false);
    if (three) backlog.take(stepOf(entryOf(three)), () => true);
    expect([backlog.isFull, backlog.isExhausted]).toEqual([true, false]);
    for (const number of [1n, 2n]) {
      expect(backlog.next?.number).toBe(number);
      if (backlog.next) backlog.remove(backlog.next);
    }
    expect(backlog.isExhausted).toBe(true);
  });

  it("BOND-1: stops at an entry that does not contain its block", () => {
    const backlog = new Backlog();
    const wrong = stepOf(entryOf({ ...one, hash: l1Hash(7n) } as NonNullable<typeof one>));
    backlog.take(wrong, () => true);
    if (two) backlog.take(stepOf(entryOf(two)), () => true);
    expect([backlog.refused, backlog.first]).toEqual([{ number: 1n, reason: "unreadable", since: 0n }, undefined]);
  });
});
