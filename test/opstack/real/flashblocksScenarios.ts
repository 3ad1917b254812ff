import type { Scenario } from "./scenario.ts";

/** Chains that stream Flashblocks. */
export const FLASHBLOCKS_SCENARIOS: readonly Scenario[] = [];
