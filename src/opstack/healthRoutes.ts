import type { FastifyInstance } from "fastify";

import { HealthAnswers, type HealthReports } from "../base/http/health.ts";

/** All programs for the OP Stack have the same routes. One on a public port may leave out its status. */
export function addHealthRoutes(app: FastifyInstance, reports: HealthReports): void {
  const health = new HealthAnswers(reports);
  app.get("/healthz", (_request, reply) => health.liveness(reply));
  app.get("/readyz", (_request, reply) => health.readiness(reply));
  app.get("/metrics", (_request, reply) => health.metrics(reply));
  if (reports.status !== undefined) app.get("/status", () => health.status());
}
