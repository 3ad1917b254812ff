import type { Hash } from "../../base/crypto/hash.ts";
import { sleep, type Clock } from "../../base/runtime/clock.ts";
import { backoffMs, type Backoff } from "../../base/runtime/retry.ts";
import type { Confirmation } from "../../protocol/lightclient/confirmation.ts";
import type { NamespaceId } from "../../protocol/scalars.ts";
import * as Transaction from "../../protocol/Transaction.ts";
import { BusyError, hasCode, isBusy, isTransient, PendingError, ProblemError, VerificationError } from "../errors.ts";
import * as Endpoints from "../transport/endpoints.ts";
import { confirmation, requireConfirmed, unlessUnavailable, type Confirmer } from "./confirmation.ts";
import { SubmissionWindow } from "./window.ts";

/** A final transaction. */
export interface Submission {
  readonly namespace: NamespaceId;
  readonly hash: Hash;
  /** The proof of finality, which the client has verified. */
  readonly confirmation: Confirmation;
}

/** A transaction that an endpoint has accepted. `repeated` means that it was submitted before. */
export interface Queued {
  readonly namespace: NamespaceId;
  readonly hash: Hash;
  readonly repeated: boolean;
}

export interface Submitter extends Confirmer {
  /** How long to keep retrying if no endpoint accepts the transaction. */
  readonly submitTimeoutMs: number;
  /** How many endpoints `submit` sends a transaction to at once. */
  readonly submitTo: number;
  readonly pace: Pace;
  /** SDK-13: one for each lease. Submissions without a lease use the key 0. */
  readonly windows: Map<bigint, SubmissionWindow>;
}

/** A moving average of the time to finality. */
export interface Pace {
  typicalMs: number;
}

const BACKOFF: Backoff = { firstMs: 500, maxMs: 5_000 };
/** Weight of the latest sample in the moving average. */
const PACE_WEIGHT = 1 / 8;

/** What a caller submits. */
export interface Input {
  readonly namespace: NamespaceId;
  readonly data: Uint8Array;
  readonly use: Transaction.LeaseUse | undefined;
}

interface Offer extends Input, Transaction.Transaction {
  readonly hash: Hash;
}

/** Copies and hashes the data. A client that is backing off rejects submissions before it does this work. */
function offerOf({ namespace, data, use }: Input): Offer {
  const transaction = use === undefined ? Transaction.plain(namespace, data) : Transaction.leased(namespace, data, use);
  return { ...transaction, data, use, hash: Transaction.hash(transaction) };
}

/**
 * SDK-8: resubmits a transaction until an endpoint proves that it is final, in case an endpoint has lost it. Retries are
 * idempotent, because identical bytes in the same namespace are the same transaction.
 */
export async function submit(submitter: Submitter, input: Input, signal: AbortSignal): Promise<Submission> {
  const { clock, pollMs, pace } = submitter;
  const deadlineMs = clock.monotonicMs() + submitter.submitTimeoutMs;
  const retry = createRetries(clock, deadlineMs, signal);
  const window = windowOf(submitter, input);
  const { namespace } = input;
  let made: Offer | undefined;
  const offer = (): Offer => (made ??= offerOf(input));
  let askedAtMs = 0;
  const send = (): Promise<Confirmation> => {
    askedAtMs = clock.monotonicMs();
    return offerOnce(submitter, offer(), signal);
  };
  let isTaken = false;
  for (;;) {
    try {
      const confirmed = await window.run(send, isTaken ? Infinity : deadlineMs, signal);
      pace.typicalMs += (clock.monotonicMs() - askedAtMs - pace.typicalMs) * PACE_WEIGHT;
      return { namespace, hash: offer().hash, confirmation: confirmed };
    } catch (error) {
      if (isRepeated(error)) {
        const { hash } = offer();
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
export async function enqueue(submitter: Submitter, input: Input, signal: AbortSignal): Promise<Queued> {
  const { namespace, hash, data, use } = offerOf(input);
  const { request, schema } = Endpoints.submitTransaction(namespace, data, use, false);
  const deadlineMs = submitter.clock.monotonicMs() + submitter.submitTimeoutMs;
  const retry = createRetries(submitter.clock, deadlineMs, signal);
  for (;;) {
    try {
      const check = (answer: { readonly hash: Hash }, endpoint: string): void => {
        requireSame(endpoint, answer.hash, hash);
      };
      const send = (): Promise<void> => submitter.transport.ask(request, schema, check, signal);
      await windowOf(submitter, input).run(send, deadlineMs, signal);
      return { namespace, hash, repeated: false };
    } catch (error) {
      if (isRepeated(error)) return { namespace, hash, repeated: true };
      await retry(error);
    }
  }
}

function windowOf({ clock, windows }: Submitter, { use }: Input): SubmissionWindow {
  const window = windows.get(use?.lease ?? 0n) ?? new SubmissionWindow(clock);
  windows.set(use?.lease ?? 0n, window);
  return window;
}

/**
 * Returns a function that waits before the next attempt, for as long as the endpoint has asked. It throws the error if it is
 * not temporary, or if the wait would pass the deadline.
 */
function createRetries(clock: Clock, deadlineMs: number, signal: AbortSignal): (refusal: unknown) => Promise<void> {
  let failures = 0;
  return async (refusal) => {
    if (!isTransient(refusal)) throw refusal;
    failures++;
    const askedMs = refusal instanceof ProblemError ? refusal.retryAfterMs : undefined;
    const waitMs = askedMs ?? backoffMs(BACKOFF, failures);
    if (clock.monotonicMs() + waitMs > deadlineMs) throw isBusy(refusal) ? new BusyError(refusal, waitMs) : refusal;
    await sleep(clock, waitMs, signal);
  };
}

function isRepeated(error: unknown): boolean {
  return hasCode(error, ["duplicate-transaction"]);
}

function requireSame(endpoint: string, given: Hash, expected: Hash): void {
  if (given !== expected) throw new VerificationError(endpoint, { code: "wrong-transaction", given, expected });
}
