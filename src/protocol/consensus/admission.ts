import type { Certificate } from "../Certificate.ts";
import * as Header from "../Header.ts";
import type { Proposal } from "../Proposal.ts";
import { View } from "../scalars.ts";
import * as Vote from "../Vote.ts";
import type { Context } from "./context.ts";
import { certificatesOf } from "./evidence.ts";
import { leaderOf } from "./leader.ts";
import type { Rejection } from "./rejection.ts";
import { finalizedView, oldestView, PROPOSALS_MAX, recordOf, VIEWS_AHEAD_MAX, VIEWS_MAX, type State } from "./state.ts";

/**
 * These functions return the reason why consensus would reject a message, or undefined if it would accept it. They are
 * cheap, so callers run them before verifying signatures.
 */

/** NOTAR-2: accepts certificates after the latest final view, and older ones only if they conflict with a known one. */
export function refuseCertificate(
  context: Context,
  state: State,
  certificate: Pick<Certificate, "vote">,
): Rejection | undefined {
  const { vote } = certificate;
  if (vote.epoch !== state.epoch) return { code: "other-epoch", given: vote.epoch, current: state.epoch };
  const oldest = oldestView(context, state);
  if (vote.view < oldest) return { code: "stale-view", given: vote.view, oldest };
  const newest = View(finalizedView(state) + VIEWS_MAX);
  // BOUND-1 does not apply to finalizations, because they advance the limit.
  if (vote.view > newest && vote.kind !== "finalize") return { code: "future-view", given: vote.view, newest };
  const held = certificatesOf(recordOf(state, vote.view));
  if (held.some((known) => Vote.equals(known.vote, vote))) return { code: "duplicate", view: vote.view };
  if (state.phase !== "running") return { code: "not-running" };
  const isNew = vote.view > state.anchorView;
  return isNew || held.some((known) => Vote.contradict(known.vote, vote))
    ? undefined
    : { code: "stale-view", given: vote.view, oldest: View(state.anchorView + 1n) };
}

/** VOTE-5: accepts members' votes from `oldestView` up to a few views ahead. */
export function refuseVote(
  context: Context,
  state: State,
  signed: Omit<Vote.SignedVote, "signature">,
): Rejection | undefined {
  const { vote, signer } = signed;
  if (vote.epoch !== state.epoch) return { code: "other-epoch", given: vote.epoch, current: state.epoch };
  if (state.phase !== "running") return { code: "not-running" };
  const members = context.committee.members.length;
  if (signer < 0 || signer >= members) return { code: "unknown-member", given: signer, members };
  const slot = state.views.get(vote.view)?.votes[vote.kind].get(signer);
  if (slot === "refused") return { code: "slot-refused", view: vote.view, signer };
  return refuseView(context, state, vote.view);
}

/** PROP-3: accepts up to two different proposals from a leader, and any block that a certificate names. */
export function refuseProposal(
  context: Context,
  state: State,
  proposal: Omit<Proposal, "signature">,
): Rejection | undefined {
  const { epoch, view, leader: given } = proposal;
  if (epoch !== state.epoch) return { code: "other-epoch", given: epoch, current: state.epoch };
  if (state.phase !== "running") return { code: "not-running" };
  const leader = leaderOf(context, view);
  if (given !== leader) return { code: "not-leader", view, given, leader };
  const { proposals, notarization, finalization } = recordOf(state, view);
  const block = Header.hash(proposal.header);
  if (proposals.some((known) => Header.hash(known.header) === block)) return { code: "duplicate", view };
  const isNamed = notarization?.vote.block === block || finalization?.vote.block === block;
  if (isNamed && !state.blocks.has(block)) return undefined;
  if (proposals.length >= PROPOSALS_MAX) return { code: "too-many-proposals", view, limit: PROPOSALS_MAX };
  return refuseView(context, state, view);
}

function refuseView(context: Context, state: State, given: View): Rejection | undefined {
  const oldest = oldestView(context, state);
  if (given < oldest) return { code: "stale-view", given, oldest };
  const newest = View(state.view + VIEWS_AHEAD_MAX);
  return given > newest ? { code: "future-view", given, newest } : undefined;
}
