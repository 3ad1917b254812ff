import { systemClock } from "../src/base/runtime/clock.ts";
import { retryUntilAborted, type Backoff } from "../src/base/runtime/retry.ts";
import { SdkError } from "../src/sdk/errors.ts";

/** Everything runs on this machine, so there is no reason to back off further. */
export function fixedPause(ms: number): Backoff {
  return { firstMs: ms, maxMs: ms };
}

const PAUSE = fixedPause(200);

/** Repeats `work` while the network is unavailable, until it succeeds or the run ends. `report` hears of each failure. */
export async function despiteOutages(
  signal: AbortSignal,
  work: () => Promise<unknown>,
  report?: (error: SdkError) => void,
): Promise<void> {
  const isTransient = (error: unknown): boolean => {
    if (error instanceof SdkError) report?.(error);
    return error instanceof SdkError;
  };
  await retryUntilAborted({ clock: systemClock, backoff: PAUSE, signal, isTransient }, work);
}
