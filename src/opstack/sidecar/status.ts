import { describeProblems } from "../../program/problems.ts";
import type { Confirmed } from "./confirmed.ts";
import type { SyncStatus } from "./opNode.ts";

export interface StatusPorts {
  readonly confirmed: Confirmed | undefined;
  readonly opNode: SyncStatus | undefined;
  readonly isChecker: boolean;
  readonly isSequencer: boolean;
  readonly isOffering: boolean;
  readonly hasUnconfirmedHead: boolean;
  readonly halted: string | undefined;
  /** The last reason why another checker did not sign. */
  readonly refusal: string | undefined;
  /** What is failing, with the causes. */
  readonly problems: readonly string[];
}

/** One sentence about what the sidecar is doing. */
export function describe(ports: StatusPorts): string {
  const { confirmed, opNode, isChecker, isSequencer, isOffering, hasUnconfirmedHead, halted, refusal, problems } =
    ports;
  if (halted !== undefined) return `Halted because ${halted}. See "crema op-sidecar restart".`;
  if (problems.length > 0) return describeProblems(problems);
  if (confirmed === undefined || opNode === undefined)
    return "Starting: asking op-node and Crema where the chain stands.";
  const head = String(confirmed.head.number);
  if (!confirmed.isCaughtUp) return `Reading the chain's namespace, currently at block ${head}.`;
  if (confirmed.settings === undefined) {
    return "Waiting for the chain's settings: the owner has not published them, or 'owner' is set to the wrong key.";
  }
  if (!confirmed.hasBegun) {
    return `Waiting for settings that name a block to continue from: block ${head} was never confirmed.`;
  }
  if (hasUnconfirmedHead) {
    return `op-node's newest block ${String(opNode.unsafe.number)} is not confirmed: rewind its execution client to ${head}.`;
  }
  if (isOffering && refusal !== undefined) return `Waiting for another checker's signature: ${refusal}.`;
  if (isOffering) return `Confirming block ${String(confirmed.head.number + 1n)}.`;
  if (opNode.unsafe.number < confirmed.head.number) {
    return `op-node is catching up: it has block ${String(opNode.unsafe.number)} of ${head}.`;
  }
  if (isSequencer && !isChecker)
    return "op-node may build blocks, but this sidecar's key is not in the chain's settings.";
  return isSequencer
    ? `Waiting for op-node to build the block after ${head}.`
    : `Following the chain at block ${head}.`;
}
