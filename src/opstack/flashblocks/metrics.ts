import { Counter, Gauge, type Registry } from "@prometheus-io/client";

export interface FlashblocksMetrics {
  readonly connected: Gauge;
  readonly subscribers: Gauge;
  readonly received: Counter;
  readonly relayed: Counter;
  readonly blocks: Counter<"result">;
  readonly dropped: Counter<"reason">;
  readonly waits: Counter<"result">;
}

export function createFlashblocksMetrics(registry: Registry): FlashblocksMetrics {
  const registers = [registry];
  const gauge = (name: string, help: string): Gauge =>
    new Gauge({ name: `crema_op_flashblocks_${name}`, help, registers });
  const counter = <L extends string>(name: string, help: string, labelNames: readonly L[] = []): Counter<L> =>
    new Counter({ name: `crema_op_flashblocks_${name}`, help, labelNames, registers });
  const metrics = {
    connected: gauge("connected", "1 while the sidecar is connected to its sequencer's stream"),
    subscribers: gauge("subscribers", "Connections to the relayed stream"),
    received: counter("received_total", "Subblocks that this sidecar's sequencer has sent"),
    relayed: counter("relayed_total", "Subblocks that were relayed"),
    blocks: counter("blocks_total", "Relayed blocks, by whether the confirmed block kept their subblocks", ["result"]),
    dropped: counter("subscribers_dropped_total", "Subscribers that were refused or disconnected", ["reason"]),
    waits: counter("waits_total", "Times that this standby waited for a live stream, by how that ended", ["result"]),
  };
  // Prometheus ignores the first increase of a new series.
  for (const result of ["kept", "voided"]) metrics.blocks.inc({ result }, 0);
  for (const reason of ["full", "slow", "silent"]) metrics.dropped.inc({ reason }, 0);
  for (const result of ["settled", "ended", "expired"]) metrics.waits.inc({ result }, 0);
  return metrics;
}
