import { systemClock, type Clock } from "../../src/base/runtime/clock.ts";

export interface SkippingClock extends Clock {
  /** Jumps ahead, and fires the timers that have become due. */
  skip(ms: number): void;
}

interface Timer {
  readonly atMs: number;
  readonly callback: () => void;
  cancel: () => void;
}

/** A clock that runs by itself, as code on real sockets needs, but lets a test skip a long wait. */
export function skippingClock(): SkippingClock {
  let skippedMs = 0;
  const timers = new Set<Timer>();
  const monotonicMs = (): number => systemClock.monotonicMs() + skippedMs;
  const remove = (timer: Timer): boolean => {
    timer.cancel();
    return timers.delete(timer);
  };
  const fire = (timer: Timer): void => {
    if (remove(timer)) timer.callback();
  };
  const arm = (timer: Timer): void => {
    timer.cancel();
    timer.cancel = systemClock.setTimer(Math.max(0, timer.atMs - monotonicMs()), () => fire(timer));
  };
  return {
    monotonicMs,
    wallMs: () => systemClock.wallMs() + skippedMs,
    setTimer: (delayMs, callback) => {
      const timer: Timer = { atMs: monotonicMs() + delayMs, callback, cancel: () => undefined };
      timers.add(timer);
      arm(timer);
      return () => void remove(timer);
    },
    skip: (ms) => {
      skippedMs += ms;
      for (const timer of [...timers].sort((a, b) => a.atMs - b.atMs)) {
        if (timer.atMs <= monotonicMs()) fire(timer);
        else if (timers.has(timer)) arm(timer);
      }
    },
  };
}
