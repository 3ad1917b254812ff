import { createTotals, createUnseat } from "./attendance.ts";
import { withinBlock, type Draft } from "./drafts.ts";
import type { ClientSources, ScheduledDuty, Sources, State } from "./duty.ts";
import { createEvidence } from "./evidence.ts";
import { createFollow, type FollowSources } from "./follow.ts";
import { createCopyFreeze, freeze, freezeByHistory, freezeSlashed } from "./freeze.ts";
import { Installation } from "./install.ts";
import { LeaseContracts } from "./leaseContracts.ts";
import { recordOutage } from "./outage.ts";
import { createPost } from "./post.ts";
import { createProofProbe } from "./proofProbe.ts";
import { createResume } from "./resume.ts";
import { createPay, rotate, settle } from "./stakeTable.ts";
import { createFreezeStalled } from "./stall.ts";
import { yielding } from "./yielding.ts";

/** The interval in rounds for duties that make many requests or are due only daily. Providers charge per request. */
const INFREQUENT_ROUNDS = 3;

interface Entry<S> {
  readonly name: string;
  readonly duty: (state: State, sources: S) => Promise<readonly Draft[]>;
  readonly everyRounds?: number;
  /** END-3: money can still leave a retired deployment, and offences still count. All other duties end with it. */
  readonly outlivesClient?: boolean;
}

function withSources<S>(entries: readonly Entry<S>[], sources: S): readonly ScheduledDuty[] {
  return entries.map(({ duty, outlivesClient = false, ...entry }) => ({
    ...entry,
    draft: async (state) => {
      if (state.client.isRetired === true && !outlivesClient) return [];
      return (await duty(state, sources)).map((draft) => withinBlock(draft, state.head.gasLimit));
    },
  }));
}

/** The duties on L1, in the order in which a round runs them. */
export function createDuties(sources: Sources): readonly ScheduledDuty[] {
  const installation = new Installation();
  const leases = new LeaseContracts();
  const lasting = { everyRounds: INFREQUENT_ROUNDS, outlivesClient: true };
  const duties: readonly Entry<Sources>[] = [
    { name: "install", duty: installation.duty },
    { name: "freeze", duty: freeze },
    { name: "post", duty: createPost(installation) },
    { name: "evidence", duty: createEvidence(), outlivesClient: true },
    { name: "resume", duty: createResume(installation) },
    { name: "rotate", duty: yielding("rotate", rotate) },
    { name: "freeze by history", duty: freezeByHistory, everyRounds: 2 },
    { name: "freeze slashed", duty: freezeSlashed, everyRounds: INFREQUENT_ROUNDS },
    { name: "freeze stalled", duty: createFreezeStalled(), everyRounds: INFREQUENT_ROUNDS },
    { name: "outage", duty: recordOutage, ...lasting },
    { name: "settle", duty: settle, ...lasting },
    { name: "totals", duty: yielding("totals", createTotals(leases)), ...lasting },
    { name: "pay", duty: yielding("pay", createPay(leases)), ...lasting },
    { name: "unseat", duty: yielding("unseat", createUnseat()), everyRounds: INFREQUENT_ROUNDS },
    { name: "copy freeze", duty: createCopyFreeze(installation), everyRounds: INFREQUENT_ROUNDS },
  ];
  return withSources(duties, sources);
}

/** The duties on another chain. */
export function createRemoteDuties(sources: ClientSources, l1: FollowSources): readonly ScheduledDuty[] {
  const installation = new Installation();
  const duties: readonly Entry<ClientSources>[] = [
    { name: "follow L1", duty: createFollow(installation, l1) },
    { name: "probe proofs", duty: createProofProbe(l1) },
    { name: "install", duty: installation.duty },
    { name: "freeze", duty: freeze },
    { name: "post", duty: createPost(installation) },
    { name: "freeze by history", duty: freezeByHistory, everyRounds: 2 },
    { name: "copy freeze", duty: createCopyFreeze(installation), everyRounds: INFREQUENT_ROUNDS },
  ];
  return withSources(duties, sources);
}
