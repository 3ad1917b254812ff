import { toJson } from "../base/codec/json.ts";
import type { Hash } from "../base/crypto/hash.ts";
import { displayUrl } from "../base/http/httpAddress.ts";
import type { ProblemCode } from "../protocol/api/problemKinds.ts";
import type { Problem } from "../protocol/api/views.ts";
import type { ConfirmationFault } from "../protocol/lightclient/confirmation.ts";
import type { CommitteeId, Epoch, Height } from "../protocol/scalars.ts";

/** Base class of all SDK errors with an external cause. Compare `name` if two copies of the SDK may be loaded. */
export abstract class SdkError extends Error {}

/** The reason why a request to an endpoint failed. */
export interface EndpointFailure {
  readonly endpoint: string;
  readonly reason: string;
}

/** No endpoint gave a usable response. */
export class EndpointsError extends SdkError {
  override readonly name = "EndpointsError";
  readonly failures: readonly EndpointFailure[];

  constructor(failures: readonly EndpointFailure[]) {
    const reasons = failures.map(({ endpoint, reason }) => `${displayUrl(endpoint)}: ${reason}`).join("; ");
    super(`no endpoint answered: ${reasons}`);
    this.failures = failures;
  }
}

/** An endpoint rejected the request; `code` is one of the API's problem codes (see `/openapi.json`). */
export class ProblemError extends SdkError {
  override readonly name = "ProblemError";
  readonly endpoint: string;
  readonly problem: Problem;
  readonly status: number;
  readonly code: string;
  readonly values: Readonly<Record<string, unknown>>;
  /** How long the endpoint asks us to wait, in milliseconds. */
  readonly retryAfterMs: number | undefined;

  constructor(
    endpoint: string,
    problem: Problem,
    values: Readonly<Record<string, unknown>>,
    retryAfterMs: number | undefined,
  ) {
    super(`${displayUrl(endpoint)} refused: ${problem.code}: ${problem.detail}`);
    this.endpoint = endpoint;
    this.problem = problem;
    this.status = problem.status;
    this.code = problem.code;
    this.values = values;
    this.retryAfterMs = retryAfterMs;
  }
}

/** The network has no capacity for the submission. Nothing was submitted. */
export class BusyError extends SdkError {
  override readonly name = "BusyError";
  /** How long the endpoint asks us to wait, in milliseconds. */
  readonly retryAfterMs: number;

  constructor(refusal: ProblemError, retryAfterMs: number) {
    super(`${refusal.message}; try again in ${String(retryAfterMs)} ms`, { cause: refusal });
    this.retryAfterMs = retryAfterMs;
  }
}

/** An endpoint has accepted the submission, which is not final yet. Used only inside the SDK. */
export class PendingError extends SdkError {
  override readonly name = "PendingError";
}

/**
 * Whether an endpoint rejected the request with one of these codes. The compiler checks them against the API, but
 * `ProblemError.code` stays a string, because a later node may send a code that this release does not know.
 */
export function hasCode(error: unknown, codes: readonly ProblemCode[]): boolean {
  return error instanceof ProblemError && codes.some((code) => code === error.code);
}

const TOO_MANY_REQUESTS = 429;

/** Whether the endpoint is temporarily out of capacity. */
export function isBusy(error: unknown): error is ProblemError {
  return error instanceof ProblemError && error.status === TOO_MANY_REQUESTS;
}

/** Codes of other temporary problems. */
const TRANSIENT: readonly ProblemCode[] = ["internal", "not-ready", "unknown-finalization"];

/** Whether the same request may succeed later. */
export function isTransient(error: unknown): error is EndpointsError | ProblemError {
  return error instanceof EndpointsError || isBusy(error) || hasCode(error, TRANSIENT);
}

/** Why an endpoint's response could not be verified. */
export type VerificationFault =
  | ConfirmationFault
  | { readonly code: "wrong-transaction"; readonly given: Hash; readonly expected: Hash }
  | { readonly code: "unknown-committee" | "false-committee"; readonly committee: CommitteeId }
  | { readonly code: "committee-not-trusted"; readonly committee: CommitteeId; readonly trustedUntil: bigint }
  /** The client does not know which committee was active in this epoch. */
  | { readonly code: "epoch-too-old"; readonly epoch: Epoch }
  | { readonly code: "no-handover"; readonly epoch: Epoch }
  | { readonly code: "header-from-future"; readonly height: Height; readonly timestamp: bigint; readonly now: bigint }
  | { readonly code: "not-the-parent"; readonly height: Height }
  | { readonly code: "gap"; readonly expected: Height; readonly given: Height }
  | { readonly code: "unproven"; readonly height: Height; readonly blocks: number };

/** An endpoint's response could not be verified. The endpoint is faulty or malicious. */
export class VerificationError extends SdkError {
  override readonly name = "VerificationError";
  readonly endpoint: string;
  readonly fault: VerificationFault;

  constructor(endpoint: string, fault: VerificationFault) {
    super(`${displayUrl(endpoint)} sent a response that failed verification: ${toJson(fault)}`);
    this.endpoint = endpoint;
    this.fault = fault;
  }
}

/** The call took too long. A transaction may still become final. */
export class TimeoutError extends SdkError {
  override readonly name = "TimeoutError";
  readonly timeoutMs: number;

  constructor(what: string, timeoutMs: number) {
    super(`${what} took longer than ${String(timeoutMs)} ms`);
    this.timeoutMs = timeoutMs;
  }
}

/** L1 has no checkpoint at or above the block. Wait until a relayer has posted one. */
export class NotCheckpointedError extends SdkError {
  override readonly name = "NotCheckpointedError";
  readonly height: Height;
  readonly newest: Height | undefined;

  constructor(height: Height, newest: Height | undefined) {
    super(`L1 has no checkpoint at or above height ${String(height)}; its newest is ${String(newest ?? "none")}`);
    this.height = height;
    this.newest = newest;
  }
}

/** The caller's transaction cannot be submitted. */
export class SubmissionError extends SdkError {
  override readonly name = "SubmissionError";
}
