import { BULK_SCENARIOS } from "./bulk.ts";
import { CHAIN_SCENARIOS } from "./chainScenarios.ts";
import { FOLLOW_SOURCE, THROTTLE } from "./companions.ts";
import { FLASHBLOCKS_SCENARIOS } from "./flashblocksScenarios.ts";
import { FORK_SCENARIOS } from "./forkScenarios.ts";
import { ORDER_SCENARIOS } from "./orderScenarios.ts";
import { P2P_FOLLOWER } from "./p2p.ts";
import type { Scenario } from "./scenario.ts";
import { FAULT_SCENARIOS } from "./scenarios.ts";

/** Those that share a chain run first, in this order. */
export const SCENARIOS: readonly Scenario[] = [
  ...FAULT_SCENARIOS,
  FOLLOW_SOURCE,
  P2P_FOLLOWER,
  ...FORK_SCENARIOS,
  ...CHAIN_SCENARIOS,
  ...ORDER_SCENARIOS,
  ...FLASHBLOCKS_SCENARIOS,
  // Before the scenario that lifts the throttle.
  THROTTLE,
  ...BULK_SCENARIOS,
];
