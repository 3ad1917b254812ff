import type { Scenario } from "./scenario.ts";

/** Blocks that take several entries, and leaving and returning to Crema. */
export const CHAIN_SCENARIOS: readonly Scenario[] = [];
