import { systemClock } from "../runtime/clock.ts";

/** What a service manager and Ctrl-C send. */
export const STOP_SIGNALS = ["SIGTERM", "SIGINT"] as const;
/** A command in a terminal also has to clean up when that terminal is closed. */
export const TERMINAL_SIGNALS = [...STOP_SIGNALS, "SIGHUP"] as const;

export type StopSignal = (typeof TERMINAL_SIGNALS)[number];

const SAME_SIGNAL_MS = 500;
let sameSignalMs = 0;

/**
 * For a process whose parent forwards signals. A terminal or systemd signals both of them, and the second copy must not
 * count as a demand to exit at once.
 */
export function mergeRepeatedSignals(): void {
  sameSignalMs = SAME_SIGNAL_MS;
}

/** Calls `handle` instead of letting these signals end the process. Returns a function that undoes this. */
export function onSignals(names: readonly StopSignal[], handle: (name: StopSignal) => void): () => void {
  const listeners = names.map((name) => {
    let handledAtMs = -Infinity;
    const listener = (): void => {
      if (systemClock.monotonicMs() - handledAtMs < sameSignalMs) return;
      handle(name);
      handledAtMs = systemClock.monotonicMs();
    };
    return { name, listener };
  });
  for (const { name, listener } of listeners) process.on(name, listener);
  return () => {
    for (const { name, listener } of listeners) process.off(name, listener);
  };
}

/** For a child whose parent decides when it stops. A terminal signals the whole process group. */
export function ignoreSignals(names: readonly StopSignal[]): void {
  onSignals(names, () => undefined);
}
