import type { Hash } from "../../base/crypto/hash.ts";
import { assert } from "../../base/runtime/assert.ts";
import type { Certificate, Finalization, Notarization, Nullification } from "../Certificate.ts";
import * as Header from "../Header.ts";
import type { History } from "../History.ts";
import type { Proposal } from "../Proposal.ts";
import { View } from "../scalars.ts";
import type { Epoch } from "../scalars.ts";
import type { Verified } from "../Verified.ts";
import type { SignedVote } from "../Vote.ts";
import type { Context } from "./context.ts";
import type { Anchor, Verdict } from "./input.ts";
import type { FetchRequest } from "./output.ts";
import { ViewRecords, type ReadonlyViewRecords } from "./viewRecords.ts";

/** BOUND-1: certificates more than this many views ahead of the latest final view are rejected. */
export const VIEWS_MAX = 65_536n;
/** BOUND-2: votes and proposals more than this many views ahead of the current view are rejected. */
export const VIEWS_AHEAD_MAX = 16n;
/** BOUND-3: the first proposal of a view, and a second one as evidence against its leader. */
export const PROPOSALS_MAX = 2;
/**
 * BOUND-4: a node does not vote more than this many blocks ahead of the latest final one, because it keeps their
 * headers in memory.
 */
export const HEADERS_MAX = 4_096n;
/** BOUND-5: the maximum number of concurrent fetches. */
export const FETCHES_MAX = 64;
/** BOUND-6: the maximum number of views whose votes and certificates are rebroadcast at once. */
export const REPEAT_VIEWS_MAX = 256;

/** The consensus state of one epoch. It is immutable: `step` returns a new one. */
export interface State {
  readonly epoch: Epoch;
  readonly phase: Phase;
  /** The current view. */
  readonly view: View;
  /** The newest final block. */
  readonly anchor: Anchor;
  /** The view in which the anchor became final, or 0 if that was before this epoch. */
  readonly anchorView: View;
  /** The newest finalization, if headers between the anchor and its block are still missing. */
  readonly unlinked: Verified<Finalization> | undefined;
  readonly views: ReadonlyViewRecords<ViewRecord>;
  /** Blocks above the anchor. */
  readonly blocks: ReadonlyMap<Hash, Block>;
  /** When this node last heard from each member. */
  readonly lastHeardMs: readonly number[];
  /**
   * Leaders whose last view failed, with their number of consecutive failures and the time until which they are
   * skipped.
   */
  readonly distrusted: ReadonlyMap<number, { readonly failures: number; readonly untilMs: number }>;
  /** How many views failed since the last finalization. */
  readonly failures: number;
  /** When the last view began or the last block became final. */
  readonly progressAtMs: number;
  /** The latest `fetch` output, keyed by `keyOf`. */
  readonly wants: ReadonlyMap<string, FetchRequest>;
}

/** In an epoch that is `ended` or `forked`, this node signs nothing. */
export type Phase = "running" | "ended" | "forked";

export interface Block {
  readonly header: Header.Header;
  /** The history of all blocks up to this one. Undefined while an ancestor is missing. */
  readonly history: History | undefined;
  /** The result of `certify`. */
  readonly verdict: Verdict | undefined;
  /** Whether `certify` has been emitted. */
  readonly isCertifying: boolean;
}

/** Everything that is known about one view. */
export interface ViewRecord {
  readonly view: View;
  /** The leader's first proposal, and a different one if there is one. */
  readonly proposals: readonly Proposal[];
  /** This node's own proposal. */
  readonly proposed: { readonly header: Header.Header; readonly parentView: View } | undefined;
  readonly build: "none" | "asked" | "answered";
  /** Whether the first proposal has passed `check`. */
  readonly check: "none" | "asked" | "passed";
  readonly isInvalid: boolean;
  readonly own: OwnVotes;
  readonly notarization: Verified<Notarization> | undefined;
  readonly nullification: Verified<Nullification> | undefined;
  readonly finalization: Verified<Finalization> | undefined;
  readonly votes: VoteBook;
}

/** This node's votes in one view, as recorded in the journal. */
export interface OwnVotes {
  readonly notarize: Hash | undefined;
  readonly nullify: boolean;
  readonly finalize: Hash | undefined;
}

/** VOTE-1: each member has one slot for each kind of vote. */
export interface VoteBook {
  readonly notarize: Slots;
  readonly nullify: Slots;
  readonly finalize: Slots;
  /** The `groupKey` of each vote whose signatures are being verified. */
  readonly verifying: readonly string[];
  /** Members with a conflict under verification. Each member has at most one. */
  readonly disputed: readonly number[];
}

export type Slots = ReadonlyMap<number, Slot>;

/** A member's vote, or `refused` if its signature was invalid. */
export type Slot = { readonly signed: SignedVote; readonly isVerified: boolean } | "refused";

export const NO_VOTES: OwnVotes = { notarize: undefined, nullify: false, finalize: undefined };
const NO_SLOTS: Slots = new Map();
const EMPTY_BOOK: VoteBook = { notarize: NO_SLOTS, nullify: NO_SLOTS, finalize: NO_SLOTS, verifying: [], disputed: [] };

export function emptyRecord(view: View): ViewRecord {
  return {
    view,
    proposals: [],
    proposed: undefined,
    build: "none",
    check: "none",
    isInvalid: false,
    own: NO_VOTES,
    notarization: undefined,
    nullification: undefined,
    finalization: undefined,
    votes: EMPTY_BOOK,
  };
}

/** The state at the start of an epoch. */
export function initial(context: Context, anchor: Anchor): State {
  assert(anchor.header.height < context.handoverHeight, "cannot re-enter an epoch whose handover is final");
  const finalized = anchor.certificate?.vote;
  const anchorView = finalized?.epoch === context.epoch ? finalized.view : View(0n);
  return {
    epoch: context.epoch,
    phase: "running",
    view: View(anchorView + 1n),
    anchor,
    anchorView,
    unlinked: undefined,
    views: new ViewRecords(),
    blocks: new Map(),
    lastHeardMs: context.committee.members.map(() => 0),
    distrusted: new Map(),
    failures: 0,
    progressAtMs: 0,
    wants: new Map(),
  };
}

export function recordOf(state: State, view: View): ViewRecord {
  return state.views.get(view) ?? emptyRecord(view);
}

/** FIN-4: the newest view with a finalization. */
export function finalizedView(state: State): View {
  return state.unlinked?.vote.view ?? state.anchorView;
}

/** The oldest view that is still remembered. */
export function oldestView(context: Context, state: State): View {
  const oldest = state.anchorView - BigInt(context.config.voteWindow) + 1n;
  return View(oldest > 1n ? oldest : 1n);
}

/** All known views above the newest finalized one, in ascending order. */
export function openRecords(state: State): ViewRecord[] {
  return state.views.above(finalizedView(state));
}

export function headerOf(state: State, block: Hash): Header.Header | undefined {
  return Header.hash(state.anchor.header) === block ? state.anchor.header : state.blocks.get(block)?.header;
}

/** SAFE-6: the finalized or certified block of `view`, on which others may build. */
export function certifiedBlock(state: State, view: View): Hash | undefined {
  if (view === state.anchorView) return Header.hash(state.anchor.header);
  const record = state.views.get(view);
  if (record?.finalization !== undefined) return record.finalization.vote.block;
  const block = record?.notarization?.vote.block;
  return block !== undefined && state.blocks.get(block)?.verdict === "valid" ? block : undefined;
}

/** The history up to `block`. Undefined if the block or one of its ancestors is missing. */
export function historyOf(state: State, block: Hash): History | undefined {
  return Header.hash(state.anchor.header) === block ? state.anchor.history : state.blocks.get(block)?.history;
}

export function isNullified(state: State, view: View): boolean {
  return state.views.get(view)?.nullification !== undefined;
}

/** VIEW-5: the certificate that ended the view before `view`. */
export function entryCertificate(state: State, view: View): Certificate | undefined {
  const before = View(view - 1n);
  const record = state.views.get(before);
  if (before === state.anchorView && before > 0n) return state.anchor.certificate;
  return record?.finalization ?? record?.nullification ?? record?.notarization;
}
