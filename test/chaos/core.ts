import { setTimeout as delay } from "node:timers/promises";

import { stakeTableAt } from "../../src/l1/contracts.ts";
import type { World } from "../relayer/support/world.ts";

/** Stands in for the validators. */
export interface Core {
  stop(): Promise<void>;
}

/** Two finalizations a second; handovers name the newest committee that L1 has finalized, as validators see it. */
export function startCore(world: World): Core {
  let [committee, isRunning] = [1n, true];
  const followL1 = createFollower(world);

  async function watchL1(): Promise<void> {
    while (isRunning) {
      // While L1 is unavailable, validators keep using their last view of it.
      committee = await followL1().catch(() => committee);
      await delay(250);
    }
  }
  async function finalize(): Promise<void> {
    while (isRunning) {
      world.chain.grow(1, world.signers(committee));
      await delay(500);
    }
  }
  const running = [watchL1(), finalize()];
  return {
    stop: async () => {
      isRunning = false;
      await Promise.all(running);
    },
  };
}

/** Returns a function that anchors the chain to L1's finalized block, and returns the newest committee there. */
export function createFollower(world: World): () => Promise<bigint> {
  const { provider } = world.anvil;
  const stakeTable = stakeTableAt(world.deployment.book.stakeTable, provider);
  let [anchor, committee] = [0, 1n];
  return async () => {
    const finalized = await provider.getBlock("finalized");
    // In the middle of a reorg, anvil reports an earlier block as finalized. Validators never go back, and a handover
    // to an older committee would end the run: the light client refuses it, and with it every later block.
    if (finalized === null || finalized.number <= anchor) return committee;
    committee = await stakeTable.committeeCount({ blockTag: finalized.number });
    anchor = finalized.number;
    world.setL1Number(BigInt(anchor));
    return committee;
  };
}
