import { span } from "../../base/runtime/span.ts";
import type { Stage } from "../core/activity.ts";
import type { SourceState } from "../sources/sourceWatch.ts";
import type { Finding } from "./problems.ts";
import type { Progress } from "./progress.ts";

/** Explains why a node's newest block is old, or seems to be. */

/** The chain is considered stalled once its latest block is this old. This allows for two failed leaders in a row. */
export const STALE_MS = 20_000;

/** `clockErrorMs` is how far the wall clock is known to be ahead. */
export function chainFinding(stage: Stage, progress: Progress, clockErrorMs: number): Finding | undefined {
  const { idleMs, waitedMs, isGaining } = progress;
  // A slow clock must not hide that no block arrives.
  const ageMs = Math.max(progress.ageMs - clockErrorMs, waitedMs);
  const isOld = ageMs > STALE_MS;
  if (stage === "catching-up") {
    if (waitedMs > STALE_MS) return { code: "stuck", ageMs: waitedMs };
    return { code: isOld && !isGaining && idleMs <= STALE_MS ? "lagging" : "catching-up", ageMs };
  }
  if (stage !== "running" || !isOld) return undefined;
  // A node without a seat may still be fetching old blocks, which does not mean that the chain has stalled.
  if (idleMs > STALE_MS) return { code: "stale", ageMs };
  return { code: isGaining ? "catching-up" : "lagging", ageMs };
}

export function clockFinding(errorMs: number): Finding {
  const direction = errorMs > 0 ? "fast" : "slow";
  return { code: "clock", detail: `Compared with the other nodes, it is ${span(Math.abs(errorMs))} ${direction}.` };
}

/**
 * A node without a seat sees no proposals, and final blocks alone cannot tell a fast clock from a source that lags. The
 * gateways' own time settles that. It only explains blocks that look old already, so a gateway cannot raise a problem.
 */
export function clockErrorBySources({ ageMs, idleMs }: Progress, sources: readonly SourceState[]): number | undefined {
  if (ageMs <= STALE_MS || idleMs > STALE_MS) return undefined;
  const times = sources.flatMap(({ aheadMs, isOtherNetwork }) =>
    aheadMs === undefined || isOtherNetwork ? [] : [aheadMs],
  );
  const explaining = times.filter((aheadMs) => aheadMs > STALE_MS / 2 && Math.abs(ageMs - aheadMs) <= STALE_MS);
  return 2 * explaining.length > times.length ? Math.min(...explaining) : undefined;
}

/** For a node that gets no blocks and has no peers. Undefined if one of its gateways may be working. */
export function sourceFinding(sources: readonly SourceState[] | undefined, stage: Stage): Finding | undefined {
  if (sources === undefined || sources.some(({ fault }) => fault === undefined)) return undefined;
  if (sources.length === 0) {
    // Before the first committee, nobody has any blocks.
    if (stage === "without-committee") return undefined;
    return { code: "no-source", detail: "It is not connected to the committee, and `gateways` is not set." };
  }
  const isLasting = sources.every(({ isOtherNetwork }) => isOtherNetwork);
  return { code: "no-source", detail: describeSources(sources).join(" "), isLasting };
}

/** One sentence for each gateway that is failing. */
export function describeSources(sources: readonly SourceState[]): readonly string[] {
  return sources.flatMap(({ name, fault }) => (fault === undefined ? [] : [`The gateway ${name} ${fault}.`]));
}
