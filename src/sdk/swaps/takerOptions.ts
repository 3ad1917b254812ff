import { sleep, systemClock } from "../../base/runtime/clock.ts";
import { withDeadline } from "../deadline.ts";

export interface TakerOptions {
  readonly signal?: AbortSignal;
  /** The minimum number of Crema blocks left when you lock, so that the swap has time to complete. Defaults to 20. */
  readonly blocksMin?: number;
  /**
   * The maximum number of Crema blocks left, which limits how long the market maker can wait for a better price. Defaults
   * to 200.
   */
  readonly blocksMax?: number;
  /** The timeout for each transaction and for the market maker. Defaults to one minute. */
  readonly timeoutMs?: number;
  /** How often the chains are polled. Defaults to 200 ms. */
  readonly pollMs?: number;
}

/** The options, with a default for each one that the caller left out. */
export interface TakerSettings extends Required<Omit<TakerOptions, "signal">> {
  readonly signal: AbortSignal | undefined;
}

const BLOCKS_MIN = 20;
/** The reference market maker asks for up to 179 blocks near a handover, and your node may be a few blocks behind its node. */
const BLOCKS_MAX = 200;
const TIMEOUT_MS = 60_000;
const POLL_MS = 200;

export function settingsOf(options: TakerOptions): TakerSettings {
  const { signal, blocksMin = BLOCKS_MIN, blocksMax = BLOCKS_MAX, timeoutMs = TIMEOUT_MS, pollMs = POLL_MS } = options;
  return { signal, blocksMin, blocksMax, timeoutMs, pollMs };
}

/** Polls until `check` returns true. Throws `TimeoutError`. */
export function pollUntil(check: () => Promise<boolean>, what: string, settings: TakerSettings): Promise<void> {
  return withDeadline(systemClock, what, settings, async (signal) => {
    while (!(await check()) && !signal.aborted) await sleep(systemClock, settings.pollMs, signal);
  });
}
