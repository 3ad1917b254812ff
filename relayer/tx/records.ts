import { z } from "zod";

import { toJson } from "../../src/base/codec/json.ts";
import { hexText } from "../../src/base/codec/schemas.ts";
import { toHash } from "../../src/base/crypto/hash.ts";

/** The outbox's records. These schemas validate everything that is read from disk or Redis. */

/** An object that keeps unknown fields. Replicas share the store, so one must not erase what a later release wrote. */
function keeping<Shape extends z.ZodRawShape>(shape: Shape): z.ZodObject<Shape> {
  return z.looseObject(shape);
}

const amount = z.union([z.bigint(), z.string().regex(/^\d{1,78}$/)]).transform((value) => BigInt(value));
const hash = hexText({ bytes: 32, isLowerCase: true }).transform(toHash);
const hexData = hexText();

const feesSchema = keeping({ maxFeePerGas: amount, maxPriorityFeePerGas: amount });

export const intentSchema = keeping({
  id: hash,
  label: z.string().min(1).max(200),
  group: z.string().max(200),
  rank: amount,
  priority: z.number().int(),
  to: hexData,
  data: hexData,
  gasMax: amount,
  urgentAtMs: z.number(),
});

/** Why an intent was dropped: the class of L1's error, or `other` if a newer intent superseded it. */
export const verdictSchema = z.enum(["already-done", "unrecoverable", "other"]);

/**
 * An intent is in one of four states:
 * - `open`: it still has to be carried out.
 * - `final`: its transaction is final.
 * - `reverted`: it failed too often and will not be resent.
 * - `dropped`: it was superseded, rejected or done by another sender. See `verdict` and `reason`.
 */
const intentRecordSchema = keeping({
  kind: z.literal("intent"),
  revision: z.number().int(),
  intent: intentSchema,
  state: z.enum(["open", "final", "reverted", "dropped"]),
  verdict: verdictSchema.default("other"),
  /** Name of the contract's error behind the verdict, if any. */
  error: z.string().default(""),
  reason: z.string(),
  offeredAtMs: z.number(),
  /** When the intent was requested, by the requesting relayer's clock. This identifies the request. */
  askedAtMs: z.number().default(0),
  /** Number of transactions that reverted. */
  reverts: z.number().int().default(0),
  /** Estimated once, before the first signature. */
  gasLimit: amount.nullable(),
});

const attemptSchema = keeping({
  hash,
  raw: hexData,
  fees: feesSchema,
  /** Null for an empty transfer. */
  intentId: hash.nullable(),
  signedAtMs: z.number(),
});

const minedSchema = keeping({
  hash,
  blockNumber: z.number().int(),
  blockHash: hash,
  succeeded: z.boolean(),
  gasUsed: amount,
  feePerGas: amount,
  /** What a rollup charges for the transaction's data on L1. */
  l1Fee: amount.optional(),
});

/** A nonce, with the transactions that were signed for it. */
const slotRecordSchema = keeping({
  kind: z.literal("slot"),
  revision: z.number().int(),
  nonce: z.number().int().nonnegative(),
  attempts: z.array(attemptSchema).min(1),
  status: z.enum(["pending", "mined", "safe", "finalized", "lost"]),
  mined: minedSchema.nullable(),
  /** When the nonce was first seen as used even though none of these transactions had a receipt. */
  consumedAt: keeping({ block: z.number().int(), atMs: z.number() }).nullable(),
});

const recordSchema = z.discriminatedUnion("kind", [intentRecordSchema, slotRecordSchema]);

export type IntentRecord = Readonly<z.output<typeof intentRecordSchema>>;
export type Attempt = Readonly<z.output<typeof attemptSchema>>;
export type Mined = Readonly<z.output<typeof minedSchema>>;
export type SlotRecord = Readonly<z.output<typeof slotRecordSchema>>;
export type OutboxRecord = IntentRecord | SlotRecord;

export function recordKey(record: OutboxRecord): string {
  return record.kind === "intent" ? `intent/${record.intent.id}` : `slot/${String(record.nonce).padStart(16, "0")}`;
}

export function encodeRecord(record: OutboxRecord): string {
  return toJson(record);
}

/** Throws `ZodError`. */
export function decodeRecord(text: string): OutboxRecord {
  const parsed: unknown = JSON.parse(text);
  return recordSchema.parse(parsed);
}

export function lastAttempt(slot: SlotRecord): Attempt {
  const last = slot.attempts.at(-1);
  if (last === undefined) throw new RangeError(`slot ${String(slot.nonce)} has no attempt`);
  return last;
}
