import type { Violation } from "./violation.ts";

/** What L1 showed to a running process. */
export interface Reading {
  readonly machine: number;
  readonly atMs: number;
  readonly isLive: boolean;
  /** The epoch of the newest resume, or 0. */
  readonly resumedEpoch: bigint;
}

export interface PermissionTrace {
  readonly readings: readonly Reading[];
  readonly crashes: readonly { readonly machine: number; readonly atMs: number }[];
  readonly signed: readonly {
    readonly machine: number;
    readonly atMs: number;
    readonly vote: { readonly epoch: bigint };
  }[];
}

/** How long a node has to store a reading, and to finish the signatures that it had requested before. */
export const GRACE_MS = 500;

/**
 * ETH-14, SAFE-7: a machine votes only if the last thing that L1 showed it, before or after any restart, was a live light
 * client without a resume of a later epoch. A reading binds the machine once it has stayed up for `GRACE_MS` after it.
 */
export function checkPermission(trace: PermissionTrace, honest: ReadonlySet<number>): Violation[] {
  return [...honest].flatMap((machine): Violation[] => {
    const [readings, crashes] = [of(machine, trace.readings), of(machine, trace.crashes)];
    const isBinding = (reading: Reading, nowMs: number): boolean => {
      const fromMs = reading.atMs + GRACE_MS;
      return fromMs <= nowMs && !crashes.some(({ atMs }) => reading.atMs <= atMs && atMs < fromMs);
    };
    for (const { atMs, vote } of of(machine, trace.signed)) {
      const seen = readings.filter((reading) => reading.atMs <= atMs);
      const binding = seen.findLastIndex((reading) => isBinding(reading, atMs));
      const possible = seen.slice(Math.max(0, binding));
      if (possible.some(({ isLive, resumedEpoch }) => isLive && resumedEpoch <= vote.epoch)) continue;
      const why = seen.length === 0 ? "without ever having read L1" : "after L1 had shown it a halt or a later resume";
      return [{ property: "permission", detail: `machine ${machine} voted in epoch ${String(vote.epoch)} ${why}` }];
    }
    return [];
  });
}

function of<Fact extends { readonly machine: number }>(machine: number, facts: readonly Fact[]): Fact[] {
  return facts.filter((fact) => fact.machine === machine);
}
