import * as Proposal from "../../Proposal.ts";
import { refuseProposal } from "../admission.ts";
import { emit, persist, reject, updateView, type Draft } from "../draft.ts";
import { holdHeader, isInReach } from "../finality.ts";
import type { ProposalReceived } from "../input.ts";
import { hear } from "../pacemaker.ts";
import { PROPOSALS_MAX, recordOf } from "../state.ts";
import { addVote, disputeVote, verifyAtQuorum } from "../votes.ts";

/**
 * PROP-3: stores the leader's first proposal in a view, and one conflicting proposal as evidence. PROP-8: the
 * leader's signature is verified with the other votes.
 */
export function onProposal(draft: Draft, input: ProposalReceived): void {
  const { proposal, from, isVerified } = input;
  const refusal = refuseProposal(draft.context, draft.state, proposal);
  if (refusal !== undefined) {
    reject(draft, from, refusal);
    return;
  }
  const { view, leader } = proposal;
  const { proposals } = recordOf(draft.state, view);
  const signed = Proposal.vote(proposal);
  hear(draft, leader);
  // ACC-1: two proposals are checked as evidence regardless of the leader's vote slots and open disputes.
  for (const other of proposals) {
    emit(draft, { type: "verify-conflict", vote: signed, against: { type: "vote", vote: Proposal.vote(other) } });
  }
  if (proposals.length < PROPOSALS_MAX) {
    updateView(draft, view, { proposals: [...proposals, proposal] });
    if (view > draft.state.anchorView) persist(draft, { type: "proposal", proposal }, false);
  }
  if (isInReach(draft.state, view, proposal.header)) holdHeader(draft, proposal.header);
  const admission = addVote(draft, signed, isVerified);
  // The first proposal may have an invalid signature, while the leader's slot holds a valid one.
  disputeVote(draft, signed);
  if (admission === "added") verifyAtQuorum(draft, signed.vote);
  draft.isDirty = true;
}
