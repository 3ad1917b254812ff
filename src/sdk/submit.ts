import type { Hash } from "../crypto/hash.ts";
import type { Confirmation } from "../lightclient/confirmation.ts";
import type { NamespaceId } from "../protocol/scalars.ts";
import * as Transaction from "../protocol/Transaction.ts";
import { sleep } from "../runtime/clock.ts";
import type { Queued, Submission } from "./client.ts";
import { confirmation, requireConfirmed, unlessUnavailable, type Confirmer } from "./confirmation.ts";
import * as Endpoints from "./endpoints.ts";
import { BusyError, isBusy, isTransient, PendingError, ProblemError, VerificationError } from "./errors.ts";

export interface Submitter extends Confirmer {
  /** How long to keep retrying if no endpoint accepts the transaction. */
  readonly submitTimeoutMs: number;
  /** How many endpoints `submit` sends a transaction to at once. */
  readonly submitTo: number;
  readonly pace: Pace;
  /** The latest "busy" response for each lease. Submissions without a lease use the key 0. */
  readonly refusals: Map<bigint, Refusal>;
}

interface Refusal {
  readonly error: ProblemError;
  readonly untilMs: number;
}

/** A moving average of the time to finality. */
export interface Pace {
  typicalMs: number;
}

const RETRY_MS = 500;
const RETRY_MS_MAX = 5_000;
/** Weight of the latest sample in the moving average. */
const PACE_WEIGHT = 1 / 8;

/** A transaction to submit. */
export interface Offer extends Transaction.Transaction {
  readonly data: Uint8Array;
  readonly hash: Hash;
  readonly use?: Transaction.LeaseUse;
}

export function offerOf(namespace: NamespaceId, data: Uint8Array, use?: Transaction.LeaseUse): Offer {
  const transaction = use === undefined ? Transaction.plain(namespace, data) : Transaction.leased(namespace, data, use);
  return { ...transaction, data, hash: Transaction.hash(transaction), ...(use && { use }) };
}

/**
 * SDK-8: resubmits a transaction until an endpoint proves that it is final, in case an endpoint has lost it. Retries are
 * idempotent, because identical bytes in the same namespace are the same transaction.
 */
export async function submit(submitter: Submitter, offer: Offer, signal: AbortSignal): Promise<Submission> {
  const { clock, pollMs, pace } = submitter;
  const { namespace, hash } = offer;
  const retry = createRetries(submitter, signal);
  let isTaken = false;
  for (;;) {
    const askedAtMs = clock.monotonicMs();
    try {
      const confirmed = await unlessRefused(submitter, offer, () => offerOnce(submitter, offer, signal));
      pace.typicalMs += (clock.monotonicMs() - askedAtMs - pace.typicalMs) * PACE_WEIGHT;
      return { namespace, hash, confirmation: confirmed };
    } catch (error) {
      if (isRepeated(error)) {
        const found = await unlessUnavailable(confirmation(submitter, namespace, hash, signal));
        if (found !== undefined) return { namespace, hash, confirmation: found };
      }
      const isHeld = isRepeated(error) || error instanceof PendingError;
      isTaken ||= isHeld;
      // Once an endpoint has accepted the transaction, keep waiting even if endpoints are busy.
      if (isHeld || (isTaken && isTransient(error))) {
        await sleep(clock, askedAtMs + pollMs - clock.monotonicMs(), signal);
      } else await retry(error);
    }
  }
}

/** Resolves when an endpoint proves that the transaction is final. Throws `PendingError` if one has only accepted it. */
function offerOnce(
  { transport, trust, pace, submitTo }: Submitter,
  { namespace, hash, envelope, data, use }: Offer,
  signal: AbortSignal,
): Promise<Confirmation> {
  const { request, schema } = Endpoints.submitTransaction(namespace, data, use, true);
  // If finality is slow for everyone, submitting everything twice would make it slower.
  const patienceMs = Math.max(Endpoints.FINALITY_PATIENCE_MS, 2 * pace.typicalMs);
  return transport.ask(
    { ...request, patienceMs, width: submitTo },
    schema,
    async (answer, endpoint) => {
      requireSame(endpoint, answer.hash, hash);
      if (answer.receipt === undefined) throw new PendingError("the transaction is not final yet");
      const confirmed = { ...answer.receipt, envelope };
      await requireConfirmed(trust, namespace, confirmed, endpoint);
      return confirmed;
    },
    signal,
  );
}

/** Retries until an endpoint accepts the transaction. */
export async function enqueue(submitter: Submitter, offer: Offer, signal: AbortSignal): Promise<Queued> {
  const { namespace, hash, data, use } = offer;
  const { request, schema } = Endpoints.submitTransaction(namespace, data, use, false);
  const retry = createRetries(submitter, signal);
  for (;;) {
    try {
      const check = (answer: { readonly hash: Hash }, endpoint: string): void => {
        requireSame(endpoint, answer.hash, hash);
      };
      await unlessRefused(submitter, offer, () => submitter.transport.ask(request, schema, check, signal));
      return { namespace, hash, repeated: false };
    } catch (error) {
      if (isRepeated(error)) return { namespace, hash, repeated: true };
      await retry(error);
    }
  }
}

/** Rejects submissions locally until the backoff that an endpoint requested has passed. */
async function unlessRefused<T>({ clock, refusals }: Submitter, { use }: Offer, ask: () => Promise<T>): Promise<T> {
  const lease = use?.lease ?? 0n;
  const known = refusals.get(lease);
  const leftMs = (known?.untilMs ?? 0) - clock.monotonicMs();
  if (known !== undefined && leftMs > 0) {
    const { endpoint, problem, values } = known.error;
    throw new ProblemError(endpoint, problem, values, leftMs);
  }
  refusals.delete(lease);
  try {
    return await ask();
  } catch (error) {
    if (isBusy(error)) {
      refusals.set(lease, { error, untilMs: clock.monotonicMs() + (error.retryAfterMs ?? RETRY_MS) });
    }
    throw error;
  }
}

/**
 * Returns a function that waits before the next attempt. It throws the error if it is not temporary, or if the wait would be
 * too long.
 */
function createRetries(
  { clock, submitTimeoutMs }: Submitter,
  signal: AbortSignal,
): (refusal: unknown) => Promise<void> {
  const deadlineMs = clock.monotonicMs() + submitTimeoutMs;
  let pauseMs = RETRY_MS;
  return async (refusal) => {
    if (!isTransient(refusal)) throw refusal;
    const waitMs = (refusal instanceof ProblemError ? refusal.retryAfterMs : undefined) ?? pauseMs;
    if (clock.monotonicMs() + waitMs > deadlineMs) throw isBusy(refusal) ? new BusyError(refusal, waitMs) : refusal;
    pauseMs = Math.min(2 * pauseMs, RETRY_MS_MAX);
    await sleep(clock, waitMs, signal);
  };
}

function isRepeated(error: unknown): boolean {
  return error instanceof ProblemError && error.code === "duplicate-transaction";
}

function requireSame(endpoint: string, given: Hash, expected: Hash): void {
  if (given !== expected) throw new VerificationError(endpoint, { code: "wrong-transaction", given, expected });
}
