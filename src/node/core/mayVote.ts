import type { LightClientState } from "../../l1/follower/l1View.ts";
import type { KnownLightClientState } from "../chain/records.ts";

/**
 * This function decides whether a node may take part in an epoch at all. `consensus/safety.ts` then decides each vote.
 * `permission.ts` gathers the facts, before the node takes its seat and again whenever one of them may have changed.
 */

export interface VotingFacts {
  /** The light client's state on L1. It is `unknown` until this process has read L1. */
  readonly lightClient: LightClientState;
  /** What `stateToStore` gave when L1 was last read, by any process. Undefined if the block store is new. */
  readonly storedLightClient: KnownLightClientState | undefined;
  /** L1 has applied a resume that this node has not. */
  readonly isResumeDue: boolean;
  /** This node has signed a resume of a later epoch, or is about to. */
  readonly isPledged: boolean;
  /** This node has seen conflicting finalizations, and no resume since. */
  readonly isForked: boolean;
  /** Another node of this validator is the active one. */
  readonly isStandby: boolean;
  /** The chain has reached the height at which the deployment retires. */
  readonly hasEnded?: boolean;
}

/**
 * SAFE-7: only while the light client on L1 is live, and only on the validator's active node.
 * RESUME-5: not on a branch that L1 has abandoned.
 * RESUME-2: not below the epoch of a resume that this node has signed.
 * ACC-3: not after a fork.
 * END-5: not above the last block.
 */
export function mayVote(facts: VotingFacts): boolean {
  const { isResumeDue, isPledged, isForked, isStandby, hasEnded = false } = facts;
  return lastKnownState(facts) === "live" && !isResumeDue && !isPledged && !isForked && !isStandby && !hasEnded;
}

/** ETH-14: a restart neither grants nor withdraws permission. A node that has never read L1 has none. */
function lastKnownState({ lightClient, storedLightClient }: VotingFacts): KnownLightClientState | undefined {
  return lightClient === "unknown" ? storedLightClient : lightClient;
}

/**
 * ETH-14: the state on which the next process votes until it has read L1. That process cannot see a resume that is due,
 * so a light client that such a resume has revived is stored as expired. So is one that is ending, because that process
 * would not know the last height.
 */
export function stateToStore(
  lightClient: KnownLightClientState,
  isResumeDue: boolean,
  isEnding = false,
): KnownLightClientState {
  return isResumeDue || isEnding ? "expired" : lightClient;
}
