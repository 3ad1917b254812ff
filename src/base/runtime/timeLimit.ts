import type { Clock } from "./clock.ts";

/** A limit on how long some work may take. */
export interface TimeLimit {
  /** Aborts on timeout, or when `end` is called. */
  readonly signal: AbortSignal;
  end(): void;
}

/** The limit also ends when `signal` aborts, with its reason. `timeoutError` makes the reason for a timeout. */
export function timeLimit(
  clock: Pick<Clock, "setTimer">,
  ms: number | undefined,
  signal?: AbortSignal,
  timeoutError?: () => Error,
): TimeLimit {
  const control = new AbortController();
  const follow = (): void => control.abort(signal?.reason);
  if (signal?.aborted === true) follow();
  signal?.addEventListener("abort", follow, { once: true });
  const cancel = ms === undefined ? undefined : clock.setTimer(ms, () => control.abort(timeoutError?.()));
  return {
    signal: control.signal,
    end: () => {
      cancel?.();
      signal?.removeEventListener("abort", follow);
      control.abort();
    },
  };
}

export interface TimeoutOptions {
  readonly clock: Pick<Clock, "setTimer">;
  /** Undefined for no limit. */
  readonly ms: number | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Makes the error for a timeout, which should say what took too long. */
  readonly error: () => Error;
}

/**
 * Rejects when the time is up or `signal` aborts, even if `work` ignores its own signal. That signal also aborts once the
 * work is done, which cancels whatever it left running.
 */
export async function withTimeout<T>(
  { clock, ms, signal, error }: TimeoutOptions,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  signal?.throwIfAborted();
  const limit = timeLimit(clock, ms, signal, error);
  try {
    const result = await Promise.race([aborted(limit.signal), work(limit.signal).then((value) => ({ value }))]);
    if (result !== undefined) return result.value;
    throw limit.signal.reason;
  } catch (failure) {
    // Work that honours the signal may reject first, with an error that says less.
    throw limit.signal.aborted ? limit.signal.reason : failure;
  } finally {
    limit.end();
  }
}

/** Rereads `signal.aborted` after an `await`, where TypeScript would otherwise keep its narrowed type. */
export function isAborted(signal: AbortSignal): boolean {
  return signal.aborted;
}

/** Resolves when `signal` aborts. */
export function aborted(signal: AbortSignal): Promise<undefined> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve(undefined);
    else signal.addEventListener("abort", () => resolve(undefined), { once: true });
  });
}
