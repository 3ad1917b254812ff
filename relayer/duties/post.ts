import { isHandover } from "../../src/protocol/Header.ts";
import type { FinalizedHeader } from "../../src/protocol/lightclient/finalizedHeader.ts";
import { PRIORITY, type Draft } from "./drafts.ts";
import type { ClientDuty, ClientSources, State } from "./duty.ts";
import { encodeAdvance } from "./encode.ts";
import type { Installation } from "./install.ts";
import { nextPost, type Post } from "./nextPost.ts";

/** A block has room for more than a hundred `advance` calls. The relayer does not pay for one that is bloated far beyond that. */
const ADVANCES_PER_BLOCK = 20n;

export function advanceGasMax(blockGasLimit: bigint): bigint {
  return blockGasLimit / ADVANCES_PER_BLOCK;
}

/** Decides which block to post now, if any. */
export async function decidePost(
  { client, head, final }: State,
  {
    nodes,
    policy,
    hasLastFailed,
    isAdvanceAsked,
  }: Pick<ClientSources, "nodes" | "policy" | "hasLastFailed" | "isAdvanceAsked">,
): Promise<Post> {
  const { lastHeight } = client;
  const [highest] = final;
  // END-5: nodes of release 0.1.0 go on beyond the last block, and no chain may get those blocks.
  const isBeyond = lastHeight !== undefined && highest !== undefined && highest.header.height > lastHeight;
  if (isBeyond && client.height >= lastHeight) return { kind: "none", reason: "the last block is posted" };
  const [newest] = isBeyond ? await nodes.finalizedAt(lastHeight) : final;
  if (newest === undefined) return { kind: "none", reason: "no node has a final block" };
  const { committee: installed } = client;
  const { header } = newest;
  const post = isAdvanceAsked()
    ? { ...policy.post, everyBlocks: 1n }
    : { ...policy.post, isByAge: hasLastFailed(groupOf(newest)) };
  if (header.committee === installed) {
    const change = isHandover(header) && header.nextCommittee !== installed ? newest : undefined;
    return nextPost(client, { newest, change }, post, head.time);
  }
  const [change] = await nodes.changes(installed, client.epoch);
  return nextPost(client, { newest, change }, post, head.time);
}

/** POST-1 and POST-2: posts a final block, after the committees that L1 needs for it are installed. */
export function createPost(installation: Installation): ClientDuty {
  return async (state, sources) => {
    const decision = await decidePost(state, sources);
    if (decision.kind === "none" || sources.isBusy(groupOf(decision.finalized))) return [];
    const { header } = decision.finalized;
    const needed = isHandover(header) ? [header.committee, header.nextCommittee] : [header.committee];
    const { drafts, isComplete } = await installation.of(needed, sources);
    return isComplete ? [...drafts, draftOf(decision, state, sources)] : drafts;
  };
}

/** A committee's blocks replace each other, but the next committee's blocks must not replace its handover. */
function groupOf({ header }: FinalizedHeader): string {
  return `light-client-${header.committee.toString()}`;
}

function draftOf(
  post: Extract<Post, { finalized: FinalizedHeader }>,
  { head }: State,
  { contracts }: ClientSources,
): Draft {
  const { header } = post.finalized;
  const isChange = post.kind === "handover";
  return {
    label: isChange ? `handover-${header.epoch.toString()}` : `advance-${header.height.toString()}`,
    group: groupOf(post.finalized),
    rank: header.height,
    priority: isChange ? PRIORITY.handover : PRIORITY.advance,
    to: contracts.lightClient,
    data: encodeAdvance(post.finalized),
    gasMax: advanceGasMax(head.gasLimit),
    urgentAtMs: post.urgentAtMs,
  };
}
