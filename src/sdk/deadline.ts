import type { Clock } from "../base/runtime/clock.ts";
import { withTimeout } from "../base/runtime/timeLimit.ts";
import { TimeoutError } from "./errors.ts";

export interface CallOptions {
  readonly signal?: AbortSignal;
  /** Timeout for the whole call, in milliseconds. The call throws `TimeoutError` when it expires. */
  readonly timeoutMs?: number;
}

interface Deadline {
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs?: number | undefined;
}

/** `withTimeout` for a caller's options. At the deadline, it rejects with a `TimeoutError` that names `what`. */
export function withDeadline<T>(
  clock: Pick<Clock, "setTimer">,
  what: string,
  { signal, timeoutMs }: Deadline,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const error = (): Error => new TimeoutError(what, timeoutMs ?? Infinity);
  return withTimeout({ clock, ms: timeoutMs, signal, error }, work);
}
