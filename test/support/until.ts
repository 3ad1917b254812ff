import { sleep, systemClock } from "../../src/base/runtime/clock.ts";

const TIMEOUT_MS = 90_000;
const FIRST_POLL_MS = 2;
const POLL_MS_MAX = 100;

type Nothing = false | null | undefined;

/**
 * Polls until `look` finds something, and returns it. An error counts as "not yet", because a process may be down for a
 * moment. The last one becomes the cause of the timeout.
 */
export async function until<Found>(
  what: string,
  look: () => Found | Nothing | Promise<Found | Nothing>,
  timeoutMs: number = TIMEOUT_MS,
): Promise<Found> {
  const deadline = systemClock.monotonicMs() + timeoutMs;
  let cause: unknown;
  for (let pollMs = FIRST_POLL_MS; ; pollMs = Math.min(2 * pollMs, POLL_MS_MAX)) {
    try {
      const found = await look();
      if (found !== false && found !== null && found !== undefined) return found;
    } catch (error) {
      cause = error;
    }
    if (systemClock.monotonicMs() > deadline) {
      throw new Error(`timed out after ${timeoutMs / 1_000} s waiting until ${what}`, { cause });
    }
    await sleep(systemClock, pollMs);
  }
}
