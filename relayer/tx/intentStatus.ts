import type { z } from "zod";

import type { Hash } from "../../src/base/crypto/hash.ts";
import { supersedes } from "./intent.ts";
import type { Outbox } from "./outbox.ts";
import { lastAttempt, type IntentRecord, type SlotRecord, type verdictSchema } from "./records.ts";
import type { Replacement } from "./sendState.ts";
import { minedIn } from "./transitions.ts";

export type IntentStatus =
  | { readonly kind: "planned" }
  | { readonly kind: "pending"; readonly nonce: number; readonly hash: Hash; readonly attempts: number }
  | { readonly kind: "mined" | "safe" | "final"; readonly nonce: number; readonly hash: Hash; readonly gasUsed: bigint }
  | { readonly kind: "reverted"; readonly reason: string }
  | {
      readonly kind: "dropped";
      /** Why L1 rejected the intent, or `other` if it was dropped for another reason. */
      readonly verdict: z.output<typeof verdictSchema>;
      /** Name of the contract's error; empty if there is none. */
      readonly error: string;
      readonly reason: string;
    };

type View = Pick<Outbox, "intent" | "intents" | "slots">;

export function statusOf(outbox: View, id: Hash): IntentStatus | undefined {
  const record = outbox.intent(id);
  if (record === undefined) return undefined;
  const { verdict, error, reason } = record;
  if (record.state === "reverted") return { kind: "reverted", reason };
  if (record.state === "dropped") return { kind: "dropped", verdict, error, reason };
  const slots = outbox.slots();
  const done = slots.find((slot) => succeededIn(slot) === id);
  if (done?.mined) {
    const kind = done.status === "finalized" ? "final" : done.status === "safe" ? "safe" : "mined";
    return { kind, nonce: done.nonce, hash: done.mined.hash, gasUsed: done.mined.gasUsed };
  }
  // Its slot has already been pruned.
  if (record.state === "final")
    return { kind: "dropped", verdict: "already-done", error: "", reason: "mined long ago" };
  const slot = slots.find((candidate) => candidate.status === "pending" && lastAttempt(candidate).intentId === id);
  if (slot === undefined) return { kind: "planned" };
  return { kind: "pending", nonce: slot.nonce, hash: lastAttempt(slot).hash, attempts: slot.attempts.length };
}

/** The intent that a slot's newest attempt carries; undefined for an empty transfer. */
export function carriedBy(outbox: View, slot: SlotRecord): IntentRecord | undefined {
  const { intentId } = lastAttempt(slot);
  return intentId === null ? undefined : outbox.intent(intentId);
}

function succeededIn(slot: SlotRecord): Hash | undefined {
  return slot.mined?.succeeded === true ? minedIn(slot) : undefined;
}

/** Whether the last transaction for a group had no effect: the call reverted, or an empty transfer took its place. */
export function hasLastFailed(outbox: View, group: string): boolean {
  const isOfGroup = (id: Hash | null): boolean => id !== null && outbox.intent(id)?.intent.group === group;
  const last = outbox
    .slots()
    .findLast(({ mined, attempts }) => mined !== null && attempts.some(({ intentId }) => isOfGroup(intentId)));
  return last !== undefined && succeededIn(last) === undefined;
}

/**
 * Returns the open intents that no pending transaction could still carry out, in sending order: by priority, then
 * highest rank, then oldest. A replaced intent waits until its nonce is used, because its transaction may still be
 * mined.
 */
export function plannedIntents(outbox: View): readonly IntentRecord[] {
  const carried = new Set<Hash | null | undefined>();
  for (const slot of outbox.slots()) {
    carried.add(succeededIn(slot));
    if (slot.status === "pending") for (const { intentId } of slot.attempts) carried.add(intentId);
  }
  return outbox
    .intents()
    .filter(({ state, intent }) => state === "open" && !carried.has(intent.id))
    .sort(
      (a, b) =>
        a.intent.priority - b.intent.priority || compare(b.intent.rank, a.intent.rank) || a.offeredAtMs - b.offeredAtMs,
    );
}

/** Why the transaction of a pending nonce would be replaced now. */
export function replacementFor(outbox: View, slot: SlotRecord): Replacement {
  const { intentId } = lastAttempt(slot);
  if (intentId === null) return "bump";
  const carried = outbox.intent(intentId);
  if (carried?.state !== "open" || isCarriedElsewhere(outbox, slot, intentId)) return "cancel";
  const hasNewer = plannedIntents(outbox).some(({ intent }) => supersedes(intent, carried.intent));
  return hasNewer && !isBelowItsGroup(outbox, slot, carried.intent.group) ? "supersede" : "bump";
}

/** Two nonces can carry the same intent if a reorg frees a nonce that was lost. The lower nonce then keeps it. */
function isCarriedElsewhere(outbox: View, slot: SlotRecord, id: Hash): boolean {
  return outbox.slots().some((other) => {
    if (other.nonce === slot.nonce) return false;
    const isPendingBelow = other.status === "pending" && other.nonce < slot.nonce;
    return succeededIn(other) === id || (isPendingBelow && lastAttempt(other).intentId === id);
  });
}

/**
 * TX-10: after a reorg, several intents of a group may be pending. A newer one replaces only the last of them. With a
 * lower nonce, it would be mined first, and the others would revert.
 */
function isBelowItsGroup(outbox: View, slot: SlotRecord, group: string): boolean {
  const above = outbox.slots().filter(({ status, nonce }) => status === "pending" && nonce > slot.nonce);
  return above.some((other) => carriedBy(outbox, other)?.intent.group === group);
}

function compare(a: bigint, b: bigint): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
