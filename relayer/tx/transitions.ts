import type { Hash } from "../../src/base/crypto/hash.ts";
import type { Intent } from "./intent.ts";
import type { IntentRecord, Mined, SlotRecord } from "./records.ts";

/** Pure state transitions for outbox records. The caller stores the result. */

/** A call that passes simulation but reverts this many times is resent only at an operator's request. */
export const REVERTS_MAX = 3;

export function newIntentRecord(intent: Intent, offeredAtMs: number, askedAtMs = offeredAtMs): IntentRecord {
  const settled = { verdict: "other", error: "", reason: "", reverts: 0, gasLimit: null } as const;
  return { kind: "intent", revision: 0, intent, state: "open", offeredAtMs, askedAtMs, ...settled };
}

/** A nonce for which nothing is signed yet. */
export function newSlot(nonce: number): SlotRecord {
  return { kind: "slot", revision: 0, nonce, attempts: [], status: "pending", mined: null, consumedAt: null };
}

export function dropped(
  record: IntentRecord,
  reason: string,
  verdict: IntentRecord["verdict"] = "other",
  error = "",
): IntentRecord {
  return { ...record, state: "dropped", verdict, error, reason };
}

/** Reopens the intent if it was dropped, because its transaction succeeded after all. */
export function succeeded(record: IntentRecord): IntentRecord {
  return { ...record, state: "open", reason: "" };
}

/** TX-4: a reverted call stays open and is simulated again, which reveals either the error or that it now succeeds. */
export function reverted(record: IntentRecord): IntentRecord {
  const reverts = record.reverts + 1;
  if (record.state !== "open" || reverts < REVERTS_MAX) return { ...record, reverts };
  return { ...record, reverts, state: "reverted", reason: `reverted ${String(reverts)} times` };
}

/** The intent whose transaction was mined with this nonce, successful or not. */
export function minedIn(slot: SlotRecord): Hash | undefined {
  return slot.attempts.find(({ hash }) => hash === slot.mined?.hash)?.intentId ?? undefined;
}

export function mined(slot: SlotRecord, receipt: Mined): SlotRecord {
  return { ...slot, status: "mined", mined: receipt, consumedAt: null };
}

/** RE-1: a transaction removed by a reorg becomes its slot's newest attempt, so that it is rebroadcast. */
export function reopened(slot: SlotRecord): SlotRecord {
  const undone = slot.attempts.filter(({ hash }) => hash === slot.mined?.hash);
  const attempts = [...slot.attempts.filter((attempt) => !undone.includes(attempt)), ...undone];
  return { ...slot, status: "pending", attempts, mined: null, consumedAt: null };
}
