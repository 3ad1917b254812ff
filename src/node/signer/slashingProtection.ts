import type { Hash } from "../../base/crypto/hash.ts";
import * as Evidence from "../../protocol/Evidence.ts";
import type { Resume } from "../../protocol/Resume.ts";
import { Epoch, View } from "../../protocol/scalars.ts";
import * as Vote from "../../protocol/Vote.ts";

/**
 * Decides what a key may sign, given what it has signed before. `protectionRecord.ts` stores this on disk.
 *
 * - SIGN-2  In one view, the key notarizes or finalizes at most one block.
 * - SIGN-3  In one view, the key signs either `nullify` or `finalize`.
 * - SIGN-4  The key may sign an identical message again.
 * - SIGN-5  The key signs nothing at or below the floor. Older votes are forgotten only by raising it.
 * - SIGN-6  After an import, the key signs nothing up to the exported epoch, or up to the one that peers report as current.
 * - SIGN-7  After a resume of epoch e, the key signs no vote and no resume below e, and no resume of e with another block. It signs no
 *   resume up to the last epoch in which it has voted.
 * - SIGN-8  A disabled record signs nothing.
 */

/** The maximum number of views whose votes are kept. When it is exceeded, the floor is raised past the older half. */
export const VIEWS_MAX = 4096;

export interface Round {
  readonly epoch: Epoch;
  readonly view: View;
}

/** A record is disabled when it is exported, or when the node sees a signature by its key that was not recorded. */
export type Disabled = "exported" | "foreign-signature";

export interface Protection {
  readonly genesis: Hash;
  /** 96 bytes. */
  readonly publicKey: Uint8Array;
  floor: Round;
  /** The key signs nothing up to this epoch. */
  epochFloor: Epoch;
  /** The record may be incomplete up to and including this epoch. */
  forgottenEpoch: Epoch;
  /** The record was imported, and peers have not reported the current epoch since. */
  awaitsPeers: boolean;
  disabled: Disabled | undefined;
  /** The highest epoch with a vote, or 0. */
  votedEpoch: Epoch;
  resumed: Resume | undefined;
  /** The signed votes of each view. */
  readonly views: Map<string, readonly Vote.Vote[]>;
}

/** Why a message was not signed. */
export type Refusal =
  | { readonly code: "disabled"; readonly reason: Disabled }
  | { readonly code: "awaits-peers" }
  | { readonly code: "closed-epoch"; readonly epoch: Epoch; readonly closed: Epoch }
  | { readonly code: "below-floor"; readonly requested: Round; readonly floor: Round }
  | { readonly code: "contradiction"; readonly requested: Evidence.Message; readonly signed: Evidence.Message }
  | { readonly code: "resumed-later"; readonly epoch: Epoch; readonly resumed: Epoch }
  | { readonly code: "voted-later"; readonly epoch: Epoch; readonly voted: Epoch };

/** The state of a new key. */
export function fresh(genesis: Hash, publicKey: Uint8Array): Protection {
  return {
    genesis,
    publicKey,
    floor: { epoch: Epoch(0n), view: View(0n) },
    epochFloor: Epoch(0n),
    forgottenEpoch: Epoch(0n),
    awaitsPeers: false,
    disabled: undefined,
    votedEpoch: Epoch(0n),
    resumed: undefined,
    views: new Map(),
  };
}

/** The state of a key whose votes are unknown, but not later than `epoch`. */
export function closedUpTo(epoch: Epoch, genesis: Hash, publicKey: Uint8Array): Protection {
  return { ...fresh(genesis, publicKey), epochFloor: epoch, forgottenEpoch: epoch, awaitsPeers: true };
}

function viewKey(round: Round): string {
  return `${String(round.epoch)}/${String(round.view)}`;
}

function compareRounds(a: Round, b: Round): number {
  if (a.epoch !== b.epoch) return a.epoch < b.epoch ? -1 : 1;
  return a.view === b.view ? 0 : a.view < b.view ? -1 : 1;
}

/** Returns why the key refuses every message in `epoch`, or undefined if that depends on the message. */
export function epochRefusal(
  state: Pick<Protection, "disabled" | "awaitsPeers" | "epochFloor">,
  epoch: Epoch,
): Refusal | undefined {
  if (state.disabled !== undefined) return { code: "disabled", reason: state.disabled };
  if (state.awaitsPeers) return { code: "awaits-peers" };
  return epoch <= state.epochFloor ? { code: "closed-epoch", epoch, closed: state.epochFloor } : undefined;
}

/** Why the key must not sign a message. Undefined if it may. */
export function refusal(state: Protection, message: Evidence.Message): Refusal | undefined {
  const refused = epochRefusal(state, message.epoch);
  if (refused !== undefined) return refused;
  return message.kind === "resume" ? resumeRefusal(state, message) : voteRefusal(state, message);
}

function resumeRefusal(state: Protection, message: Extract<Evidence.Message, { kind: "resume" }>): Refusal | undefined {
  const { resumed } = state;
  if (message.epoch <= state.votedEpoch) {
    return { code: "voted-later", epoch: message.epoch, voted: state.votedEpoch };
  }
  if (resumed === undefined || message.epoch > resumed.epoch) return undefined;
  if (message.epoch < resumed.epoch) {
    return { code: "resumed-later", epoch: message.epoch, resumed: resumed.epoch };
  }
  const signed: Evidence.Message = { kind: "resume", ...resumed };
  return Evidence.offence(signed, message) === undefined
    ? undefined
    : { code: "contradiction", requested: message, signed };
}

function voteRefusal(state: Protection, vote: Vote.Vote): Refusal | undefined {
  if (state.resumed !== undefined && vote.epoch < state.resumed.epoch) {
    return { code: "resumed-later", epoch: vote.epoch, resumed: state.resumed.epoch };
  }
  const requested = { epoch: vote.epoch, view: vote.view };
  if (compareRounds(requested, state.floor) <= 0) return { code: "below-floor", requested, floor: state.floor };
  const signed = state.views.get(viewKey(vote))?.find((other) => Evidence.offence(other, vote) !== undefined);
  return signed === undefined ? undefined : { code: "contradiction", requested: vote, signed };
}

/** Returns true if this exact message was signed, or if it is too old for the record to rule that out. */
export function mayHaveSigned(state: Protection, message: Evidence.Message): boolean {
  if (message.kind === "resume") {
    const { resumed } = state;
    if (message.epoch <= state.forgottenEpoch || resumed === undefined) return message.epoch <= state.forgottenEpoch;
    if (message.epoch !== resumed.epoch) return message.epoch < resumed.epoch;
    // If the key has signed a resume for several committees, the record has only the newest one.
    return message.block === resumed.block && message.committee <= resumed.committee;
  }
  if (message.epoch <= state.forgottenEpoch || compareRounds(message, state.floor) <= 0) return true;
  return state.views.get(viewKey(message))?.some((vote) => Vote.equals(vote, message)) ?? false;
}

/** Records a message as signed. The caller must have checked it with `refusal`. */
export function note(state: Protection, message: Evidence.Message): void {
  if (message.kind === "resume") {
    state.resumed = { epoch: message.epoch, block: message.block, committee: message.committee };
    return;
  }
  if (message.epoch > state.votedEpoch) state.votedEpoch = message.epoch;
  const key = viewKey(message);
  const known = state.views.get(key) ?? [];
  if (!known.some((vote) => Vote.equals(vote, message))) state.views.set(key, [...known, message]);
  if (state.views.size > VIEWS_MAX) raiseFloor(state);
}

/** Forgets the older half of the views. */
function raiseFloor(state: Protection): void {
  const rounds = [...state.views.values()].flatMap(([vote]) => vote ?? []).sort(compareRounds);
  for (const { epoch, view } of rounds.slice(0, rounds.length / 2)) {
    state.floor = { epoch, view };
    state.views.delete(viewKey(state.floor));
  }
}

/** The highest epoch in which the key has signed, or must not sign. */
export function highestEpoch(state: Protection): Epoch {
  return [state.epochFloor, state.floor.epoch, state.resumed?.epoch ?? Epoch(0n)].reduce(
    (highest, epoch) => (epoch > highest ? epoch : highest),
    state.votedEpoch,
  );
}
