import { execFile } from "node:child_process";
import { promisify } from "node:util";

import { describe, expect, it } from "vitest";

import { createNativeBls } from "../../src/crypto/blsNative.ts";
import { BROKEN_RULES } from "./brokenRules.ts";
import { brokenSource } from "./breakRules.ts";
import { firstNotice } from "./sabotage.ts";
import { runScenario } from "./scenario.ts";
import type { World } from "./world.ts";

const SEEDS = 8;
/** Seeds in which committee 1 forks the chain and a newer committee resumes it. */
const RESUMED_SEEDS = [36n, 38n, 39n];
/** A planted fault must be detected within this many seeds. */
const SABOTAGED_SEEDS = 200n;

describe("simulation", () => {
  it(`${String(SEEDS)} seeds satisfy every invariant, and none stalls`, { timeout: 120_000 }, async () => {
    const seeds = Array.from({ length: SEEDS }, (_, index) => BigInt(index) + 1n);
    for (const seed of seeds) {
      const { violations, isStalled, blocks } = await runScenario(seed);
      expect(violations, `seed ${String(seed)}`).toEqual([]);
      expect(isStalled, `seed ${String(seed)} stalled`).toBe(false);
      expect(blocks, `seed ${String(seed)}`).toBeGreaterThan(0);
    }
  });

  it("RESUME-2, RESUME-5, RESUME-7: all nodes end up on the chain that L1 resumed", { timeout: 60_000 }, async () => {
    for (const seed of RESUMED_SEEDS) {
      const { violations, isStalled, faults } = await runScenario(seed);
      expect(violations, `seed ${String(seed)}`).toEqual([]);
      expect(isStalled, `seed ${String(seed)} stalled`).toBe(false);
      expect(faults["resumes"], `seed ${String(seed)}`).toBeGreaterThan(0);
    }
  });

  it("HEAL-6: the signing record preserves safety even if every crash destroys the vote journal", async () => {
    const sabotage = ({ machines }: World): void => {
      for (const { disk } of machines) disk.forgets.add("journal");
    };
    const { violations, isStalled } = await runScenario(1n, { sabotage });
    expect([violations, isStalled]).toEqual([[], false]);
  });

  it(
    "the same seed gives the same digest, and a different seed gives a different one",
    { timeout: 60_000 },
    async () => {
      const run = (seed: bigint) => runScenario(seed, { faultsMs: 2_000 });
      const [first, again, other] = [await run(7n), await run(7n), await run(8n)];
      expect(again.digest).toBe(first.digest);
      expect(again.events).toBe(first.events);
      expect(other.digest).not.toBe(first.digest);
    },
  );

  it("the invariants hold with real signatures", { timeout: 120_000 }, async () => {
    const bls = await createNativeBls();
    const { violations, isStalled } = await runScenario(5n, { bls, faultsMs: 1_500 });
    expect(violations).toEqual([]);
    expect(isStalled).toBe(false);
  });

  it("detects a disk that acknowledges syncs without performing them", async () => {
    expect(await firstNotice("sync", 2n, SABOTAGED_SEEDS)).not.toMatchObject({ seed: null });
  });

  it("every sabotage edit still matches the production source", () => {
    for (const rule of Object.values(BROKEN_RULES)) {
      for (const { file } of rule.edits) expect(() => brokenSource(file, rule)).not.toThrow();
    }
  });

  // This needs a separate process, because the edits rely on Node's loader, which the test runner does not use.
  it("detects a simple majority being accepted as a quorum (`--sabotage all` covers the other rules)", async () => {
    const args = [
      "scripts/simulate.ts",
      "--sabotage",
      "QUORUM-1.majority",
      "--seeds",
      String(SABOTAGED_SEEDS),
      "--json",
    ];
    const { stdout } = await promisify(execFile)(process.execPath, args);
    expect(JSON.parse(stdout)).toMatchObject({ seed: expect.any(Number) as number });
  });
});
