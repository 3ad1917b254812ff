import { collectDefaultMetrics, Counter, Gauge, Registry } from "@prometheus-io/client";

export function createMetrics() {
  const registry = new Registry();
  const registers = [registry];
  collectDefaultMetrics({ register: registry });
  const gauge = <L extends string>(name: string, help: string, labelNames: readonly L[] = []): Gauge<L> =>
    new Gauge({ name: `crema_market_maker_${name}`, help, labelNames, registers });
  const counter = <L extends string>(name: string, help: string, labelNames: readonly L[] = []): Counter<L> =>
    new Counter({ name: `crema_market_maker_${name}`, help, labelNames, registers });
  const metrics = {
    registry,
    open: gauge("open_swaps", "Swaps that are not settled yet"),
    blockNumber: gauge("block_number", "Latest confirmed block that was read", ["chain"]),
    ether: gauge("ether", "Ether available for gas", ["chain"]),
    balance: gauge("balance", "Token balance, excluding locked tokens", ["chain", "token"]),
    pending: gauge("pending_transactions", "Transactions that are not in a confirmed block", ["chain"]),
    offered: counter("offered_total", "Swaps that were offered"),
    refused: counter("refused_total", "Requests that were refused", ["reason"]),
    ended: counter("ended_total", "Settled swaps; unequal means that only one leg was paid", ["result"]),
    failures: counter("failures_total", "Swap steps that failed and were retried", ["step"]),
  };
  // Prometheus misses the first increment of a series unless the series starts at zero.
  for (const result of ["paid", "refunded", "abandoned", "unequal"]) metrics.ended.inc({ result }, 0);
  return metrics;
}

export type Metrics = ReturnType<typeof createMetrics>;
