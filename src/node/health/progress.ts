import type { Clock } from "../../base/runtime/clock.ts";
import type { NodeStatus } from "../../protocol/api/health.ts";

/** The period over which a node that is catching up must get closer to the newest block. */
export const GAIN_MS = 15_000;
/** It must gain more than this in that period. Less may be the jitter of the blocks' arrival. */
const GAIN_MS_MIN = 2_000;

export interface Progress {
  /** The age of the newest block by the wall clock, which may be wrong. */
  readonly ageMs: number;
  /** The time since the newest block arrived. Infinite if it was there at the start. */
  readonly idleMs: number;
  /** The time since the newest block arrived, or since the start. */
  readonly waitedMs: number;
  /** False if blocks have been arriving no faster than they were made. */
  readonly isGaining: boolean;
}

type Tip = Pick<NodeStatus, "height" | "timestamp">;

/** Returns a function that tells how a node's chain is growing. Only `ageMs` depends on the wall clock. */
export function watchProgress(clock: Clock, first: Tip): (tip: Tip) => Progress {
  let last = first;
  let grewMs = -Infinity;
  let changedMs = clock.monotonicMs();
  let mark = { timestamp: first.timestamp, atMs: changedMs };
  let isGaining = true;
  return (tip) => {
    const nowMs = clock.monotonicMs();
    if (tip.height > last.height) grewMs = nowMs;
    if (tip.height !== last.height || tip.timestamp !== last.timestamp) changedMs = nowMs;
    last = tip;
    const hasGained = Number(tip.timestamp - mark.timestamp) - (nowMs - mark.atMs) > GAIN_MS_MIN;
    if (hasGained || nowMs - mark.atMs >= GAIN_MS) {
      isGaining = hasGained;
      mark = { timestamp: tip.timestamp, atMs: nowMs };
    }
    return {
      ageMs: clock.wallMs() - Number(tip.timestamp),
      idleMs: nowMs - grewMs,
      waitedMs: nowMs - changedMs,
      isGaining,
    };
  };
}
