import type { FinalizedHeader } from "../../src/protocol/lightclient/finalizedHeader.ts";
import { isHalted, type ClientState } from "../l1/reader.ts";

/** Determines when a final block is worth posting. */
export interface PostPolicy {
  /** Post when L1 is this many blocks behind ... */
  readonly everyBlocks: bigint;
  /** ... or when its checkpoint is this old. */
  readonly everySeconds: bigint;
  /** The urgent fee ceiling applies once the checkpoint is this old. */
  readonly deadlineSeconds: bigint;
  /** POST-3: set if another relayer is faster. Only the checkpoint's age then triggers a post. */
  readonly isByAge?: boolean;
}

/** The candidate blocks reported by the nodes. */
export interface Offer {
  readonly newest: FinalizedHeader;
  /** The handover from the committee that L1 has installed to another one; undefined if there is none yet. */
  readonly change: FinalizedHeader | undefined;
}

export type Post =
  | { readonly kind: "handover" | "advance"; readonly finalized: FinalizedHeader; readonly urgentAtMs: number }
  | { readonly kind: "none"; readonly reason: string };

/**
 * POST-1: chooses the final block to post next. A handover to another committee has priority and is posted immediately,
 * and so is a deployment's last block. Otherwise only the newest block is posted, once the policy says that it is due.
 */
export function nextPost(client: ClientState, offer: Offer, policy: PostPolicy, l1Seconds: bigint): Post {
  if (isHalted(client, l1Seconds)) {
    return { kind: "none", reason: `the light client is ${client.frozen ? "frozen" : "expired"}` };
  }
  const installed = client.committee;
  const urgentAtMs = Number((client.freshAt + policy.deadlineSeconds) * 1000n);
  const change = offer.change;
  if (change !== undefined && change.header.committee === installed && change.header.height > client.height) {
    return { kind: "handover", finalized: change, urgentAtMs };
  }
  const { header } = offer.newest;
  if (header.height <= client.height) return { kind: "none", reason: "already on L1" };
  if (header.committee !== installed) {
    return { kind: "none", reason: `no node serves the handover of committee ${installed.toString()}` };
  }
  if (header.height === client.lastHeight) return { kind: "handover", finalized: offer.newest, urgentAtMs };
  if (!isDue(client, header.height, policy, l1Seconds)) return { kind: "none", reason: "not due" };
  return { kind: "advance", finalized: offer.newest, urgentAtMs };
}

/** POST-2: whether the operator's policy calls for a new checkpoint. */
function isDue(client: ClientState, height: bigint, policy: PostPolicy, l1Seconds: bigint): boolean {
  if (client.height === 0n) return true;
  const age = l1Seconds > client.freshAt ? l1Seconds - client.freshAt : 0n;
  const isByBlocks = policy.isByAge !== true && height - client.height >= policy.everyBlocks;
  return isByBlocks || age >= policy.everySeconds;
}
