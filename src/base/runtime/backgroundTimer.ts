import type { CancelTimer } from "./clock.ts";

/** Like `systemClock.setTimer`, but the timer does not keep the process alive. */
export function setBackgroundTimer(delayMs: number, callback: () => void): CancelTimer {
  const timer = setTimeout(callback, delayMs).unref();
  return () => clearTimeout(timer);
}
