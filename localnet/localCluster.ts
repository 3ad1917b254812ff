import { fileURLToPath } from "node:url";

import * as z from "zod";

import { readYamlFile } from "../src/base/config/yamlDocument.ts";
import * as ClusterConfig from "../src/protocol/ClusterConfig.ts";

/** The epoch length for runs with `--blocks`. It is short so that the committee changes within a few blocks. */
export const SHORT_EPOCH_BLOCKS = 10;
/** The epoch length for a network that runs until it is interrupted. */
export const EPOCH_BLOCKS = 100;
export const CLUSTER_NAME = "crema-local";
export const L1_CHAIN_ID = 31_337;
/** Seconds between L1 blocks. */
export const L1_BLOCK_SECONDS = 1;

/** The template for new deployments. */
const SHIPPED = fileURLToPath(new URL("../deploy/cluster.yaml", import.meta.url));

/**
 * The cluster config of a network on one machine, whose L1 has a block every second. Only the identity and the timing are
 * local. The rest is what we ship for mainnet, so that a rollup meets every limit in its own tests. The network starts at
 * version 1 of the protocol, so that programs of the first release can join it.
 */
export function localClusterConfig(
  genesisTimeMs: number,
  epochLength: number,
  changes: Partial<ClusterConfig.ClusterConfig> = {},
): ClusterConfig.ClusterConfig {
  const shipped = z.looseObject({}).parse(readYamlFile(SHIPPED));
  delete shipped["protocolVersion"];
  return ClusterConfig.parse({
    ...shipped,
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
    ...changes,
  });
}
