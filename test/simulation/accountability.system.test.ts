import { describe, expect, it } from "vitest";

import { judge, runFork, type ForkResult } from "./forks.ts";
import { World } from "./world.ts";

/** Without late evidence, this seed convicts too little weight. */
const DRIFTED_SEED = 6n;

/**
 * The twins help the two sides in turn, so that their views drift apart. One side's machine then restarts before the
 * partition heals.
 */
async function driftedFork(seed: bigint): Promise<World> {
  const weights = [65_535n];
  const world = new World({
    seed,
    validators: [0, 1, 2, 3].map((index) => ({ weights, isHonest: index < 2 })),
    twins: [2, 3],
    side: (machine) => (machine === 1 || machine >= 4 ? "right" : "left"),
  });
  const run = (ms: number): Promise<void> => world.run(world.scheduler.nowMs + ms);
  world.start();
  await run(3_000);
  world.network.isSplit = true;
  for (const index of [4, 5]) world.machines[index]?.crash();
  await run(2_500 + Number(seed % 4n) * 500);
  for (const index of [2, 3]) world.machines[index]?.crash();
  for (const index of [4, 5]) world.machines[index]?.restart();
  await run(6_000);
  for (const index of [2, 3]) world.machines[index]?.restart();
  await run(1_000);
  world.machines[Number(seed % 2n)]?.crash();
  world.machines[Number(seed % 2n)]?.restart();
  world.network.isSplit = false;
  await run(25_000);
  return world;
}

function expectConvictions(results: readonly ForkResult[]): void {
  for (const { seed, violations } of results) expect(violations, `seed ${String(seed)}`).toEqual([]);
  expect(results.some(({ isForked }) => isForked)).toBe(true);
}

describe("accountability", () => {
  it(
    "ACC-5, ACC-6: holds even if the two sides drifted apart and one lost its in-memory state",
    { timeout: 120_000 },
    async () => {
      expectConvictions([await judge(await driftedFork(DRIFTED_SEED), DRIFTED_SEED, 2)]);
    },
  );

  it("a coalition that forks the chain leaves evidence against more than a third of the weight", async () => {
    expectConvictions([await runFork(1n), await runFork(2n)]);
  });
});
