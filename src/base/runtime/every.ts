import type { CancelTimer, Clock } from "./clock.ts";

/** Calls `callback` every `intervalMs`, until it is cancelled. */
export function every(clock: Pick<Clock, "setTimer">, intervalMs: number, callback: () => void): CancelTimer {
  const tick = (): void => {
    cancel = clock.setTimer(intervalMs, tick);
    callback();
  };
  let cancel = clock.setTimer(intervalMs, tick);
  return () => {
    cancel();
  };
}
