import { describe, expect, it } from "vitest";

import { campaignSize } from "../support/campaignSize.ts";
import { BROKEN_RULES } from "./brokenRules.ts";
import { brokenSource } from "./breakRules.ts";
import { runScenario } from "./scenario.ts";

const SEEDS = campaignSize({ short: 2, full: 8 });
const SCENARIO = campaignSize({ short: { faultsMs: 3_000 }, full: {} });
/** Seeds in which committee 1 forks the chain and a newer committee resumes it. */
const RESUMED_SEEDS = campaignSize({ short: [36n], full: [36n, 38n, 39n] });

describe("simulation", () => {
  it(`${String(SEEDS)} seeds satisfy every invariant, and none stalls`, { timeout: 300_000 }, async () => {
    const seeds = Array.from({ length: SEEDS }, (_, index) => BigInt(index) + 1n);
    for (const seed of seeds) {
      const { violations, isStalled, blocks } = await runScenario(seed, SCENARIO);
      expect(violations, `seed ${String(seed)}`).toEqual([]);
      expect(isStalled, `seed ${String(seed)} stalled`).toBe(false);
      expect(blocks, `seed ${String(seed)}`).toBeGreaterThan(0);
    }
  });

  it("RESUME-2, RESUME-5, RESUME-7: all nodes end up on the chain that L1 resumed", async () => {
    for (const seed of RESUMED_SEEDS) {
      const { violations, isStalled, faults } = await runScenario(seed);
      expect(violations, `seed ${String(seed)}`).toEqual([]);
      expect(isStalled, `seed ${String(seed)} stalled`).toBe(false);
      expect(faults["resumes"], `seed ${String(seed)}`).toBeGreaterThan(0);
    }
  });

  it("the same seed gives the same digest, and a different seed gives a different one", async () => {
    const run = (seed: bigint) => runScenario(seed, { faultsMs: 2_000 });
    const [first, again, other] = [await run(7n), await run(7n), await run(8n)];
    expect(again.digest).toBe(first.digest);
    expect(again.events).toBe(first.events);
    expect(other.digest).not.toBe(first.digest);
  });

  it("every sabotage edit still matches the production source", () => {
    for (const rule of Object.values(BROKEN_RULES)) {
      for (const { file } of rule.edits) expect(() => brokenSource(file, rule)).not.toThrow();
    }
  });
});
