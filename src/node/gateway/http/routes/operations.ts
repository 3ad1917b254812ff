import type { Registry } from "@prometheus-io/client";
import type { FastifyInstance } from "fastify";

import { HealthAnswers, type Verdict } from "../../../../base/http/health.ts";
import type { Clock } from "../../../../base/runtime/clock.ts";
import { withTimeout } from "../../../../base/runtime/timeLimit.ts";
import type { GatewayQueries } from "../../../../protocol/api/gatewayQueries.ts";
import type { Health, HealthProblem } from "../../../../protocol/api/health.ts";
import { ProblemError, RETRY_AFTER_MS } from "../errors/problem.ts";
import { API_VERSION, openApiDocument } from "./openApi.ts";

/** How long the gateway caches the node's metrics, and how long it waits for them. */
const NODE_METRICS_MS = 1_000;

export interface OperationsContext {
  readonly queries: Pick<GatewayQueries, "health">;
  readonly clock: Clock;
  readonly registry: Registry;
  readonly nodeMetrics: (() => Promise<string>) | undefined;
  readonly runbook: ReadonlyMap<string, string> | undefined;
}

/** Routes for operators and load balancers. The health checks cost next to nothing, so they have no rate limit. */
export function addOperations(app: FastifyInstance, context: OperationsContext): void {
  const { queries, clock, registry, nodeMetrics = () => Promise.resolve(""), runbook } = context;
  const readNode = throttled(clock, nodeMetrics);
  const health = new HealthAnswers({
    liveness: async () => liveness(await queries.health()),
    readiness: async () => readiness(await queries.health()),
    metrics: async () => `${await registry.metrics()}\n${await readNode()}`,
  });
  const unlimited = { config: { rateLimit: false as const } };
  app.get("/healthz", unlimited, (_request, reply) => health.liveness(reply));
  app.get("/readyz", unlimited, (_request, reply) => health.readiness(reply));
  app.get("/metrics", (_request, reply) => health.metrics(reply));
  app.get<{ Params: { name: string } }>("/runbook/:name", (request, reply) => {
    const text = runbook?.get(request.params.name);
    if (text === undefined) throw new ProblemError("unknown-route", "the runbook has no such page");
    return reply.type("text/plain; charset=utf-8").send(text);
  });
  let document: object | undefined;
  app.get("/openapi.json", (_request, reply) => reply.send((document ??= openApiDocument(API_VERSION))));
}

/** A failed probe throws, so that it has the same form as every other error of the API. */
function liveness({ problems }: Health): Verdict {
  const lasting = problems.filter(({ isLasting }) => isLasting);
  if (lasting.length === 0) return { isOk: true, body: { healthy: true } };
  throw new ProblemError("unhealthy", sentencesOf(lasting), { problems: lasting.map(({ code }) => code) });
}

function readiness({ duty, problems }: Health): Verdict {
  if (problems.length === 0) return { isOk: true, body: { ready: true, duty } };
  const values = { duty, problems: problems.map(({ code }) => code) };
  throw new ProblemError("not-ready", sentencesOf(problems), values, RETRY_AFTER_MS);
}

function sentencesOf(problems: readonly HealthProblem[]): string {
  return problems.map(({ message, remedy }) => `${message} ${remedy}`).join(" ");
}

/** If the node fails or is late, its metrics are empty, so that the gateway's own can still be scraped. */
function throttled(clock: Clock, read: () => Promise<string>): () => Promise<string> {
  const limit = { clock, ms: NODE_METRICS_MS, error: () => new Error("the node did not send its metrics in time") };
  let latest: Promise<string> | undefined;
  return () => {
    if (latest !== undefined) return latest;
    latest = withTimeout(limit, read).catch(() => "");
    clock.setTimer(NODE_METRICS_MS, () => (latest = undefined));
    return latest;
  };
}
