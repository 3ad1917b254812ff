import * as Committee from "../../../../src/protocol/Committee.ts";
import * as Header from "../../../../src/protocol/Header.ts";
import type { FinalizedHeader } from "../../../../src/protocol/lightclient/finalizedHeader.ts";
import { isInHistory, type ForkProof } from "../../../../src/protocol/lightclient/proofs.ts";
import { CommitteeId } from "../../../../src/protocol/scalars.ts";
import { checkFinalization } from "./advance.ts";
import {
  checkNumbering,
  checkTrusted,
  installedCommittee,
  refused,
  type Fault,
  type L1,
  type Outcome,
  type Setting,
  type State,
} from "./lightClient.ts";

/** The client freezes on a proven fork, or when its committee has lost a third of its weight to slashing. */

/** How long a new committee has to replace a slashed one before the client can be frozen. */
const SLASHED_SECONDS = 86_400n;

/**
 * FINAL-1: `LightClient.freeze`: two finalizations by trusted committees that cannot belong to one chain. `proof` is
 * needed if the heights differ, unless the lower block hands over to a newer committee than the higher one's.
 */
export function freeze(
  state: State,
  lower: FinalizedHeader,
  higher: FinalizedHeader,
  proof: ForkProof | undefined,
  l1: L1,
  setting: Setting,
): Outcome {
  const fault =
    checkTrustedBlock(state, lower, l1, setting) ??
    checkTrustedBlock(state, higher, l1, setting) ??
    checkFork(lower.header, higher.header, proof);
  return fault === undefined ? frozen(state, l1) : refused(fault);
}

/** FINAL-6: `L1LightClient.freezeSlashed`: a third of the committee's weight was slashed more than a day ago. */
export function freezeSlashed(state: State, l1: L1, setting: Setting): Outcome {
  const installed = installedCommittee(state);
  const committee = l1.committee(installed);
  if (committee === undefined) return refused({ code: "no-committee", committee: installed });
  const fault = checkTrusted(state, committee, l1, setting);
  if (fault !== undefined) return refused(fault);
  const slashed = committee.members.filter((member) => {
    const at = l1.slashedAt(member);
    return at !== undefined && at + SLASHED_SECONDS < l1.nowSeconds;
  });
  const weight = slashed.reduce((sum, member) => sum + member.weight, 0n);
  const total = Committee.totalWeight(committee);
  return 3n * weight >= total ? frozen(state, l1) : refused({ code: "too-little-slashed", weight, total });
}

/** FINAL-2: revokes trust in all existing committees, and deletes every checkpoint except the last hash. */
function frozen(state: State, l1: L1): Outcome {
  const trustedFrom = CommitteeId(l1.newestCommittee + 1n);
  return { ok: true, state: { ...state, trustedFrom, ring: new Map(), pending: undefined } };
}

function checkTrustedBlock(state: State, given: FinalizedHeader, l1: L1, setting: Setting): Fault | undefined {
  const committee = l1.committee(given.header.committee);
  if (committee === undefined) return { code: "no-committee", committee: given.header.committee };
  return (
    checkTrusted(state, committee, l1, setting) ??
    checkNumbering(state, given.header, setting) ??
    checkFinalization(given, committee, setting)
  );
}

function checkFork(low: Header.Header, high: Header.Header, proof: ForkProof | undefined): Fault | undefined {
  let other = Header.hash(high);
  if (low.height < high.height) {
    // No committee finalizes anything above a handover to a newer one.
    if (low.nextCommittee > high.committee) return undefined;
    if (proof === undefined || !isInHistory(proof.otherBlock, low.height, high, proof.path)) {
      return { code: "history-mismatch", committed: high.history };
    }
    other = proof.otherBlock;
  }
  const isFork = low.height <= high.height && other !== Header.hash(low);
  return isFork ? undefined : { code: "no-fork", lower: low.height, higher: high.height };
}
