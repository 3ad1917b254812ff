import { assert, unreachable } from "../../base/runtime/assert.ts";
import type { Context } from "./context.ts";
import { draftOf, type Draft } from "./draft.ts";
import type { Event, Input } from "./input.ts";
import type { Output } from "./output.ts";
import { onBuilt, onBuildFailed, onCertified, onChecked } from "./rules/onAnswer.ts";
import { onCertificate } from "./rules/onCertificate.ts";
import { onHeaders } from "./rules/onHeaders.ts";
import { onProposal } from "./rules/onProposal.ts";
import { onStart } from "./rules/onStart.ts";
import { onTimer } from "./rules/onTimer.ts";
import { onConflictVerified, onVote, onVotesVerified } from "./rules/onVote.ts";
import { settle } from "./settle.ts";
import type { State } from "./state.ts";

/** The new state, and the outputs to execute in order. */
export interface Transition {
  readonly state: State;
  readonly outputs: readonly Output[];
}

/** The deterministic transition function of consensus. It throws only if the caller breaks a rule in `input.ts`. */
export function step(context: Context, state: State, input: Input): Transition {
  return stepAll(context, state, [input], input.nowMs);
}

/** Gives the same result as one `step` for each event, but copies each part of the state only once. */
export function stepAll(context: Context, state: State, events: readonly Event[], nowMs: number): Transition {
  assert(context.epoch === state.epoch, "context and state must belong to the same epoch");
  const draft = draftOf(context, state, nowMs);
  for (const event of events) {
    apply(draft, event);
    settle(draft);
  }
  return { state: draft.state, outputs: draft.outputs };
}

function apply(draft: Draft, input: Event): void {
  switch (input.type) {
    case "start":
      onStart(draft, input);
      return;
    case "proposal":
      onProposal(draft, input);
      return;
    case "vote":
      onVote(draft, input);
      return;
    case "votes-verified":
      onVotesVerified(draft, input);
      return;
    case "conflict-verified":
      onConflictVerified(draft, input);
      return;
    case "certificate":
      onCertificate(draft, input);
      return;
    case "headers":
      onHeaders(draft, input);
      return;
    case "built":
      onBuilt(draft, input);
      return;
    case "build-failed":
      onBuildFailed(draft, input);
      return;
    case "checked":
      onChecked(draft, input);
      return;
    case "certified":
      onCertified(draft, input);
      return;
    case "timer":
      onTimer(draft, input);
      return;
    default:
      return unreachable(input, "input");
  }
}
