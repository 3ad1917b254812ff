import * as Committee from "../../../../src/protocol/Committee.ts";
import * as Epochs from "../../../../src/protocol/Epochs.ts";
import * as Header from "../../../../src/protocol/Header.ts";
import * as Checkpoint from "../../../../src/protocol/lightclient/checkpoint.ts";
import { isInHistory, type Path } from "../../../../src/protocol/lightclient/proofs.ts";
import * as Resume from "../../../../src/protocol/Resume.ts";
import type { CommitteeId } from "../../../../src/protocol/scalars.ts";
import { checkTime } from "./advance.ts";
import {
  checkTrusted,
  freshnessOf,
  installedCommittee,
  refused,
  store,
  trustedUntil,
  type Fault,
  type L1,
  type Outcome,
  type Setting,
  type State,
} from "./lightClient.ts";

/** How an expired or frozen client becomes live again: a quorum of a newer committee signs for it, and a delay passes. */

/** A resume as it is posted: the message, its quorum, and the header of the block that it names. */
export interface SignedResume {
  readonly message: Resume.Resume;
  /** Bitmap and aggregate signature as in a certificate. */
  readonly absent: Uint8Array;
  readonly signature: Uint8Array;
  readonly header: Header.Header;
  /** Proves that L1's checkpoint is in the history of `header`. Empty if they are the same block. */
  readonly path: Path;
}

/** FINAL-3: `L1LightClient.resume`: a newer committee's resume becomes pending, replacing any that it supersedes. */
export function resume(state: State, signed: SignedResume, l1: L1, setting: Setting): Outcome {
  const { message, header } = signed;
  const committee = l1.committee(message.committee);
  if (committee === undefined) return refused({ code: "no-committee", committee: message.committee });
  const fault =
    checkHalted(state, l1, setting) ??
    checkNewer(state, message.committee) ??
    checkTrusted(state, committee, l1, setting) ??
    checkEpoch(state, message, header, setting) ??
    checkTime(header, l1, setting) ??
    checkBlock(state, signed) ??
    checkPending(state, message) ??
    checkQuorum(signed, committee, setting);
  if (fault !== undefined) return refused(fault);
  const pending = {
    epoch: message.epoch,
    committee: message.committee,
    applicableAt: l1.nowSeconds + setting.parameters.resumeDelay,
    freshAt: freshnessOf(header, l1),
    checkpoint: Checkpoint.of(header),
  };
  // Confirming the pending resume does not restart its delay. Otherwise, committees could take turns postponing it.
  const { pending: before } = state;
  const isConfirmed = before?.epoch === message.epoch && before.checkpoint.blockHash === message.block;
  const applicableAt = isConfirmed ? before.applicableAt : pending.applicableAt;
  return { ok: true, state: { ...state, pending: { ...pending, applicableAt } } };
}

/** FINAL-4: `L1LightClient.applyResume`: the block becomes the latest checkpoint, and the newest committee takes over. */
export function applyResume(state: State, l1: L1, setting: Setting): Outcome {
  const { pending } = state;
  if (pending === undefined) return refused({ code: "no-pending-resume" });
  const { applicableAt, epoch, checkpoint } = pending;
  const { nowSeconds, newestCommittee } = l1;
  if (nowSeconds < applicableAt) return refused({ code: "resume-not-due", applicableAt, nowSeconds });
  const committee = l1.committee(newestCommittee);
  if (committee === undefined) return refused({ code: "no-committee", committee: newestCommittee });
  const fault = checkTrusted(state, committee, l1, setting);
  if (fault !== undefined) return refused(fault);
  const { height } = checkpoint;
  const epochShift = Epochs.shiftAfter({ epoch, height }, setting.parameters.epochLength);
  // FINAL-2: older committees are not trusted any more.
  const installed = { height, epochShift, committee: committee.id, trustedFrom: committee.id, pending: undefined };
  return { ok: true, state: store({ ...state, ...installed }, checkpoint, pending.freshAt, l1, setting.parameters) };
}

function checkHalted(state: State, l1: L1, { parameters }: Setting): Fault | undefined {
  const installed = installedCommittee(state);
  const committee = l1.committee(installed);
  if (committee === undefined) return { code: "no-committee", committee: installed };
  const until = trustedUntil(state, committee, parameters);
  return l1.nowSeconds < until ? { code: "still-trusted", trustedUntil: until, nowSeconds: l1.nowSeconds } : undefined;
}

function checkNewer(state: State, given: CommitteeId): Fault | undefined {
  const installed = installedCommittee(state);
  return given > installed ? undefined : { code: "resume-committee-not-newer", given, installed };
}

/** FINAL-5: `epochShift` must increase, by a bounded amount. */
function checkEpoch(
  { epochShift }: State,
  { epoch: given }: Resume.Resume,
  { height }: Header.Header,
  { parameters }: Setting,
): Fault | undefined {
  const { least, most } = Epochs.resumable(height, parameters.epochLength, epochShift);
  if (given >= least && given <= most) return undefined;
  return { code: "resume-epoch-out-of-bounds", given, least, most };
}

/** FINAL-2: the block must be L1's checkpoint or a descendant of it, so nothing on L1 is reverted. */
function checkBlock({ latest }: State, { message, header, path }: SignedResume): Fault | undefined {
  const given = Header.hash(header);
  if (given !== message.block) return { code: "wrong-block", given, signed: message.block };
  if (given === latest.blockHash || isInHistory(latest.blockHash, latest.height, header, path)) return undefined;
  return { code: "history-mismatch", committed: header.history };
}

function checkPending({ pending }: State, message: Resume.Resume): Fault | undefined {
  if (pending === undefined || Resume.replaces(message, pending)) return undefined;
  return { code: "resume-superseded", committee: pending.committee, epoch: pending.epoch };
}

function checkQuorum(
  { message, absent, signature }: SignedResume,
  committee: Committee.Committee,
  { domain, bls }: Setting,
): Fault | undefined {
  const signers = Committee.presentMembers(committee.members.length, absent);
  if (signers === undefined) {
    return { code: "malformed-bitmap", bytes: absent.length, members: committee.members.length };
  }
  const members = signers.map((index) => Committee.member(committee, index));
  const weight = members.reduce((sum, member) => sum + member.weight, 0n);
  const quorum = Committee.quorum(Committee.totalWeight(committee));
  if (weight < quorum) return { code: "below-quorum", weight, quorum };
  const keys = members.map(({ key }) => key);
  const valid = bls.verifyAggregate(keys, Resume.digest(message, domain), signature);
  return valid ? undefined : { code: "bad-signature" };
}
