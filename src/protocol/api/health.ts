import type { Hash } from "../../base/crypto/hash.ts";
import type { CommitteeId, Epoch, Height, ValidatorId, View } from "../scalars.ts";

export interface NodeStatus {
  readonly genesisHash: Hash;
  readonly l1ChainId: bigint;
  /** L1 contract that holds the stake, lower-case 0x address; part of every signing domain. */
  readonly stakeTable: string;
  /** Absent on an observer, which has no key. */
  readonly validator?: ValidatorId;
  /** `height`, `hash` and `timestamp` describe the latest final block. */
  readonly height: Height;
  readonly hash: Hash;
  /** In milliseconds. */
  readonly timestamp: bigint;
  readonly epoch: Epoch;
  readonly view: View;
  readonly committee: CommitteeId;
  /** Oldest height whose payload is still served. */
  readonly oldestHeight: Height;
  readonly l1Number: bigint;
  readonly peers: number;
  readonly mempool: { readonly transactions: number; readonly bytes: number };
  /** Why the node is not ready; absent if it is. */
  readonly notReady?: string;
}

/** A node's role in the network and its current problems. */
export interface Health {
  readonly duty: Duty;
  /** The validator that registered this node's key on L1. */
  readonly validator?: ValidatorId;
  /** Whether the node has voted recently and other nodes accept its votes. */
  readonly isVoting: boolean;
  /** The root cause comes first. A node without problems is ready. */
  readonly problems: readonly HealthProblem[];
}

export const DUTIES = [
  /** The node follows the chain without a key. */
  "observer",
  /** L1 has no active validator with the node's key. */
  "unregistered",
  "without-seat",
  /** Another node is voting for this validator. This node follows the chain, ready to take over. */
  "standby",
  /** The node votes as soon as the next committee takes over. */
  "elected",
  "member",
] as const;
export type Duty = (typeof DUTIES)[number];

export interface HealthProblem {
  /** A machine-readable code whose meaning never changes. */
  readonly code: string;
  /** What is wrong and how the operator can fix it. Both texts are public. */
  readonly message: string;
  readonly remedy: string;
  /** The problem does not go away by itself. */
  readonly isLasting: boolean;
}
