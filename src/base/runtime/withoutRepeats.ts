import type { Clock } from "./clock.ts";
import type { Logger } from "./logger.ts";

/** How long a repeated warning is suppressed. */
export const REPEAT_AFTER_MS = 60_000;

/** A logger that writes each warning at most once a minute, for loops that retry every second. */
export function withoutRepeats(logger: Logger, clock: Pick<Clock, "monotonicMs">): Logger {
  // The code has only a few different messages, so this map stays small.
  const writtenAtMs = new Map<string, number>();
  return {
    ...logger,
    warn: (message, fields) => {
      const nowMs = clock.monotonicMs();
      if (nowMs - (writtenAtMs.get(message) ?? -Infinity) < REPEAT_AFTER_MS) return;
      writtenAtMs.set(message, nowMs);
      logger.warn(message, fields);
    },
  };
}
