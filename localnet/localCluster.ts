import * as ClusterConfig from "../src/protocol/ClusterConfig.ts";

/** The epoch length for runs with `--blocks`. It is short so that the committee changes within a few blocks. */
export const SHORT_EPOCH_BLOCKS = 10;
/** The epoch length for a network that runs until it is interrupted. */
export const EPOCH_BLOCKS = 100;
export const CLUSTER_NAME = "crema-local";
export const L1_CHAIN_ID = 31_337;
/** Seconds between L1 blocks. */
export const L1_BLOCK_SECONDS = 1;

/** The cluster config of a network on one machine: L1 blocks every second, final two blocks later. */
export function localClusterConfig(
  genesisTimeMs: number,
  epochLength: number,
  changes: Partial<ClusterConfig.ClusterConfig> = {},
): ClusterConfig.ClusterConfig {
  return ClusterConfig.parse({
    name: CLUSTER_NAME,
    l1ChainId: L1_CHAIN_ID,
    genesisTimeMs,
    epochLength,
    // Five nodes share this machine's cores, so the timeouts are generous. They only matter when a leader fails.
    deltaMs: 1_000,
    emptyBlockDelayMs: 400,
    timeoutGrowthPercent: 150,
    timeoutMaxMs: 10_000,
    skipTimeoutMs: 5_000,
    maxClockDriftMs: 2_000,
    maxAnchorLag: 30,
    l1Finality: { mode: "finalized" },
    voteWindow: 64,
    inlineTotalBytesMax: 768 * 1024,
    shards: [],
    freeBytesPerSecond: 800_000,
    limits: {
      // A rollup submits an entire block as one transaction.
      transactionBytesMax: 2 * 1024 * 1024,
      transactionsMax: 10_000,
      namespacesMax: 100,
      payloadBytesMax: 8 * 1024 * 1024,
    },
    ...changes,
  });
}
