import { describeProblems } from "../../base/program/problems.ts";
import { staleCrema } from "../../sdk/service/cremaProblems.ts";
import type { Backlog } from "./backlog.ts";
import { ENDPOINT_LAG_MS_MAX } from "./bondSigner.ts";
import type { Metrics } from "./metrics.ts";
import type { Signed } from "./signingRecord.ts";

export interface StatusPorts {
  readonly backlog: Backlog;
  readonly signed: Signed;
  readonly nowMs: number;
}

function ageMsOf({ backlog, nowMs }: StatusPorts): number {
  return backlog.newest === undefined ? Infinity : nowMs - Number(backlog.newest.timestamp);
}

export function isReady(ports: StatusPorts, failing: readonly string[]): boolean {
  return failing.length === 0 && ports.backlog.refused === undefined && ageMsOf(ports) <= ENDPOINT_LAG_MS_MAX;
}

/** One sentence about what the signer is doing. */
export function describe(ports: StatusPorts, failing: readonly string[]): string {
  const { backlog, signed } = ports;
  const { newest, refused, first, next } = backlog;
  if (refused !== undefined) {
    const why = refused.reason === "l1-origin" ? "its L1 origin was reorged out" : "its entry cannot be read";
    return `Refusing to sign block ${String(refused.number)} and later blocks, because ${why}.`;
  }
  const problems = [...failing, ...(backlog.isAtTip ? staleCrema(ageMsOf(ports), ENDPOINT_LAG_MS_MAX) : [])];
  if (problems.length > 0) return describeProblems(problems);
  if (newest === undefined || ageMsOf(ports) > ENDPOINT_LAG_MS_MAX) return "Reading the chain's namespace.";
  if (next !== undefined) return `Signing block ${String(next.number)}.`;
  if (first !== undefined && first.l1Origin.number > newest.l1Number) {
    return `Waiting until L1 block ${String(first.l1Origin.number)}, the L1 origin of block ${String(first.number)}, is final.`;
  }
  if (signed.number === undefined) return "Waiting for the first confirmed block.";
  return `Waiting for a confirmed block above ${String(signed.number)}.`;
}

export function measure(metrics: Metrics, { backlog, signed, nowMs }: StatusPorts): void {
  const { newest, first, refused } = backlog;
  const since = refused?.since ?? first?.since;
  metrics.signed.set(Number(signed.number ?? 0n));
  metrics.cremaTimestamp.set(Number(newest?.timestamp ?? 0n) / 1_000);
  metrics.waitingSeconds.set(since === undefined ? 0 : Math.max(0, nowMs / 1_000 - Number(since)));
}
