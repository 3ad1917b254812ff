import type { Hash } from "../../base/crypto/hash.ts";
import type { Certificate, Finalization } from "../Certificate.ts";
import type { Header } from "../Header.ts";
import type { History } from "../History.ts";
import type { Proposal } from "../Proposal.ts";
import type { Epoch, View } from "../scalars.ts";
import type { Verified } from "../Verified.ts";
import type { SignedVote, Vote } from "../Vote.ts";

/**
 * An input to consensus. The caller must follow these rules:
 *
 * - The first input after `recover` is `start`.
 * - The outputs of each step are executed in order. Their results return as later inputs, in any order. A result may
 *   arrive late, twice or never.
 * - Messages from other epochs are not passed in (EPOCH-3).
 * - `nowMs` never decreases while the process runs.
 */
export type Input = Event & { readonly nowMs: number };

/** The sender's network identity. Consensus only echoes it in outputs. */
export type Peer = string;

/** The sender of this node's own votes, whose signatures are not checked. */
export const SELF: Peer = "self";

export type Event =
  | Start
  | ProposalReceived
  | VoteReceived
  | VotesVerified
  | ConflictVerified
  | CertificateReceived
  | HeadersReceived
  | Built
  | BuildFailed
  | Checked
  | Certified
  | TimerFired;

export type Verdict = "valid" | "invalid";

/** Begins or continues an epoch. */
export interface Start {
  readonly type: "start";
  /** The seats of the members that this node has no connection to. */
  readonly unreachable?: readonly number[];
}

/** The newest final block. */
export interface Anchor {
  readonly header: Header;
  /** The history of all blocks up to this one. */
  readonly history: History;
  /** Undefined for genesis, and for a block that is final because of a resume. */
  readonly certificate: Verified<Finalization> | undefined;
}

/**
 * A proposal for the current epoch. PROP-8: the leader's signature must be verified unless the proposal came over the
 * leader's own connection and is the first in its view.
 */
export interface ProposalReceived {
  readonly type: "proposal";
  readonly from: Peer;
  readonly proposal: Proposal;
  readonly isVerified: boolean;
}

/**
 * A vote received over the voter's own connection, with an unverified signature. This node's own votes are fed back the
 * same way, from `SELF`.
 */
export interface VoteReceived {
  readonly type: "vote";
  readonly from: Peer;
  readonly vote: SignedVote;
}

/** The result of `verify-votes`. `aggregate` combines the valid signatures. */
export interface VotesVerified {
  readonly type: "votes-verified";
  readonly vote: Vote;
  readonly valid: readonly number[];
  readonly invalid: readonly number[];
  /** Undefined if no signature is valid. */
  readonly aggregate: Uint8Array | undefined;
}

/** The result of `verify-conflict`. For a certificate, `isAgainstValid` is always true. */
export interface ConflictVerified {
  readonly type: "conflict-verified";
  readonly vote: SignedVote;
  readonly against: Contradiction;
  readonly isVoteValid: boolean;
  readonly isAgainstValid: boolean;
}

/** Another vote, whose signature is not checked yet, or a certificate, whose signature is valid. */
export type Contradiction =
  | { readonly type: "vote"; readonly vote: SignedVote }
  | { readonly type: "certificate"; readonly certificate: Certificate };

/** A verified certificate for the current epoch, from any peer. */
export interface CertificateReceived {
  readonly type: "certificate";
  readonly from: Peer;
  readonly certificate: Verified<Certificate>;
}

/** Headers, in any order. Those that this node does not need are ignored. */
export interface HeadersReceived {
  readonly type: "headers";
  readonly from: Peer;
  readonly headers: readonly Header[];
}

/** The result of `build`. The payload must be kept until `view` is final. */
export interface Built {
  readonly type: "built";
  readonly epoch: Epoch;
  readonly view: View;
  readonly header: Header;
}

export interface BuildFailed {
  readonly type: "build-failed";
  readonly epoch: Epoch;
  readonly view: View;
}

/**
 * The result of `check`: this node has its shards, and the header agrees with its clock and its view of L1. There is no
 * negative result, because a check that fails now may pass later.
 */
export interface Checked {
  readonly type: "checked";
  readonly epoch: Epoch;
  readonly view: View;
  readonly block: Hash;
}

/**
 * The result of `certify`. `valid` means that the whole payload is on disk. `invalid` means that every honest node
 * finds the payload invalid. There is no result while the payload is missing.
 */
export interface Certified {
  readonly type: "certified";
  readonly epoch: Epoch;
  readonly block: Hash;
  readonly verdict: Verdict;
}

/** A timer from `set-timer` has fired. A timer is ignored once a newer one of its kind is set, so it may be cancelled. */
export interface TimerFired {
  readonly type: "timer";
  readonly timer: Timer;
}

export type Timer =
  | { readonly kind: "leader" | "advance" | "retry"; readonly epoch: Epoch; readonly view: View }
  | { readonly kind: "standstill"; readonly epoch: Epoch };
