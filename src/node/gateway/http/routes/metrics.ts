import { Counter, Gauge, Histogram, type Registry } from "@prometheus-io/client";
import type { FastifyInstance } from "fastify";

/** Histogram buckets for response times, in seconds. */
const SECONDS_BUCKETS = [0.001, 0.005, 0.02, 0.1, 0.5, 2, 10];

/** The API's metrics. Labels come from the route table, never from a request, so their cardinality is bounded. */
export interface ApiMetrics {
  answered(route: string, status: number, seconds: number): void;
  subscribed(change: 1 | -1): void;
  streamed(): void;
  /** A batch with this many transactions has arrived. */
  offered(transactions: number): void;
  /** This many transactions of batches were answered with a problem. */
  unproven(transactions: number): void;
}

export function createApiMetrics(registry: Registry): ApiMetrics {
  const registers = [registry];
  const requests = new Counter({
    name: "crema_api_requests_total",
    help: "Requests handled, by route and status.",
    labelNames: ["route", "status"],
    registers,
  });
  const seconds = new Histogram({
    name: "crema_api_request_seconds",
    help: "Response time, by route.",
    labelNames: ["route"],
    buckets: SECONDS_BUCKETS,
    registers,
  });
  const subscribers = new Gauge({
    name: "crema_api_subscribers",
    help: "Connected stream subscribers.",
    registers,
  });
  const blocks = new Counter({
    name: "crema_api_streamed_blocks_total",
    help: "Blocks sent to subscribers.",
    registers,
  });
  const batches = new Counter({
    name: "crema_api_batches_total",
    help: "Batches received on the submission stream.",
    registers,
  });
  const offered = new Counter({
    name: "crema_api_batch_transactions_total",
    help: "Transactions received in batches.",
    registers,
  });
  const unproven = new Counter({
    name: "crema_api_batch_problems_total",
    help: "Transactions of batches that were answered with a problem instead of a proof.",
    registers,
  });
  return {
    offered: (transactions) => {
      batches.inc();
      offered.inc(transactions);
    },
    unproven: (transactions) => {
      unproven.inc(transactions);
    },
    answered: (route, status, duration) => {
      requests.inc({ route, status: String(status) });
      seconds.observe({ route }, duration);
    },
    subscribed: (change) => {
      subscribers.inc(change);
    },
    streamed: () => {
      blocks.inc();
    },
  };
}

export function measureRequests(app: FastifyInstance, metrics: ApiMetrics): void {
  app.addHook("onResponse", async (request, reply) => {
    metrics.answered(request.routeOptions.url ?? "none", reply.statusCode, reply.elapsedTime / 1_000);
  });
}
