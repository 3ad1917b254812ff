import { Counter, Gauge, Registry } from "@prometheus-io/client";

import { measureProcess } from "../../base/runtime/processMetrics.ts";

export function createMetrics() {
  const registry = new Registry();
  const registers = [registry];
  measureProcess(registry);
  const gauge = (name: string, help: string): Gauge => new Gauge({ name: `crema_op_signer_${name}`, help, registers });
  const counter = <L extends string>(name: string, help: string, labelNames: readonly L[] = []): Counter<L> =>
    new Counter({ name: `crema_op_signer_${name}`, help, labelNames, registers });
  const metrics = {
    registry,
    signed: gauge("signed_number", "Highest block number recorded as signed"),
    waitingSeconds: gauge("waiting_seconds", "Age of the oldest confirmed block that has no statement; 0 for none"),
    cremaTimestamp: gauge("crema_timestamp_seconds", "Time of the newest Crema block that was read"),
    statements: counter("statements_total", "Statements that became final"),
    copies: counter("copies_total", "Blocks whose data was resubmitted because their statements were late"),
    refusals: counter("refusals_total", "Confirmed blocks that the signer refused to sign", ["reason"]),
  };
  // Start each series at 0, or Prometheus would miss its first increment.
  for (const reason of ["unreadable", "l1-origin"]) metrics.refusals.inc({ reason }, 0);
  return metrics;
}

export type Metrics = ReturnType<typeof createMetrics>;
