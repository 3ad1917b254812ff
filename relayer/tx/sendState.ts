import type { Hash } from "../../src/base/crypto/hash.ts";
import type { BroadcastOutcome } from "./broadcastOutcome.ts";
import type { FeeFeedback } from "./feePolicy.ts";
import { lastAttempt, type Mined, type SlotRecord } from "./records.ts";

/** A snapshot of the account's nonce and the chain's head, agreed on by the endpoints. */
export interface ChainStatus {
  /** The account's transaction count at the newest block. */
  readonly latestNonce: number;
  readonly headNumber: number;
  readonly headHash: Hash;
  /** The newest safe block, or undefined if no endpoint reports one. */
  readonly safeNumber: number | undefined;
  /** The newest finalized block, or undefined if no endpoint reports one. */
  readonly finalizedNumber: number | undefined;
}

export interface Receipts {
  readonly receipts: ReadonlyMap<Hash, Mined>;
  /** Transactions whose status is unknown because no endpoint returned a usable response. */
  readonly unreadable: ReadonlySet<Hash>;
}

export interface ChainView extends ChainStatus, Receipts {}

/** Why a pending transaction is replaced: it is underpriced, a newer intent is waiting, or it is no longer needed. */
export type Replacement = "bump" | "supersede" | "cancel";

/** The nodes' latest responses to a slot's transactions. They are not persisted: a restart rebroadcasts instead. */
export interface BroadcastResult {
  /** Monotonic time. */
  readonly atMs: number;
  /** The response to the newest transaction. */
  readonly outcome: BroadcastOutcome;
  readonly feedback: FeeFeedback;
}

export interface SendTimes {
  readonly bumpAfterMs: number;
  readonly rebroadcastAfterMs: number;
  /** A used nonce without a receipt is attributed to another wallet after this many blocks, or after `lostAfterMs`. */
  readonly lostAfterBlocks: number;
  readonly lostAfterMs: number;
}

export type SlotStep =
  | { readonly kind: "mined"; readonly mined: Mined }
  | { readonly kind: "safe" | "finalized" | "reopen" | "suspect" | "lost" }
  | { readonly kind: "replace"; readonly purpose: Replacement }
  | { readonly kind: "rebroadcast" }
  | { readonly kind: "wait" };

/** Receipts are rechecked to this depth. A deeper reorg that leaves the nonce used is caught once the block is safe. */
const REORG_BLOCKS = 16;

/**
 * Whether fetching a slot's receipts could reveal anything new. Each receipt costs a request to every endpoint,
 * and thousands of slots pile up if L1 stops finalizing.
 */
export function needsReceipts(slot: SlotRecord, at: ChainStatus, isNewHead: boolean): boolean {
  if (slot.nonce >= at.latestNonce || slot.status === "finalized") return false;
  if (slot.mined === null) return slot.status === "pending" || isNewHead;
  const { blockNumber } = slot.mined;
  if (blockNumber <= (at.finalizedNumber ?? -1)) return true;
  if (blockNumber <= (at.safeNumber ?? -1) && slot.status === "mined") return true;
  return isNewHead && blockNumber > at.headNumber - REORG_BLOCKS;
}

/**
 * TX-3: decides a slot's next step from its record, the chain's state, the last broadcast result and the time. It
 * considers every transaction that was ever signed for the nonce. `replacement` applies if the nonce is still pending.
 */
export function nextStep(
  slot: SlotRecord,
  view: ChainView,
  replacement: Replacement,
  last: BroadcastResult | undefined,
  times: SendTimes,
  now: { readonly wallMs: number; readonly monotonicMs: number },
): SlotStep {
  if (view.latestNonce <= slot.nonce) {
    // RE-1, RE-2: the nonce is unused now, regardless of what the chain showed earlier.
    if (slot.status !== "pending" || slot.consumedAt !== null) return { kind: "reopen" };
    return pending(slot, replacement, last, times, now);
  }
  if (slot.status === "finalized") return { kind: "wait" };
  const found = slot.attempts.map(({ hash }) => view.receipts.get(hash)).find((receipt) => receipt !== undefined);
  if (found !== undefined) return withReceipt(slot, found, view);
  if (slot.status === "lost" || slot.attempts.some(({ hash }) => view.unreadable.has(hash))) return { kind: "wait" };
  return slot.mined === null ? consumed(slot, view, times, now.wallMs) : { kind: "reopen" };
}

function withReceipt(slot: SlotRecord, receipt: Mined, view: ChainView): SlotStep {
  const same = slot.mined?.hash === receipt.hash && slot.mined.blockHash === receipt.blockHash;
  if (!same) return { kind: "mined", mined: receipt };
  if (receipt.blockNumber <= (view.finalizedNumber ?? -1)) return { kind: "finalized" };
  if (receipt.blockNumber <= (view.safeNumber ?? -1) && slot.status === "mined") return { kind: "safe" };
  return { kind: "wait" };
}

/** TX-6: the chain has used the nonce, but not for one of our transactions. A lagging endpoint looks the same, so wait first. */
function consumed(slot: SlotRecord, view: ChainView, times: SendTimes, nowMs: number): SlotStep {
  if (slot.consumedAt === null) return { kind: "suspect" };
  const byBlocks = view.headNumber >= slot.consumedAt.block + times.lostAfterBlocks;
  const byTime = nowMs >= slot.consumedAt.atMs + times.lostAfterMs;
  return byBlocks || byTime ? { kind: "lost" } : { kind: "wait" };
}

function pending(
  slot: SlotRecord,
  replacement: Replacement,
  last: BroadcastResult | undefined,
  times: SendTimes,
  now: { readonly wallMs: number; readonly monotonicMs: number },
): SlotStep {
  if (replacement === "cancel") return { kind: "replace", purpose: "cancel" };
  if (last === undefined) return { kind: "rebroadcast" };
  const ageMs = now.wallMs - lastAttempt(slot).signedAtMs;
  // L1 responds to other requests. If this persists, its nodes are probably rejecting the fee with an unknown error.
  if (last.outcome === "unreached" && ageMs >= 0 && ageMs < times.bumpAfterMs) return { kind: "rebroadcast" };
  const isStale = now.monotonicMs - last.atMs >= times.rebroadcastAfterMs;
  if (isReplacementDue(last.outcome, isStale, ageMs, times)) {
    return { kind: "replace", purpose: replacement };
  }
  return { kind: isStale ? "rebroadcast" : "wait" };
}

/** TX-5: a rejected fee is corrected immediately. A full mempool is given some time to clear. */
function isReplacementDue(outcome: BroadcastOutcome, isStale: boolean, ageMs: number, times: SendTimes): boolean {
  if (outcome === "fee-too-low" || outcome === "fee-too-high" || outcome === "unfunded") return true;
  if (outcome === "pool-full") return isStale;
  // A negative age means that the wall clock was set back, so the real age is unknown.
  return ageMs >= times.bumpAfterMs || ageMs < 0;
}
