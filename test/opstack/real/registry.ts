import { CHAIN_SCENARIOS } from "./chainScenarios.ts";
import { FLASHBLOCKS_SCENARIOS } from "./flashblocksScenarios.ts";
import { FORK_SCENARIOS } from "./forkScenarios.ts";
import { ORDER_SCENARIOS } from "./orderScenarios.ts";
import type { Scenario } from "./scenario.ts";
import { FAULT_SCENARIOS } from "./scenarios.ts";

/** Those that share a chain run first, in this order. */
export const SCENARIOS: readonly Scenario[] = [
  ...FAULT_SCENARIOS,
  ...FORK_SCENARIOS,
  ...CHAIN_SCENARIOS,
  ...ORDER_SCENARIOS,
  ...FLASHBLOCKS_SCENARIOS,
];
