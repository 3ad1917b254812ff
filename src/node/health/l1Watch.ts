import type { Clock } from "../../base/runtime/clock.ts";
import type { L1Follower } from "../../l1/follower/l1Follower.ts";
import type { Finding } from "./problems.ts";

/** A node that has not read L1 for this long may be missing a decision made there. */
export const L1_SILENT_MS = 60_000;
/** Ethereum finalizes every 6.4 minutes. After this long without a new final block, something is wrong. */
export const L1_STALLED_MS = 1_800_000;
/** An endpoint's error is public, and may be long. */
const ERROR_LENGTH_MAX = 600;

export type WatchedL1 = Pick<L1Follower, "finalized" | "reachable"> &
  Partial<Pick<L1Follower, "endpoints" | "lastError">>;

export interface L1Health {
  readonly finding: Finding | undefined;
  /** Failures that the node can live with, at least for now. */
  readonly warnings: readonly string[];
}

/** Returns a function that tells what is wrong with a node's view of L1. Call it often. */
export function watchL1(l1: WatchedL1, clock: Clock): () => L1Health {
  let readMs = clock.monotonicMs();
  let final = { number: l1.finalized()?.number, sinceMs: readMs };
  return () => {
    const nowMs = clock.monotonicMs();
    const number = l1.finalized()?.number;
    if (number !== final.number) final = { number, sinceMs: nowMs };
    if (l1.reachable()) {
      readMs = nowMs;
      const warnings = (l1.endpoints?.() ?? [])
        .filter(({ healthy }) => !healthy)
        .map(({ url, lastError }) => `The L1 endpoint ${url} is failing: ${sentence(lastError ?? "it lags behind")}`);
      const ageMs = nowMs - final.sinceMs;
      return { finding: ageMs > L1_STALLED_MS ? { code: "l1-stalled", ageMs } : undefined, warnings };
    }
    const error = l1.lastError === undefined ? undefined : sentence(l1.lastError);
    const ageMs = nowMs - readMs;
    const detail = error === undefined ? "The current attempt has not finished yet." : `The last error was: ${error}`;
    // Without any view of L1, there is nothing to go on with in the meantime.
    const isBlind = number === undefined && error !== undefined;
    if (ageMs > L1_SILENT_MS || isBlind) return { finding: { code: "l1-silent", ageMs, detail }, warnings: [] };
    return { finding: undefined, warnings: error === undefined ? [] : [`L1 could not be read: ${error}`] };
  };
}

function sentence(text: string): string {
  return `${text.slice(0, ERROR_LENGTH_MAX).replace(/\.$/, "")}.`;
}
