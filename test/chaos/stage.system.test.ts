import { afterAll, beforeAll, describe, expect, it } from "vitest";

import { createWorld, type World } from "../relayer/support/world.ts";
import { until } from "../support/until.ts";
import { createFollower } from "./core.ts";
import { REORG_DEPTH_MAX } from "./faults.ts";
import { startMiner } from "./miner.ts";

describe("the stage of a chaos run breaks no rule of L1 or of the validators", () => {
  let world: World;
  beforeAll(async () => {
    world = await createWorld({ automine: false });
  });
  afterAll(() => world.close());

  it("never hands over to an older committee, even if L1's finalized block goes back during a reorg", async () => {
    const { anvil, deployment } = world;
    const follow = createFollower(world);
    await anvil.rpc("evm_setAutomine", [true]);
    await deployment.rotate();
    await anvil.rpc("evm_setAutomine", [false]);
    expect(await follow()).toBe(2n);
    // The first half of `anvil_reorg`.
    await anvil.rpc("anvil_rollback", [1]);
    expect(await follow()).toBe(2n);
  });

  it("keeps L1's chain whole and its clock running through reorgs", async () => {
    const { anvil } = world;
    const blockAt = (tag: number | "latest") => anvil.provider.getBlock(tag);
    await anvil.mine(REORG_DEPTH_MAX);
    const first = await anvil.provider.getBlockNumber();
    const errors: unknown[] = [];
    const miner = startMiner(anvil, 0, (error) => errors.push(error));
    for (let round = 0; round < 10; round++) {
      const wanted = ((await blockAt("latest"))?.timestamp ?? 0) + 100;
      await anvil.rpc("evm_increaseTime", [102]);
      const isThere = async (): Promise<boolean> => ((await blockAt("latest"))?.timestamp ?? 0) >= wanted;
      await until("L1's clock has moved", isThere);
      await miner.reorg(REORG_DEPTH_MAX);
      await until("L1's clock has not gone back", isThere, 10_000);
    }
    await miner.stop();
    const numbers = Array.from({ length: (await anvil.provider.getBlockNumber()) - first }, (_, at) => first + at);
    const blocks = await Promise.all(numbers.map(blockAt));
    expect(blocks.slice(1).map((block) => block?.parentHash)).toEqual(blocks.slice(0, -1).map((block) => block?.hash));
    expect([errors, blocks.includes(null)]).toEqual([[], false]);
  });
});
