import type { Scenario } from "./scenario.ts";

/** Forks that the sidecar does not know. */
export const FORK_SCENARIOS: readonly Scenario[] = [];
