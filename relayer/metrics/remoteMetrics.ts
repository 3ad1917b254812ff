import { Gauge, type Registry } from "@prometheus-io/client";

import { systemClock, type Clock } from "../../src/base/runtime/clock.ts";
import { createMetrics, type Metrics } from "./metrics.ts";

/** Metrics of light clients on other chains, labelled by chain id. */
export function createRemoteMetrics(registry: Registry, clock: Clock = systemClock): (chainId: bigint) => Metrics {
  const gauge = (name: string, help: string): Gauge<"chain"> =>
    new Gauge({ name: `crema_relayer_remote_${name}`, help, labelNames: ["chain"], registers: [registry] });
  const height = gauge("height", "Height of the checkpoint on another chain");
  const age = gauge("age_seconds", "Age of the checkpoint on another chain");
  const frozen = gauge("frozen", "1 if the light client on another chain is frozen");
  const balance = gauge("balance_ether", "Balance of the relayer's account on another chain");
  const cost = gauge("ether_per_day", "Cost of the relayer's transactions on another chain in the last day");

  return (chainId) => {
    const chain = { chain: chainId.toString() };
    // The chain's remaining metrics go to a registry that is not exported.
    const own = createMetrics(clock, false);
    return {
      ...own,
      progress: (state, nowMs) => {
        if (state === undefined) return;
        height.set(chain, Number(state.client.height));
        frozen.set(chain, state.client.frozen ? 1 : 0);
        age.set(chain, Math.max(0, nowMs / 1000 - Number(state.client.freshAt)));
      },
      balance: (wei) => {
        balance.set(chain, Number(wei) / 1e18);
      },
      cost: ({ wei }) => {
        cost.set(chain, Number(wei) / 1e18);
      },
    };
  };
}
