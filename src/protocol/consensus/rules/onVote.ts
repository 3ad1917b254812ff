import type { SignedVote } from "../../Vote.ts";
import { refuseCertificate, refuseVote } from "../admission.ts";
import { admitCertificate } from "../certificates.ts";
import { reject, type Draft } from "../draft.ts";
import { reportContradiction } from "../evidence.ts";
import { SELF, type ConflictVerified, type VoteReceived, type VotesVerified } from "../input.ts";
import { leaderOf } from "../leader.ts";
import { hear } from "../pacemaker.ts";
import { recordOf } from "../state.ts";
import {
  addVote,
  certificateFrom,
  closeDispute,
  disputeVote,
  setSlot,
  settleVerification,
  verifyAtQuorum,
} from "../votes.ts";

/** Buffers a vote until it completes a quorum or conflicts with another (VOTE-1, VOTE-2, VOTE-4). */
export function onVote(draft: Draft, input: VoteReceived): void {
  const { vote: signed, from } = input;
  const { vote, signer } = signed;
  const refusal = refuseVote(draft.context, draft.state, signed);
  if (refusal !== undefined) {
    reject(draft, from, refusal);
    return;
  }
  hear(draft, signer);
  const admission = addVote(draft, signed, from === SELF && signer === draft.context.seat);
  if (admission === "duplicate" || admission === "refused") return;
  disputeVote(draft, signed);
  if (admission === "different") return;
  if (vote.view > draft.state.anchorView) verifyAtQuorum(draft, vote);
  // VIEW-7: if the leader nullifies its own view, the other members follow.
  if (vote.kind === "nullify" && signer === leaderOf(draft.context, vote.view)) draft.isDirty = true;
}

/** VOTE-3: forms a certificate if enough signatures are valid. */
export function onVotesVerified(draft: Draft, input: VotesVerified): void {
  const { vote, valid, invalid, aggregate } = input;
  if (vote.epoch !== draft.state.epoch || !draft.state.views.has(vote.view)) return;
  settleVerification(draft, vote, valid, invalid);
  for (const signer of invalid) reject(draft, undefined, { code: "bad-signature", view: vote.view, signer });
  const certificate = aggregate === undefined ? undefined : certificateFrom(draft.context, vote, valid, aggregate);
  if (certificate === undefined) verifyAtQuorum(draft, vote);
  else if (refuseCertificate(draft.context, draft.state, certificate) === undefined)
    admitCertificate(draft, certificate);
}

/** VOTE-4: two valid votes that contradict each other are evidence. An invalid vote is refused. */
export function onConflictVerified(draft: Draft, input: ConflictVerified): void {
  const { vote: second, against, isVoteValid, isAgainstValid } = input;
  const { view, epoch } = second.vote;
  if (epoch !== draft.state.epoch) return;
  const first = against.type === "vote" ? against.vote : against.certificate;
  if (isVoteValid && isAgainstValid) {
    reportContradiction(draft, first, second);
    return;
  }
  const { signer } = second;
  reject(draft, undefined, { code: "bad-signature", view, signer });
  if (!draft.state.views.has(view)) return;
  if (!isAgainstValid && "signer" in first) refuseSlot(draft, first);
  if (!isVoteValid) refuseSlot(draft, second);
  closeDispute(draft, view, signer);
}

/** VOTE-3: blocks the member's slot if it holds this invalid vote. */
function refuseSlot(draft: Draft, bad: SignedVote): void {
  const { kind, view } = bad.vote;
  const held = recordOf(draft.state, view).votes[kind].get(bad.signer);
  if (held !== undefined && held !== "refused" && held.signed === bad) {
    setSlot(draft, view, kind, bad.signer, "refused");
  }
}
