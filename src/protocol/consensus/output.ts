import type { Hash } from "../../base/crypto/hash.ts";
import type { Certificate, Finalization } from "../Certificate.ts";
import type { Evidence, Offence } from "../Evidence.ts";
import type { Header } from "../Header.ts";
import type { Proposal } from "../Proposal.ts";
import type { CommitteeId, Epoch, Height, View } from "../scalars.ts";
import type { SignedVote, Vote } from "../Vote.ts";
import type { Contradiction, Peer, Timer, Verdict } from "./input.ts";
import type { Rejection } from "./rejection.ts";

/**
 * An action that consensus requests. The caller executes outputs in order, with one constraint (SAFE-1): a `persist`
 * with `sync`, and every `persist` before it, must be on disk before the node sends the vote of a later `sign` or
 * `propose`. Nothing else has to wait.
 */
export type Output =
  | Persist
  | Sign
  | Propose
  | BroadcastCertificate
  | SetTimer
  | Build
  | Check
  | Certify
  | VerifyVotes
  | VerifyConflict
  | Fetch
  | Finalized
  | EpochEnded
  | EnterView
  | ReportEvidence
  | ReportFork
  | Reject;

/** Write a record to the journal. After a restart, `recover` gets all records in the same order. */
export interface Persist {
  readonly type: "persist";
  readonly record: JournalRecord;
  readonly sync: boolean;
}

/**
 * A journal record. Safety depends on `vote` and `certificate`. The others only save work after a restart. Records of
 * final views may be pruned.
 */
export type JournalRecord =
  | { readonly type: "vote"; readonly vote: Vote }
  | { readonly type: "certificate"; readonly certificate: Certificate }
  | { readonly type: "proposal"; readonly proposal: Proposal }
  /** This node's own proposal, which is written before the vote for it. */
  | {
      readonly type: "proposed";
      readonly epoch: Epoch;
      readonly view: View;
      readonly parentView: View;
      readonly header: Header;
    }
  | { readonly type: "header"; readonly header: Header }
  | { readonly type: "verdict"; readonly epoch: Epoch; readonly block: Hash; readonly verdict: Verdict };

/** Sign the vote, broadcast it, and feed it back as a `vote` input. A repeated output only rebroadcasts the vote. */
export interface Sign {
  readonly type: "sign";
  readonly vote: Vote;
}

/**
 * Sign `notarize` for the block, broadcast the proposal with that vote, and feed the vote back as a `vote` input. Like
 * `sign`, this output may repeat. `header` comes from `built`, or is a re-proposed handover.
 */
export interface Propose {
  readonly type: "propose";
  readonly epoch: Epoch;
  readonly view: View;
  readonly parentView: View;
  readonly header: Header;
}

export interface BroadcastCertificate {
  readonly type: "broadcast-certificate";
  readonly certificate: Certificate;
}

export interface SetTimer {
  readonly type: "set-timer";
  readonly timer: Timer;
  readonly delayMs: number;
}

/** Build a block on `parent` within `emptyBlockDelayMs`. The result is `built` or `build-failed`. */
export interface Build {
  readonly type: "build";
  readonly epoch: Epoch;
  readonly view: View;
  readonly parent: Header;
  readonly parentView: View;
  /** The `history` of the new block. */
  readonly history: Hash;
}

/** Check a proposal against this node's shards, its clock and L1. The result is `checked`, once all checks pass. */
export interface Check {
  readonly type: "check";
  readonly epoch: Epoch;
  readonly view: View;
  readonly header: Header;
  readonly parent: Header;
}

/**
 * Get the payload from shards or from a peer, and validate it. The result is `certified`. Stop when this view or a
 * later one is final. This output is emitted once per block, and again after a restart.
 */
export interface Certify {
  readonly type: "certify";
  readonly epoch: Epoch;
  readonly view: View;
  readonly header: Header;
}

/** Verify these signatures. Those marked `isVerified` have passed a check before. The result is `votes-verified`. */
export interface VerifyVotes {
  readonly type: "verify-votes";
  readonly vote: Vote;
  readonly votes: readonly BufferedVote[];
}

export interface BufferedVote {
  /** Committee index. */
  readonly signer: number;
  readonly signature: Uint8Array;
  /** The signature uncompressed, if it arrived that way. */
  readonly point?: Uint8Array;
  readonly isVerified: boolean;
}

/** Verify a vote and a conflicting statement by the same voter. The result is `conflict-verified`. */
export interface VerifyConflict {
  readonly type: "verify-conflict";
  readonly vote: SignedVote;
  readonly against: Contradiction;
}

/**
 * Lists all missing data, most urgent first. It is emitted whenever the list changes, including when it becomes empty.
 * Keep requesting each item on the latest list until it arrives (FETCH-2). The results are `proposal`, `certificate`
 * and `headers` inputs.
 */
export interface Fetch {
  readonly type: "fetch";
  readonly wants: readonly FetchRequest[];
}

export interface FetchRequest {
  readonly want: Want;
  /** The committee index of the member to ask first. */
  readonly first: number;
}

export type Want =
  /** Every certificate and the proposal (or header) of one view. */
  | { readonly type: "view"; readonly epoch: Epoch; readonly view: View }
  /** The headers from `block` at `height` down to, not including, height `above`. */
  | { readonly type: "ancestors"; readonly block: Hash; readonly height: Height; readonly above: Height };

/**
 * These blocks are now final. They extend the previous `finalized` output, and the certificate is for the last of them.
 */
export interface Finalized {
  readonly type: "finalized";
  readonly headers: readonly Header[];
  readonly certificate: Finalization;
}

/** EPOCH-1: the last block of the epoch is final. Nothing more is signed. The epoch ends once this block is stored. */
export interface EpochEnded {
  readonly type: "epoch-ended";
  readonly epoch: Epoch;
  readonly nextCommittee: CommitteeId;
  readonly handover: Header;
  readonly certificate: Finalization;
}

/** A new view has begun. */
export interface EnterView {
  readonly type: "enter-view";
  readonly epoch: Epoch;
  readonly view: View;
  readonly leader: number;
}

/** ACC-1: two verified statements that contradict each other. Store them as evidence. */
export interface ReportEvidence {
  readonly type: "report-evidence";
  readonly offence: Offence;
  readonly evidence: Evidence;
}

/**
 * ACC-2: the finalization `theirs` contradicts this node's finalization `mine`. Store both, and end the epoch. This node does
 * not vote again until a resume (ACC-3).
 */
export interface ReportFork {
  readonly type: "report-fork";
  readonly mine: Finalization | undefined;
  readonly theirs: Finalization;
}

/** An input was rejected. If `from` is undefined, the seat in `rejection` identifies the culprit. */
export interface Reject {
  readonly type: "reject";
  readonly from: Peer | undefined;
  readonly rejection: Rejection;
}
