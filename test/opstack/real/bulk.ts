import { setTimeout as delay } from "node:timers/promises";

import { systemRandom } from "../../../src/base/runtime/random.ts";
import { NamespaceId } from "../../../src/protocol/scalars.ts";
import { GAP_MS_MAX, LARGE_THROTTLE, type Scenario } from "./scenario.ts";
import { forceBlock, restartBatcher, sendData, settled } from "./steps.ts";
import { blocks } from "./world.ts";

/** Scenarios that put megabytes into the namespace. Every sidecar that starts afterwards has to read them. */
export const BULK_SCENARIOS: readonly Scenario[] = [
  {
    name: "full-namespace",
    what: "a stranger fills the chain's namespace with rubbish and old blocks",
    run: async (stage, during) => {
      const stranger = await stage.network.client(1, { leases: [] });
      const namespace = NamespaceId(BigInt(stage.chain.spec.chainId));
      let isRunning = true;
      let entries = 0;
      const old: Uint8Array[] = [];
      const { height } = await stranger.status();
      const control = new AbortController();
      const collect = async (): Promise<void> => {
        for await (const { transactions } of stranger.follow(namespace, { from: height, signal: control.signal })) {
          old.push(...transactions.map(({ data }) => data));
          if (old.length > 10) return;
        }
      };
      const write = async (index: number): Promise<void> => {
        while (isRunning) {
          const repeated = old[(index + entries) % 20];
          // An extra byte makes it a distinct transaction.
          const data = repeated ? new Uint8Array([...repeated, index]) : systemRandom.bytes(100_000);
          await stranger.enqueue(namespace, data, { timeoutMs: 2_000 }).then(
            () => entries++,
            () => delay(50),
          );
        }
      };
      await during(async () => {
        const writing = [collect(), ...[1, 2, 3, 4].map(write)];
        await blocks(stage, 20);
        isRunning = false;
        control.abort();
        await Promise.allSettled(writing);
      });
      stage.say(`the stranger had ${String(entries)} entries taken`);
      await settled(stage);
    },
  },
  {
    name: "large-block",
    what: "a block of 1 MB",
    // The block uses ten seconds' worth of the chain's lease.
    gapMsMax: 10_000 + GAP_MS_MAX,
    run: async (stage, during) => {
      await restartBatcher(stage, LARGE_THROTTLE);
      await during(async () => {
        await forceBlock(stage, "random data", 1_000_000, async () =>
          Math.max(...(await sendData(stage, stage.spare, 9, 120_000))),
        );
        await blocks(stage, 3);
      });
      await settled(stage);
    },
  },
];
