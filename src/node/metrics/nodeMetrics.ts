import { Counter, Gauge, type Registry } from "@prometheus-io/client";

import type { Clock } from "../../base/runtime/clock.ts";
import { measureProcess } from "../../base/runtime/processMetrics.ts";
import type { L1Follower } from "../../l1/follower/l1Follower.ts";
import type { Health } from "../../protocol/api/health.ts";
import type { Core } from "../core/core.ts";
import { NODE_PROBLEMS } from "../health/problems.ts";

export interface NodeMetricsPorts {
  readonly core: Pick<Core, "status" | "sizes" | "leaseChargedBytes">;
  readonly l1: Pick<L1Follower, "finalized" | "reachable" | "lightClient" | "endpoints">;
  readonly health: () => Health;
  readonly clock: Clock;
  /** Returns the disk usage of each part of the chain store and of the journal. */
  readonly storeBytes: () => Promise<Readonly<Record<string, number>>>;
}

type Gauges = ReturnType<typeof createGauges>;

/** Registers gauges for the node's state, which is read on every scrape. */
export function registerNodeMetrics(registry: Registry, ports: NodeMetricsPorts): void {
  measureProcess(registry, "crema_process_");
  const gauges = createGauges(registry);
  const l1SinceMs = l1Watch(ports);
  const read = async (): Promise<void> => {
    readStatus(gauges, ports);
    readHealth(gauges, ports.health());
    readL1(gauges, ports, l1SinceMs());
    for (const [part, bytes] of Object.entries(await ports.storeBytes())) gauges.store.set({ part }, bytes);
    for (const [what, count] of Object.entries(ports.core.sizes())) gauges.sizes.set({ what }, count);
  };
  // The library calls `collect` on all gauges at once, so they share a single read.
  let reading: Promise<void> | undefined;
  const collect = (): Promise<void> => {
    reading ??= read().finally(() => (reading = undefined));
    return reading;
  };
  for (const gauge of Object.values(gauges)) Object.assign(gauge, { collect });
  const charged: Counter = new Counter({
    name: "crema_lease_charged_bytes_total",
    help: "Bytes in final blocks that were charged to a lease.",
    registers: [registry],
    collect: () => {
      charged.reset();
      charged.inc(ports.core.leaseChargedBytes());
    },
  });
}

function createGauges(registry: Registry) {
  const gauge = <L extends string>(name: string, help: string, labelNames: readonly L[] = []): Gauge<L> =>
    new Gauge({ name: `crema_${name}`, help, labelNames, registers: [registry] });
  return {
    height: gauge("finalized_height", "Height of the newest finalized block."),
    timestamp: gauge("finalized_timestamp_seconds", "Header time of the newest finalized block."),
    epoch: gauge("epoch", "Epoch that this node is in."),
    view: gauge("view", "View that this node is in."),
    committee: gauge("committee", "Id of the current committee."),
    member: gauge("committee_member", "1 while this node's validator is in the current committee.", ["validator"]),
    voting: gauge("voting", "1 while this node's validator votes.", ["validator"]),
    problem: gauge("problem", "1 while the node has this health problem.", ["problem", "validator"]),
    peers: gauge("peers", "Connected peers."),
    transactions: gauge("mempool_transactions", "Pending transactions in the mempool."),
    bytes: gauge("mempool_bytes", "Size of the pending transactions, in bytes."),
    ready: gauge("ready", "1 while the node has no health problems."),
    anchor: gauge("anchor_lag_blocks", "L1-finalized blocks above the anchor of the newest finalized block."),
    l1Number: gauge("l1_finalized_number", "Newest L1-finalized block seen."),
    l1Age: gauge("l1_unchanged_seconds", "Time since this node last saw a new L1-finalized block."),
    l1Reachable: gauge("l1_reachable", "1 while L1 is reachable."),
    l1Endpoint: gauge("l1_endpoint_up", "1 while the L1 endpoint responds and keeps up with the others.", ["endpoint"]),
    l1LightClient: gauge("l1_light_client_live", "1 while the light client on L1 is neither frozen nor expired."),
    store: gauge("store_bytes", "Bytes on disk, by part.", ["part"]),
    sizes: gauge(
      "node_size",
      "Size of each collection in the node that can grow: bytes if its name says so, otherwise entries.",
      ["what"],
    ),
  };
}

function readStatus(gauges: Gauges, { core, l1 }: NodeMetricsPorts): void {
  const status = core.status();
  gauges.height.set(Number(status.height));
  gauges.timestamp.set(Number(status.timestamp) / 1000);
  gauges.epoch.set(Number(status.epoch));
  gauges.view.set(Number(status.view));
  gauges.committee.set(Number(status.committee));
  gauges.peers.set(status.peers);
  gauges.transactions.set(status.mempool.transactions);
  gauges.bytes.set(status.mempool.bytes);
  gauges.anchor.set(Math.max(0, Number((l1.finalized()?.number ?? status.l1Number) - status.l1Number)));
}

function readHealth({ ready, member, voting, problem }: Gauges, health: Health): void {
  const validator = String(health.validator ?? "");
  const present = new Set(health.problems.map(({ code }) => code));
  // The validator id is unknown at startup, so drop any series that were created without it.
  for (const gauge of [member, voting, problem]) gauge.reset();
  ready.set(present.size === 0 ? 1 : 0);
  member.set({ validator }, health.duty === "member" ? 1 : 0);
  voting.set({ validator }, health.isVoting ? 1 : 0);
  for (const code of NODE_PROBLEMS) problem.set({ problem: code, validator }, present.has(code) ? 1 : 0);
}

function readL1(gauges: Gauges, { l1, clock }: NodeMetricsPorts, sinceMs: number): void {
  gauges.l1Number.set(Number(l1.finalized()?.number ?? 0n));
  gauges.l1Age.set((clock.monotonicMs() - sinceMs) / 1000);
  gauges.l1Reachable.set(l1.reachable() ? 1 : 0);
  for (const { url: endpoint, healthy } of l1.endpoints()) gauges.l1Endpoint.set({ endpoint }, healthy ? 1 : 0);
  // The state is unknown until the first read from L1.
  gauges.l1LightClient.set(["expired", "frozen"].includes(l1.lightClient()) ? 0 : 1);
}

/** Returns a function that reports when the latest finalized L1 block was first seen. */
function l1Watch({ l1, clock }: NodeMetricsPorts): () => number {
  let number = l1.finalized()?.number;
  let sinceMs = clock.monotonicMs();
  return () => {
    const newest = l1.finalized()?.number;
    if (newest !== number) {
      number = newest;
      sinceMs = clock.monotonicMs();
    }
    return sinceMs;
  };
}
