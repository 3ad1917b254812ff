import { describe, expect, it } from "vitest";

import {
  BEST_TIME_MS,
  BlockBudget,
  FAST_MS,
  FIRST_BYTES,
  BUDGET_BYTES_MIN,
} from "../../../src/node/engine/blockBudget.ts";
import { manualClock } from "../../support/manualClock.ts";

const MAX = 4 * 1024 * 1024;

describe("BlockBudget", () => {
  it("LOAD-1: grows while blocks are full and fast, up to the cluster's maximum", () => {
    const budget = new BlockBudget(manualClock(), MAX);
    expect(budget.bytes).toBe(FIRST_BYTES);
    budget.finalized(100, false);
    expect(budget.bytes).toBe(FIRST_BYTES);
    budget.finalized(100, true);
    expect(budget.bytes).toBe(FIRST_BYTES * 2);
    budget.finalized(FAST_MS / 1.5, true);
    expect(budget.bytes).toBe(FIRST_BYTES * 3);
    budget.finalized(FAST_MS, true);
    expect(budget.bytes).toBe(FIRST_BYTES * 3 * 1.25);
    for (let block = 0; block < 20; block++) budget.finalized(100, true);
    expect(budget.bytes).toBe(MAX);
    expect(new BlockBudget(manualClock(), 1_000).bytes).toBe(1_000);
  });

  it("LOAD-1: shrinks after a slow block, where slow is relative to the fastest one", () => {
    const budget = new BlockBudget(manualClock(), MAX);
    budget.finalized(FAST_MS, true);
    const { bytes } = budget;
    budget.finalized(1.6 * FAST_MS, true);
    expect(budget.bytes).toBe(Math.round(bytes * 0.8));
    const far = new BlockBudget(manualClock(), MAX);
    far.finalized(1_000, true);
    far.finalized(1_400, true);
    expect(far.bytes).toBeGreaterThan(FIRST_BYTES);
  });

  it("LOAD-1: forgets a best time after a while", () => {
    const clock = manualClock();
    const budget = new BlockBudget(clock, MAX);
    budget.finalized(100, false);
    clock.advance(BEST_TIME_MS + 1);
    budget.finalized(1_000, true);
    expect(budget.bytes).toBe(FIRST_BYTES * 1.25);
  });

  it("LOAD-1: halves when a block fails, down to the minimum", () => {
    const budget = new BlockBudget(manualClock(), MAX);
    budget.failed();
    expect(budget.bytes).toBe(FIRST_BYTES / 2);
    for (let block = 0; block < 20; block++) budget.failed();
    expect(budget.bytes).toBe(BUDGET_BYTES_MIN);
  });

  it("LOAD-4: an oversized block must be paid off before the next one is allowed", () => {
    const budget = new BlockBudget(manualClock(), 8 * FIRST_BYTES);
    expect(budget.allowsOversized).toBe(true);
    budget.built(3 * FIRST_BYTES);
    expect(budget.allowsOversized).toBe(false);
    budget.built(0);
    expect(budget.allowsOversized).toBe(false);
    budget.built(0);
    expect(budget.allowsOversized).toBe(true);
  });
});
