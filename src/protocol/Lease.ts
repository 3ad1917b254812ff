import type { ClusterConfig } from "./ClusterConfig.ts";
import type { NamespaceId } from "./scalars.ts";

/** Bandwidth that was sold on L1. */
export interface Lease {
  readonly id: bigint;
  readonly namespace: NamespaceId;
  /** Ed25519 public key, 32 bytes. */
  readonly submitter: Uint8Array;
  readonly bytesPerSecond: number;
  /** The lease period, in milliseconds since the Unix epoch. */
  readonly fromMs: bigint;
  readonly untilMs: bigint;
}

/** UPGRADE-14: the id of the first lease that a `Leases` contract sells. The original contract has the number 0. */
export function firstIdOf(contract: number): bigint {
  return (BigInt(contract) << 32n) + 1n;
}

/** The number of the contract that has sold a lease. */
export function contractOf(id: bigint): number {
  return Number((id - 1n) >> 32n);
}

/** The chain id of anvil and Hardhat. No real network has it. */
export const LOCAL_CHAIN_ID = 31_337;
const LOCAL_CLUSTER_NAME = "crema-local";

/**
 * LEASE-11: the leases as a network's nodes honour them. On a local network, nobody waits for a lease's first day. The
 * name and the chain id are both fixed at genesis, so all nodes agree, and no setting can turn this on elsewhere.
 */
export function honoured(
  leases: readonly Lease[],
  cluster: Pick<ClusterConfig, "name" | "l1ChainId">,
): readonly Lease[] {
  const isLocal = cluster.name === LOCAL_CLUSTER_NAME && cluster.l1ChainId === LOCAL_CHAIN_ID;
  return isLocal ? leases.map((lease) => ({ ...lease, fromMs: 0n })) : leases;
}
