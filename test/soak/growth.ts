import { percentile } from "../../localnet/chainWatch.ts";

/** How much a process grew in the second half of a run. */
export interface Growth {
  readonly name: string;
  readonly halfwayBytes: number;
  readonly endBytes: number;
  readonly percent: number;
}

export const GROWTH_PERCENT_MAX = 10;
/** Memory rises and falls with garbage collection, so each figure is the median over this share of the run. */
const WINDOW_SHARE = 0.1;

/** `samples` are taken at even intervals over the whole run. */
export function growthOf(name: string, samples: readonly number[]): Growth {
  const width = Math.ceil(samples.length * WINDOW_SHARE);
  const before = (end: number): number => percentile(samples.slice(Math.max(0, end - width), end), 0.5);
  const [halfwayBytes, endBytes] = [before(Math.ceil(samples.length / 2)), before(samples.length)];
  const percent = halfwayBytes === 0 ? 0 : Math.round((endBytes / halfwayBytes - 1) * 1_000) / 10;
  return { name, halfwayBytes, endBytes, percent };
}
