import { Counter, Gauge, Histogram, Registry } from "@prometheus-io/client";

import { systemClock, type Clock } from "../../src/base/runtime/clock.ts";
import { measureProcess } from "../../src/base/runtime/processMetrics.ts";
import type { EndpointHealth } from "../../src/l1/rpc/endpoint.ts";
import type { State } from "../duties/duty.ts";
import type { TxObserver } from "../tx/txManager.ts";
import { priceOf, type DailyCost } from "./dailyCost.ts";

export interface Metrics extends TxObserver {
  readonly registry: Registry;
  jobEnded(kind: string, outcome: string): void;
  balance(wei: bigint): void;
  cost(day: DailyCost): void;
  role(active: boolean, draining: boolean): void;
  identity(address: string, queue: string): void;
  signerFailed(reason: "refused" | "unavailable"): void;
  /** Called after each round. */
  round(): void;
  /** Call this often: the age of unposted blocks is only as precise as the interval between calls. */
  progress(state: Pick<State, "client" | "final"> | undefined, nowMs: number): void;
  endpoints(health: readonly EndpointHealth[]): void;
  /** `counts` is undefined if the queue is unavailable. */
  jobs(counts: Readonly<Record<string, number>> | undefined): void;
}

/** Near 1, the next transaction may run out of gas. */
const GAS_RATIO_BUCKETS = [0.3, 0.5, 0.6, 0.7, 0.8, 0.9, 0.95, 1];

function createGauges(registers: Registry[]) {
  const gauge = <L extends string>(name: string, help: string, labelNames: readonly L[] = []): Gauge<L> =>
    new Gauge({ name: `crema_relayer_${name}`, help, labelNames, registers });
  return {
    active: gauge("active", "1 if this relayer holds the key, 0 if it is on standby"),
    info: gauge("info", "Always 1, with the account and the kind of queue as labels", ["address", "queue"]),
    draining: gauge("draining", "1 if an operator has called drain"),
    balance: gauge("balance_ether", "Balance of the relayer's account"),
    cost: gauge("ether_per_day", "Cost of the relayer's transactions in the last day"),
    pending: gauge("pending_transactions", "Number of pending transactions"),
    nonceGap: gauge("nonce_gap", "Another name for crema_relayer_pending_transactions"),
    open: gauge("transactions", "Transactions by state", ["state"]),
    l1Height: gauge("l1_height", "Height of the checkpoint on L1"),
    finalized: gauge("finalized_height", "Height of the newest final block"),
    age: gauge("unposted_age_seconds", "Age of the oldest unposted final block, or of the newest if all are posted"),
    round: gauge("round_timestamp_seconds", "Time of the last round"),
    head: gauge("l1_head", "Newest L1 block that the endpoints agree on"),
    headSince: gauge("l1_head_timestamp_seconds", "Time when the relayer first saw the newest L1 block"),
    endpointUp: gauge("endpoint_up", "1 if the L1 endpoint is responding", ["endpoint"]),
    endpointFailures: gauge("endpoint_failures", "Consecutive failures of the L1 endpoint", ["endpoint"]),
    endpointHead: gauge("endpoint_head", "Newest block of the L1 endpoint", ["endpoint"]),
    queueUp: gauge("queue_up", "1 if the queue is responding"),
    jobs: gauge("queue_jobs", "Jobs by state", ["state"]),
  };
}

function createCounters(registers: Registry[]) {
  const counter = <L extends string>(name: string, help: string, labelNames: readonly L[] = []): Counter<L> =>
    new Counter({ name: `crema_relayer_${name}`, help, labelNames, registers });
  return {
    signed: counter("signed_total", "Signed transactions by purpose", ["purpose"]),
    broadcasts: counter("broadcasts_total", "Broadcasts by outcome", ["outcome"]),
    mined: counter("mined_total", "Mined transactions by result", ["result"]),
    gasUsed: counter("gas_used_total", "Gas that mined transactions used"),
    gasLimit: counter("gas_limit_total", "Gas limits of mined transactions"),
    gasRatio: new Histogram({
      name: "crema_relayer_gas_used_ratio",
      help: "Gas that a mined transaction used, divided by its limit",
      buckets: GAS_RATIO_BUCKETS,
      registers,
    }),
    signerFailures: counter("signer_failures_total", "Failed requests to the signer", ["reason"]),
    spent: counter("spent_ether_total", "Cost of mined transactions"),
    reorgs: counter("reorged_total", "Transactions that a reorg removed"),
    lost: counter("nonces_lost_total", "Nonces that another wallet used"),
    holds: counter("fee_holds_total", "How often the fee ceiling held a transaction back"),
    jobs: counter("jobs_total", "Finished jobs by outcome", ["kind", "outcome"]),
  };
}

/** Prometheus misses the first increment of a new series, so every series that alerts use must start at zero. */
function startAtZero({ signed, mined, signerFailures, jobs }: ReturnType<typeof createCounters>): void {
  for (const purpose of ["send", "bump", "supersede", "cancel"]) signed.inc({ purpose }, 0);
  for (const result of ["success", "revert"]) mined.inc({ result }, 0);
  for (const reason of ["refused", "unavailable"]) signerFailures.inc({ reason }, 0);
  jobs.inc({ kind: "evidence", outcome: "failed" }, 0);
}

export function createMetrics(clock: Clock = systemClock, withProcessMetrics = true): Metrics {
  const registry = new Registry();
  if (withProcessMetrics) measureProcess(registry);
  const gauges = createGauges([registry]);
  const counters = createCounters([registry]);
  startAtZero(counters);
  return { registry, ...counting(counters), ...measuring(gauges, clock) };
}

type Counting = Pick<
  Metrics,
  "signerFailed" | "signed" | "broadcast" | "mined" | "reorged" | "lost" | "held" | "jobEnded"
>;
type Measuring = Pick<
  Metrics,
  "updated" | "balance" | "cost" | "role" | "identity" | "round" | "progress" | "endpoints" | "jobs"
>;

function counting(counters: ReturnType<typeof createCounters>): Counting {
  return {
    signed: (purpose) => {
      counters.signed.inc({ purpose });
    },
    broadcast: (outcome) => {
      counters.broadcasts.inc({ outcome });
    },
    mined: (receipt, limit) => {
      counters.mined.inc({ result: receipt.succeeded ? "success" : "revert" });
      counters.gasUsed.inc(Number(receipt.gasUsed));
      if (limit !== null) {
        counters.gasLimit.inc(Number(limit));
        counters.gasRatio.observe(Number(receipt.gasUsed) / Number(limit));
      }
      counters.spent.inc(Number(priceOf(receipt)) / 1e18);
    },
    signerFailed: (reason) => {
      counters.signerFailures.inc({ reason });
    },
    reorged: () => {
      counters.reorgs.inc();
    },
    lost: () => {
      counters.lost.inc();
    },
    held: () => {
      counters.holds.inc();
    },
    jobEnded: (kind, outcome) => {
      counters.jobs.inc({ kind, outcome });
    },
  };
}

function measuring(gauges: ReturnType<typeof createGauges>, clock: Clock): Measuring {
  // Until there is a final block, the age is measured from the start of the process.
  let oldest: Finalization = { height: 0n, timestampMs: BigInt(clock.wallMs()) };
  let head = 0;
  return {
    updated: (view, slots) => {
      if (view.headNumber !== head) gauges.headSince.set(clock.wallMs() / 1000);
      head = view.headNumber;
      gauges.head.set(head);
      const pending = slots.filter(({ status }) => status === "pending").length;
      for (const gauge of [gauges.pending, gauges.nonceGap]) gauge.set(pending);
      for (const state of ["pending", "mined", "safe", "finalized", "lost"] as const) {
        gauges.open.set({ state }, slots.filter(({ status }) => status === state).length);
      }
    },
    balance: (wei) => {
      gauges.balance.set(Number(wei) / 1e18);
    },
    cost: ({ wei }) => {
      gauges.cost.set(Number(wei) / 1e18);
    },
    role: (isActive, isDraining) => {
      gauges.active.set(isActive ? 1 : 0);
      gauges.draining.set(isDraining ? 1 : 0);
    },
    identity: (address, queue) => {
      gauges.info.set({ address, queue }, 1);
    },
    round: () => {
      gauges.round.set(clock.wallMs() / 1000);
    },
    progress: (state, nowMs) => {
      const newest = state?.final[0]?.header;
      if (state !== undefined) gauges.l1Height.set(Number(state.client.height));
      if (newest !== undefined) gauges.finalized.set(Number(newest.height));
      // Keep tracking the same block until it is on L1. Its age grows even while no node responds.
      if (state !== undefined && newest !== undefined && oldest.height <= state.client.height) {
        oldest = { height: newest.height, timestampMs: newest.timestamp };
      }
      gauges.age.set(Math.max(0, nowMs - Number(oldest.timestampMs)) / 1000);
    },
    endpoints: (health) => {
      for (const { url, healthy, failures, head: number } of health) {
        gauges.endpointUp.set({ endpoint: url }, healthy ? 1 : 0);
        gauges.endpointFailures.set({ endpoint: url }, failures);
        if (number !== undefined) gauges.endpointHead.set({ endpoint: url }, number);
      }
    },
    jobs: (counts) => {
      gauges.queueUp.set(counts === undefined ? 0 : 1);
      for (const [state, count] of Object.entries(counts ?? {})) gauges.jobs.set({ state }, count);
    },
  };
}

interface Finalization {
  readonly height: bigint;
  readonly timestampMs: bigint;
}
