import { Counter, Gauge, Histogram, Registry } from "@prometheus-io/client";

import { measureProcess } from "../../base/runtime/processMetrics.ts";
import { CAUSES } from "../checks/blockCheck.ts";

const SECONDS_BUCKETS = [0.01, 0.025, 0.05, 0.1, 0.2, 0.3, 0.5, 1, 2, 5, 10, 30];

export function createMetrics() {
  const registry = new Registry();
  const registers = [registry];
  measureProcess(registry);
  const gauge = <L extends string>(name: string, help: string, labelNames: readonly L[] = []): Gauge<L> =>
    new Gauge({ name: `crema_op_${name}`, help, labelNames, registers });
  const counter = <L extends string>(name: string, help: string, labelNames: readonly L[] = []): Counter<L> =>
    new Counter({ name: `crema_op_${name}`, help, labelNames, registers });
  const metrics = {
    registry,
    confirmSeconds: new Histogram({
      name: "crema_op_confirm_seconds",
      help: "Time from op-node's commit request to the response, by outcome",
      labelNames: ["result"],
      buckets: SECONDS_BUCKETS,
      registers,
    }),
    stepSeconds: new Histogram({
      name: "crema_op_step_seconds",
      help: "Duration of each step: local checks, collecting signatures, confirmation by Crema",
      labelNames: ["step"],
      buckets: SECONDS_BUCKETS,
      registers,
    }),
    confirmedHead: gauge("confirmed_head", "Number of the newest confirmed block"),
    confirmedTimestamp: gauge("confirmed_timestamp_seconds", "When the newest confirmed block was read"),
    cremaHeight: gauge("crema_height", "Newest Crema block that was read"),
    unsafeHead: gauge("op_node_unsafe_head", "Number of op-node's newest block"),
    safeHead: gauge("safe_head", "Number of the newest block derived from L1"),
    safeTimestamp: gauge("safe_timestamp_seconds", "Timestamp of the newest block derived from L1"),
    forkDiffers: gauge("fork_differs", "1 while op-node and the settings disagree on a fork's activation time"),
    unknownFork: gauge(
      "unknown_fork_timestamp_seconds",
      "When a fork activates that this version cannot check by itself, and whether this sidecar can carry it",
      ["fork", "outlook"],
    ),
    cannotJudge: gauge("cannot_judge", "1 while this sidecar cannot judge the next block", ["cause"]),
    strayHead: gauge("unconfirmed_unsafe_head", "1 while op-node has a block that is not confirmed"),
    halted: gauge("halted", "1 while the sidecar is halted because a confirmed block is invalid"),
    isChecker: gauge("checker", "1 if this sidecar's key is in the settings"),
    payloadBytes: gauge("payload_bytes", "Packed bytes of the newest confirmed block"),
    leaseEnd: gauge("lease_end_timestamp_seconds", "When the lease and its renewals end; 0 if none is known"),
    ignored: counter("entries_ignored_total", "Namespace transactions that were ignored", ["reason"]),
    takeovers: counter("takeovers_total", "Confirmed blocks whose sequencer differs from the previous block's"),
    restarts: counter("sequencer_restarts_total", "Restarts of a stalled sequencer"),
    notTaken: counter(
      "submissions_refused_total",
      "Blocks that Crema did not accept immediately, for example because the lease is used up",
    ),
    unjudged: counter("unjudged_blocks_total", "Blocks on which this sidecar reached no verdict in time", ["cause"]),
    trusted: counter("trusted_blocks_total", "Confirmed blocks that were passed on without a full check", ["cause"]),
    rebuilds: counter("reference_rebuilds_total", "Blocks that op-node had to build again, with the next L1 origin"),
    posted: counter("posted_payloads_total", "Blocks sent to op-node"),
    refusals: counter("checks_refused_total", "Blocks that a checker did not sign", ["checker"]),
  };
  // Prometheus ignores the first increase of a new series.
  for (const cause of CAUSES) metrics.unjudged.inc({ cause }, 0);
  return metrics;
}

export type Metrics = ReturnType<typeof createMetrics>;
