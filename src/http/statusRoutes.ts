import type { FastifyInstance } from "fastify";
import type { Registry } from "@prometheus-io/client";

export interface StatusPorts {
  readonly registry: Registry;
  readonly isReady: () => boolean;
  /** Whether the process cannot recover by itself. */
  readonly isHelpless: () => boolean;
  /** Returns a human-readable status. Calling it also updates the metrics. */
  readonly status: () => Readonly<Record<string, unknown>>;
}

/** `/status`, `/healthz`, `/readyz` and `/metrics`. */
export function addStatusRoutes(app: FastifyInstance, { registry, isReady, isHelpless, status }: StatusPorts): void {
  app.get("/status", () => status());
  app.get("/healthz", async (_request, reply) => {
    const healthy = !isHelpless();
    return reply.code(healthy ? 200 : 503).send({ healthy, ...status() });
  });
  app.get("/readyz", async (_request, reply) => {
    const isFine = isReady();
    return reply.code(isFine ? 200 : 503).send({ ready: isFine, ...status() });
  });
  app.get("/metrics", async (_request, reply) => {
    status();
    return reply.type(registry.contentType).send(await registry.metrics());
  });
}
