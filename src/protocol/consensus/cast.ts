import type { Hash } from "../../base/crypto/hash.ts";
import * as Header from "../Header.ts";
import type { View } from "../scalars.ts";
import * as Vote from "../Vote.ts";
import { judge, type Judgement } from "./ancestry.ts";
import { emit, noteOwnVote, persist, updateView, type Draft } from "./draft.ts";
import { mayFinalize, mayNotarize, mayNullify } from "./safety.ts";
import { recordOf } from "./state.ts";

/**
 * This file casts all of this node's votes. Each function checks the rules in `safety.ts`, writes the vote to the
 * journal (SAFE-1), and then requests a signature.
 */

/** Votes for the leader's block. */
export function castNotarize(draft: Draft, view: View, block: Hash, judgement: Judgement): void {
  if (!mayNotarize(draft.state, view, judgement)) return;
  sign(draft, Vote.notarize(draft.state.epoch, view, block));
}

/** PROP-1: proposes `header` as the leader. The proposal contains this node's own `notarize`. */
export function castProposal(draft: Draft, view: View, header: Header.Header, parentView: View): void {
  const { context, state } = draft;
  const judgement = judge(context, state, view, header, parentView);
  if (!mayNotarize(state, view, judgement)) return;
  persist(draft, { type: "proposed", epoch: state.epoch, view, parentView, header }, false);
  updateView(draft, view, { proposed: { header, parentView } });
  commit(draft, Vote.notarize(state.epoch, view, Header.hash(header)));
  emit(draft, { type: "propose", epoch: state.epoch, view, parentView, header });
}

export function castFinalize(draft: Draft, view: View, block: Hash, judgement: Judgement): void {
  if (!mayFinalize(draft.state, view, block, judgement)) return;
  sign(draft, Vote.finalize(draft.state.epoch, view, block));
}

export function castNullify(draft: Draft, view: View): void {
  if (!mayNullify(draft.state, view)) return;
  sign(draft, Vote.nullify(draft.state.epoch, view));
}

function sign(draft: Draft, vote: Vote.Vote): void {
  commit(draft, vote);
  emit(draft, { type: "sign", vote });
}

function commit(draft: Draft, vote: Vote.Vote): void {
  persist(draft, { type: "vote", vote }, true);
  noteOwnVote(draft, vote);
  draft.isDirty = true;
}

/** VIEW-5: rebroadcasts this node's votes in `view`, which are already in the journal. */
export function repeatVotes(draft: Draft, view: View): void {
  const { own, proposed } = recordOf(draft.state, view);
  const { epoch } = draft.state;
  if (own.notarize !== undefined) {
    if (proposed === undefined) emit(draft, { type: "sign", vote: Vote.notarize(epoch, view, own.notarize) });
    else emit(draft, { type: "propose", epoch, view, ...proposed });
  }
  if (own.nullify) emit(draft, { type: "sign", vote: Vote.nullify(epoch, view) });
  if (own.finalize !== undefined) emit(draft, { type: "sign", vote: Vote.finalize(epoch, view, own.finalize) });
}
