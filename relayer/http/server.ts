import type { FastifyInstance } from "fastify";

import { HealthAnswers, type HealthReports } from "../../src/base/http/health.ts";
import { listen } from "../../src/base/http/listen.ts";
import { limitRate } from "../../src/base/http/rateLimit.ts";
import { createServer } from "../../src/base/http/server.ts";
import { messageOf } from "../../src/base/runtime/errors.ts";
import type { Logger } from "../../src/base/runtime/logger.ts";
import type { Metrics } from "../metrics/metrics.ts";
import { isAuthorized } from "./auth.ts";
import type { DashboardOptions } from "./dashboard.ts";

/** What the routes ask of the relayers of all chains. */
export interface Served {
  /** Describes what the operator must do before the relayer can work, or returns undefined. */
  need(): string | undefined;
  /** Rejects with the reason if the relayer cannot do its work. */
  checkReady(): Promise<void>;
  isActive(): boolean;
  /** Updates the gauges. */
  measure(): Promise<void>;
  status(): Promise<object>;
  /** Returns how many jobs and transactions are retried. */
  retry(): Promise<number>;
  drain(on: boolean): Promise<void>;
  /** Posts the newest block to one chain, or to all. Returns false if the relayer does not serve that chain. */
  advance(chain: string | undefined): boolean;
}

export interface HttpOptions {
  readonly relayer: Served;
  readonly metrics: Metrics;
  readonly logger: Logger;
  readonly host: string;
  readonly port: number;
  /** The path under which a proxy serves the relayer. */
  readonly prefix?: string;
  /** Required by the `/admin` routes. */
  readonly adminToken: string;
  readonly dashboard?: DashboardOptions | undefined;
}

/** No request needs a larger body. */
const BODY_BYTES_MAX = 1024;
/** The limit per client address. It makes guessing a token infeasible. */
export const REQUESTS_PER_MINUTE_MAX = 600;

const ROUTE = /^\/(healthz|readyz|metrics|status|admin|dashboard)([/?]|$)/;

export interface HttpServer {
  readonly url: string;
  close(): Promise<void>;
}

/** `/healthz`, `/readyz`, `/metrics` and `/status` are public. Commands require the admin token. */
export async function startHttp(options: HttpOptions): Promise<HttpServer> {
  const { host, port, prefix = "" } = options;
  const app = createServer({
    exposure: "private",
    bodyBytesMax: BODY_BYTES_MAX,
    framework: { rewriteUrl: ({ url = "/" }) => withoutPrefix(url, prefix) },
  });
  await limitRate(app, { requestsMax: REQUESTS_PER_MINUTE_MAX, windowMs: 60_000 });
  const health = new HealthAnswers(healthReports(options));
  app.get("/healthz", (_request, reply) => health.liveness(reply));
  app.get("/readyz", (_request, reply) => health.readiness(reply));
  app.get("/metrics", (_request, reply) => health.metrics(reply));
  app.get("/status", () => health.status());
  addAdministration(app, options);
  if (options.dashboard !== undefined) {
    // The dashboard is large, so it is only loaded if needed.
    const { addDashboard } = await import("./dashboard.ts");
    addDashboard(app, options.dashboard, prefix);
  }
  const url = await listen(app, { what: "the relayer", host, port, settings: "httpHost, httpPort" });
  return { url, close: () => app.close() };
}

/** Some proxies remove the prefix and others do not, so every route answers both with it and without. */
function withoutPrefix(url: string, prefix: string): string {
  const rest = url.slice(prefix.length);
  return url.startsWith(prefix) && ROUTE.test(rest) ? rest : url;
}

function healthReports({ relayer, metrics }: HttpOptions): HealthReports {
  return {
    liveness: () => {
      const reason = relayer.need();
      return reason === undefined
        ? { isOk: true, body: { status: "ok" } }
        : { isOk: false, body: { status: "not healthy", reason } };
    },
    readiness: async () => {
      try {
        await relayer.checkReady();
        return { isOk: true, body: { status: "ready", role: relayer.isActive() ? "active" : "standby" } };
      } catch (error) {
        return { isOk: false, body: { status: "not ready", reason: messageOf(error) } };
      }
    },
    metrics: async () => {
      await relayer.measure();
      return metrics.registry.metrics();
    },
    status: () => relayer.status(),
  };
}

function addAdministration(app: FastifyInstance, { relayer, logger, adminToken }: HttpOptions): void {
  app.register((admin, _options, done) => {
    // Use `preHandler` so that this runs after the rate limiter, which is a per-route hook.
    admin.addHook("preHandler", async (request, reply) => {
      if (!isAuthorized(request.headers.authorization, adminToken)) {
        await reply.code(401).send({ error: "the admin token is required" });
      }
    });
    admin.post("/admin/retry", async () => {
      const count = await relayer.retry();
      logger.info("an operator has called retry", { count });
      return { retried: count };
    });
    admin.post<{ Querystring: { chain?: string } }>("/admin/advance", (request, reply) => {
      const { chain } = request.query;
      if (!relayer.advance(chain)) {
        void reply.code(404);
        return { error: `this relayer does not serve chain ${String(chain)}` };
      }
      logger.info("an operator has called advance", { chain: chain ?? "all" });
      return { asked: true };
    });
    admin.post<{ Querystring: { on?: string } }>("/admin/drain", async (request) => {
      const on = request.query.on !== "false";
      await relayer.drain(on);
      logger.info("an operator has called drain", { on });
      return { draining: on };
    });
    done();
  });
}
