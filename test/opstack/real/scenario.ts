import type { ChainOptions } from "../../../localnet/opStack/chain.ts";
import type { Stage } from "./world.ts";

/** Marks the part of a scenario in which the fault is active. Gaps between blocks are measured only there. */
export type During = (act: () => Promise<void>) => Promise<void>;

export interface Scenario {
  readonly name: string;
  /** One line for `--list`. */
  readonly what: string;
  /** Set if the scenario needs its own chain. */
  readonly chain?: Partial<ChainOptions>;
  /** The longest time that readers may wait for a block. Defaults to `GAP_MS_MAX`. */
  readonly gapMsMax?: number;
  /** The scenario abandons confirmed blocks on purpose, so it runs only when selected by name. */
  readonly givesUp?: boolean;
  readonly run: (stage: Stage, during: During) => Promise<void>;
}

/** Five block times. A failover takes about two. */
export const GAP_MS_MAX = 5_000;
/** Three block times. */
export const FORK_GAP_MS_MAX = 3_000;

/** A block of 1 MB of random data needs 43 million gas, and must pass Jovian's limit on compressed bytes. */
export const LARGE_LIMITS = { gasLimit: 60_000_000, daFootprintGasScalar: 40 };
/** By default, op-batcher has the sequencers keep each block below 130,000 compressed bytes. */
export const LARGE_THROTTLE = ["--throttle.block-size-upper-limit", "2000000"];
/** The options of a chain that can build a block of 1 MB. */
export const LARGE_BLOCKS: Partial<ChainOptions> = { ...LARGE_LIMITS, batcherFlags: LARGE_THROTTLE };
