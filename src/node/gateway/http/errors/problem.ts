import { problemKinds, type ProblemCode } from "../../../../protocol/api/problemKinds.ts";
import type { Problem } from "../../../../protocol/api/views.ts";

/**
 * Errors are returned as RFC 9457 problem details (`application/problem+json`). `code` is machine-readable, `title` and
 * `detail` are human-readable, and `values` contains the offending values.
 */

/** How long a client should wait if the gateway cannot tell when it will have room. */
export const RETRY_AFTER_MS = 1_000;

export type ProblemValue = string | number | boolean | null | ProblemValue[] | ProblemValues;
export interface ProblemValues {
  readonly [name: string]: ProblemValue;
}

/** A failure that is sent to the client, so it must not contain secrets. */
export class ProblemError extends Error {
  override readonly name = "ProblemError";
  readonly code: ProblemCode;
  readonly values: ProblemValues;
  /** Sent in `values`, and rounded up to whole seconds in the `Retry-After` header. */
  readonly retryAfterMs: number | undefined;

  constructor(code: ProblemCode, detail: string, values: ProblemValues = {}, retryAfterMs?: number) {
    super(detail);
    this.code = code;
    this.values = values;
    this.retryAfterMs = retryAfterMs;
  }
}

export function toProblem(error: ProblemError): Problem {
  const kind = problemKinds[error.code];
  return {
    type: `urn:crema:problem:${error.code}`,
    title: kind.title,
    status: kind.status,
    code: error.code,
    detail: error.message,
    values: { ...error.values, ...(error.retryAfterMs !== undefined && { retryAfterMs: error.retryAfterMs }) },
  };
}
