import type { Settings } from "../chain/settings.ts";
import { SWITCHES } from "../chain/switches.ts";

/** A fork that begins at different times in the settings and in op-node. */
export interface ForkDifference {
  readonly fork: string;
  /** The earlier of the two times, in seconds since 1970. */
  readonly from: bigint;
}

/** The earliest difference between the settings and op-node's rollup config, if any. */
export function forkDifference(
  { forks }: Pick<Settings, "forks">,
  nodes: ReadonlyMap<string, bigint>,
): ForkDifference | undefined {
  let found: ForkDifference | undefined;
  for (const fork of new Set([...Object.keys(forks), ...nodes.keys()])) {
    if (SWITCHES.has(fork)) continue;
    const own = forks[fork];
    const [wanted, given] = [own === undefined ? undefined : BigInt(own), nodes.get(fork)];
    if (wanted === given) continue;
    const from = wanted === undefined || (given !== undefined && given < wanted) ? given : wanted;
    if (from !== undefined && (found === undefined || from < found.from)) found = { fork, from };
  }
  return found;
}
