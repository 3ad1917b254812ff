import type { Clock } from "../../base/runtime/clock.ts";
import type { Anchor, L1View } from "./l1View.ts";

/** The maximum number of unsettled blocks to track. Beyond that, the oldest is treated as settled. */
export const UNSETTLED_MAX = 64;

/**
 * ANCHOR-1: changes `finalized` to return only blocks that have been final for `settleMs`. If a leader uses a newer
 * block as its anchor, voters have to wait until they have seen it themselves (CHECK-3). Without a settled block,
 * `finalized` returns the newest one.
 */
export function settledL1(l1: L1View, clock: Clock, settleMs: number): L1View {
  let settled: Anchor | undefined;
  let unsettled: { readonly anchor: Anchor; readonly sinceMs: number }[] = [];

  function note(): void {
    const newest = l1.finalized();
    const last = unsettled.at(-1)?.anchor ?? settled;
    if (newest === undefined || newest.hash === last?.hash) return;
    unsettled.push({ anchor: newest, sinceMs: clock.monotonicMs() });
    if (unsettled.length > UNSETTLED_MAX) settled = unsettled.shift()?.anchor;
  }

  function finalized(): Anchor | undefined {
    note();
    const untilMs = clock.monotonicMs() - settleMs;
    settled = unsettled.findLast(({ sinceMs }) => sinceMs <= untilMs)?.anchor ?? settled;
    unsettled = unsettled.filter(({ sinceMs }) => sinceMs > untilMs);
    const isCanonical = settled !== undefined && l1.hashAt(settled.number) === settled.hash;
    return isCanonical ? settled : l1.finalized();
  }

  l1.onChange(note);
  return {
    finalized,
    reachable: () => l1.reachable(),
    hashAt: (number) => l1.hashAt(number),
    newestCommitteeAt: (number) => l1.newestCommitteeAt(number),
    createdAt: (id) => l1.createdAt(id),
    committee: (id) => l1.committee(id),
    lightClient: () => l1.lightClient(),
    checkpoint: () => l1.checkpoint(),
    lastHeight: () => l1.lastHeight?.(),
    isTrusted: (id) => l1.isTrusted(id),
    leases: () => l1.leases(),
    followLeases: (contracts) => l1.followLeases?.(contracts),
    leasesOf: (contract) => l1.leasesOf?.(contract) ?? [],
    resumes: () => l1.resumes(),
    onChange: (listener) => l1.onChange(listener),
  };
}
