/** The OP Stack's forks in their order, named as in op-node's rollup config. */
export const FORKS = [
  "regolith",
  "canyon",
  "delta",
  "ecotone",
  "fjord",
  "granite",
  "holocene",
  "isthmus",
  "jovian",
  "karst",
  "lagoon",
] as const;
export type Fork = (typeof FORKS)[number];

/** Seconds by fork. */
export type ForkTimes = Readonly<Partial<Record<Fork, number>>>;

/** Which forks a new chain has, and when. */
export interface ForkPlan {
  /** The chain's last fork. */
  readonly newest: Fork;
  /** How long after genesis a fork activates. One that is not listed activates with the fork before it. */
  readonly afterSeconds: ForkTimes;
}

/** Returns the activation times in Unix seconds, where 0 means at genesis. */
export function scheduleOf({ newest, afterSeconds }: ForkPlan, genesisSeconds: number): ForkTimes {
  const times: Partial<Record<Fork, number>> = {};
  let time = 0;
  for (const fork of FORKS.slice(0, FORKS.indexOf(newest) + 1)) {
    const delay = afterSeconds[fork] ?? 0;
    if (delay > 0) time = Math.max(time, genesisSeconds + delay);
    times[fork] = time;
  }
  return times;
}

/** The schedule of a node that has missed every upgrade since genesis. */
export function atGenesis(times: ForkTimes): ForkTimes {
  return Object.fromEntries(Object.entries(times).filter(([, time]) => time === 0));
}
