import type { Clock } from "../../src/base/runtime/clock.ts";

export interface ManualClock extends Clock {
  /** Advances the time, and fires due timers in order. */
  advance(ms: number): void;
  /** Moves wall time alone, as an operator or NTP does. */
  setWall(ms: number): void;
  /** The number of pending timers. */
  timers(): number;
}

/** A clock that advances only when the test moves it. */
export function manualClock(wallMs = 1_700_000_000_000): ManualClock {
  let nowMs = 0;
  let timers: { readonly atMs: number; readonly callback: () => void }[] = [];
  return {
    monotonicMs: () => nowMs,
    wallMs: () => wallMs + nowMs,
    setTimer: (delayMs, callback) => {
      const timer = { atMs: nowMs + delayMs, callback };
      timers.push(timer);
      return () => {
        timers = timers.filter((other) => other !== timer);
      };
    },
    setWall: (ms) => (wallMs = ms - nowMs),
    timers: () => timers.length,
    advance: (ms) => {
      const untilMs = nowMs + ms;
      for (;;) {
        const [due] = timers.filter(({ atMs }) => atMs <= untilMs).sort((a, b) => a.atMs - b.atMs);
        if (due === undefined) break;
        timers = timers.filter((other) => other !== due);
        nowMs = Math.max(nowMs, due.atMs);
        due.callback();
      }
      nowMs = untilMs;
    },
  };
}
