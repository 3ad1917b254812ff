import { until } from "../../support/until.ts";
import type { Scenario } from "./scenario.ts";
import { asOnlySequencer, killActive, restartNode, safeHeadOf, sendData, settled } from "./steps.ts";
import type { Stage } from "./world.ts";

/** op-batcher's default limit on a block. It counts an estimate of the compressed size, which is 86% for random data. */
const THROTTLE_BYTES = 130_000;

/** The chain's own limits allow ten times as much, so only `miner_setMaxDASize` can keep these transactions apart. */
export const THROTTLE: Scenario = {
  name: "throttle",
  what: "op-batcher reads from the follower, and its limit on a block's size must hold on each sequencer",
  run: async (stage, during) => {
    if (stage.chain.batcher === undefined) throw new Error("this scenario needs OP_BATCHER");
    for (const set of [stage.active(), stage.standby()]) {
      await asOnlySequencer(stage, set, () =>
        during(async () => {
          const sizes = await sendData(stage, stage.spare, 3, 80_000);
          stage.say(`${set.name} spread 240 kB over blocks of ${sizes.join(", ")} bytes`);
          if (Math.max(...sizes) > THROTTLE_BYTES) throw new Error(`the throttle has not reached ${set.name}`);
        }),
      );
    }
  },
};

export const FOLLOW_SOURCE: Scenario = {
  name: "follow-source",
  what: "the sequencers take their safe head from the follower (--l2.follow.source), and the active one is killed",
  run: async (stage, during) => {
    await restartSequencers(stage, ["--l2.follow.source", stage.follower.nodeUrl]);
    await killActive(stage, during);
    const goal = stage.reader.newest()?.number ?? 0;
    for (const set of stage.chain.sets) {
      await until(`${set.name} knows that block ${goal} is on L1`, async () => (await safeHeadOf(set)) >= goal);
    }
    await restartSequencers(stage, []);
  },
};

async function restartSequencers(stage: Stage, flags: readonly string[]): Promise<void> {
  for (const set of [stage.standby(), stage.active()]) {
    set.links.nodeFlags = flags;
    await restartNode(set);
    await settled(stage);
  }
}
