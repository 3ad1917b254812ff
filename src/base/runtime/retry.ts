import { sleep, type Clock } from "./clock.ts";

/** A pause that doubles with each failure in a row. For a fixed pause, set both to the same value. */
export interface Backoff {
  readonly firstMs: number;
  readonly maxMs: number;
}

/** Returns the pause after `failures` failures in a row. One failure, or none, gives `firstMs`. */
export function backoffMs({ firstMs, maxMs }: Backoff, failures: number): number {
  // Without a bound, the power would reach Infinity, and 0 * Infinity is NaN.
  return Math.min(maxMs, firstMs * 2 ** Math.min(Math.max(0, failures - 1), 60));
}

export interface RetryOptions {
  readonly clock: Pick<Clock, "setTimer">;
  readonly backoff: Backoff;
  readonly signal?: AbortSignal | undefined;
  /** Counts the first attempt, too. There is no limit by default. */
  readonly attemptsMax?: number;
  /** There is no default, because a loop that retries every error hides bugs. */
  readonly isTransient: (error: unknown) => boolean;
  /** Called before each pause. */
  readonly onFailure?: (error: unknown, pauseMs: number) => void;
}

/**
 * Calls `work` until it succeeds. Rejects with the signal's reason once that has aborted, and with the last error if it is
 * not transient or no attempts are left.
 */
export async function retry<T>(options: RetryOptions, work: () => Promise<T>): Promise<T> {
  const { clock, backoff, signal, attemptsMax = Infinity, isTransient, onFailure } = options;
  for (let attempts = 1; ; attempts++) {
    signal?.throwIfAborted();
    try {
      return await work();
    } catch (error) {
      signal?.throwIfAborted();
      if (attempts >= attemptsMax || !isTransient(error)) throw error;
      const pauseMs = backoffMs(backoff, attempts);
      onFailure?.(error, pauseMs);
      await sleep(clock, pauseMs, signal);
    }
  }
}

/** Like `retry`, for a service that is being stopped by `signal`. That is not an error, so it returns undefined. */
export async function retryUntilAborted<T>(
  options: RetryOptions & { readonly signal: AbortSignal },
  work: () => Promise<T>,
): Promise<T | undefined> {
  try {
    return await retry(options, work);
  } catch (error) {
    if (options.signal.aborted) return undefined;
    throw error;
  }
}
