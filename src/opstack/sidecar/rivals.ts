import type { Clock } from "../../base/runtime/clock.ts";
import { isAborted, timeLimit } from "../../base/runtime/timeLimit.ts";
import type { Confirmed } from "./confirmed.ts";

/** How long a standby waits for another checker's next part. */
export const PART_PATIENCE_MS = 2_000;
/** A standby goes ahead after this time, even if parts keep arriving. */
export const PARTS_PATIENCE_MS_MAX = 15_000;

export interface Standby {
  /** The standby's index in the settings. */
  readonly place: number;
  /** Whether its own block needs several parts. The active sequencer's block then probably does too, and takes longer to appear. */
  readonly isSplit: boolean;
}

/** PART-5: holds a standby back while another checker's parts are arriving, because both would share the chain's bandwidth. */
export async function waitForRivals(
  { confirmed, clock }: { readonly confirmed: Confirmed; readonly clock: Clock },
  { place, isSplit }: Standby,
  signal: AbortSignal,
): Promise<void> {
  const arrived = (): number =>
    [...confirmed.state.assemblies].reduce((sum, [other, { pieces }]) => sum + (other === place ? 0 : pieces.size), 0);
  if (!isSplit && arrived() === 0) return;
  const whole = timeLimit(clock, PARTS_PATIENCE_MS_MAX, signal);
  for (let seen = -1; seen !== arrived() && !isAborted(whole.signal);) {
    seen = arrived();
    const next = timeLimit(clock, PART_PATIENCE_MS, whole.signal);
    await confirmed.until(() => arrived() !== seen, next.signal);
    next.end();
  }
  whole.end();
}
