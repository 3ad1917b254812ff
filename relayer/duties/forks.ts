import * as Header from "../../src/protocol/Header.ts";
import type { FinalizedHeader } from "../../src/protocol/lightclient/finalizedHeader.ts";
import type { ForkProof } from "../../src/protocol/lightclient/proofs.ts";
import { Epoch } from "../../src/protocol/scalars.ts";
import type { Nodes } from "../nodes/nodes.ts";

/** Two final blocks from the same committee that cannot be on the same chain. */
export interface Fork {
  readonly lower: FinalizedHeader;
  readonly higher: FinalizedHeader;
  /** Proves the ancestor of `higher` at the height of `lower`. Undefined if the headers alone prove the fork. */
  readonly proof: ForkProof | undefined;
}

/** The maximum number of pairs compared in a round. Each pair costs a request to every node. */
export const PAIRS_MAX = 8;
/** How many epochs to search for a committee's handover: two weeks, which is how long L1 trusts a committee. */
const EPOCHS_BACK = 4_096n;

type Chain = Pick<Nodes, "changes" | "inHistory">;

/** FORK-1: finds two final blocks from the same committee whose headers contradict each other. */
export function findFork(offered: readonly FinalizedHeader[]): Fork | undefined {
  for (const [index, one] of offered.entries()) {
    for (const another of offered.slice(index + 1)) {
      const [lower, higher] = inOrder(one, another);
      if (contradict(lower.header, higher.header)) return { lower, higher, proof: undefined };
    }
  }
  return undefined;
}

/** FORK-2: compares the highest block, which comes first, with the others, using proofs and handovers from the nodes. */
export async function findDeepFork(offered: readonly FinalizedHeader[], chain: Chain): Promise<Fork | undefined> {
  const [highest, ...others] = offered;
  if (highest === undefined) return undefined;
  for (const other of others.slice(0, PAIRS_MAX)) {
    const fork = await compare(other, highest, chain);
    if (fork !== undefined) return fork;
  }
  return undefined;
}

/** L1 may not have the later committee's keys, so the earlier committee's handover stands in for the later block. */
async function compare(one: FinalizedHeader, another: FinalizedHeader, chain: Chain): Promise<Fork | undefined> {
  const [older, newer] = one.header.committee <= another.header.committee ? [one, another] : [another, one];
  const { committee } = older.header;
  const { epoch } = newer.header;
  const from = Epoch(epoch > EPOCHS_BACK ? epoch - EPOCHS_BACK : 1n);
  const against = committee === newer.header.committee ? [newer] : await chain.changes(committee, from);
  for (const finalized of against) {
    const [lower, higher] = inOrder(older, finalized);
    if (contradict(lower.header, higher.header)) return { lower, higher, proof: undefined };
    const proof = await differs(lower.header, higher.header, chain);
    if (proof !== undefined) return { lower, higher, proof };
  }
  return undefined;
}

async function differs(low: Header.Header, high: Header.Header, chain: Chain): Promise<ForkProof | undefined> {
  if (low.height === high.height || low.committee !== high.committee) return undefined;
  const other = await chain.inHistory(low.height, high);
  const otherBlock = other === undefined ? undefined : Header.hash(other.header);
  if (other === undefined || otherBlock === undefined || otherBlock === Header.hash(low)) return undefined;
  return { otherBlock, path: other.path };
}

/** Whether a committee signed two blocks at the same height, or a block after its handover to another committee. */
function contradict(low: Header.Header, high: Header.Header): boolean {
  if (low.committee !== high.committee) return false;
  if (low.height === high.height) return Header.hash(low) !== Header.hash(high);
  return Header.isHandover(low) && low.nextCommittee !== low.committee;
}

function inOrder(one: FinalizedHeader, another: FinalizedHeader): readonly [FinalizedHeader, FinalizedHeader] {
  return one.header.height <= another.header.height ? [one, another] : [another, one];
}
