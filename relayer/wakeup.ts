import type { Clock } from "../src/runtime/clock.ts";

/** Lets a loop sleep until there is something to do. */
export interface Wakeup {
  /** Resolves after `delayMs` or on `notify`. Resolves immediately if `notify` was called since the last wait. */
  wait(delayMs: number): Promise<void>;
  notify(): void;
}

export function createWakeup(clock: Clock): Wakeup {
  let isNotified = false;
  let wake: () => void = () => undefined;
  return {
    wait: async (delayMs) => {
      if (!isNotified) {
        await new Promise<void>((resolve) => {
          const cancel = clock.setTimer(delayMs, resolve);
          wake = () => {
            cancel();
            resolve();
          };
        });
      }
      wake = () => undefined;
      isNotified = false;
    },
    notify: () => {
      isNotified = true;
      wake();
    },
  };
}
