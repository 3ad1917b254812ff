/** Cancels a timer. Does nothing after the timer has fired. */
export type CancelTimer = () => void;

/**
 * All code reads the time from a clock, so that tests can control it. Timers and durations use `monotonicMs`, which never jumps.
 * Only block timestamps and trust periods use `wallMs`, which may.
 */
export interface Clock {
  /** Milliseconds from an arbitrary origin, never decreasing. */
  monotonicMs(): number;
  /** Whole milliseconds since the Unix epoch. */
  wallMs(): number;
  /** Calls `callback` once after `delayMs`, and never in the current turn of the event loop. */
  setTimer(delayMs: number, callback: () => void): CancelTimer;
}

/** The longest delay of a timer in Node. */
const TIMER_DELAY_MAX_MS = 2 ** 31 - 1;

/** The machine's own clock. */
export const systemClock: Clock = {
  monotonicMs: () => performance.now(),
  wallMs: () => Date.now(),
  setTimer: (delayMs, callback) => {
    const timer = setTimeout(callback, Math.min(Math.max(0, delayMs), TIMER_DELAY_MAX_MS));
    return () => {
      clearTimeout(timer);
    };
  },
};

/** Resolves after `delayMs`, or as soon as `signal` aborts. */
export function sleep(clock: Pick<Clock, "setTimer">, delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      cancel();
      signal?.removeEventListener("abort", end);
      resolve();
    };
    const cancel = clock.setTimer(delayMs, end);
    if (signal?.aborted === true) end();
    else signal?.addEventListener("abort", end, { once: true });
  });
}
