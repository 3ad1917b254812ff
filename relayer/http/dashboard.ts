import { createRequire } from "node:module";
import { dirname } from "node:path";

import { createBullBoard } from "@bull-board/api";
import { BullMQAdapter } from "@bull-board/api/bullMQAdapter";
import { FastifyAdapter } from "@bull-board/fastify";
import { Queue } from "bullmq";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";

import { assert } from "../../src/base/runtime/assert.ts";
import type { QueueBackend } from "../backends/backend.ts";
import { isAuthorized } from "./auth.ts";

export interface DashboardOptions {
  readonly backend: QueueBackend;
  /** Names of the queues, one for each chain. */
  readonly queues: readonly string[];
  readonly password: string;
}

const DASHBOARD_PATH = "/dashboard";
export const PAGE_JOBS_MAX = 100;

/** The browser loads nothing from other sites, and no other site can embed the dashboard. */
const HEADERS = {
  "cache-control": "no-store",
  "content-security-policy":
    "default-src 'self'; img-src 'self' data:; style-src 'self' 'unsafe-inline'; frame-ancestors 'none'; base-uri 'self'",
  "referrer-policy": "no-referrer",
  "x-content-type-options": "nosniff",
  "x-frame-options": "DENY",
} as const;

/** BullMQ's dashboard for the relayer's queues, read-only. Every request needs the password. Its links start with `prefix`. */
export function addDashboard(
  app: FastifyInstance,
  { backend, queues: names, password }: DashboardOptions,
  prefix = "",
): void {
  const queues = names.map((name) => {
    const queue = backend.queue(name, {});
    // The relayer already logs connection errors.
    queue.on("error", () => undefined);
    assert(isQueue(queue), "every backend has BullMQ's own queues");
    return queue;
  });
  const server = new FastifyAdapter().setBasePath(`${prefix}${DASHBOARD_PATH}`);
  createBullBoard({
    queues: queues.map((queue) => new BullMQAdapter(queue, { readOnlyMode: true, allowRetries: false })),
    serverAdapter: server,
    options: {
      // The board's own search for its files does not work in a bundle.
      uiBasePath: dirname(createRequire(import.meta.url).resolve("@bull-board/ui/package.json")),
      uiConfig: { boardTitle: "Crema relayer", hideRedisDetails: true },
    },
  });
  app.addHook("onClose", async () => {
    await Promise.allSettled(queues.map((queue) => queue.close()));
  });
  app.register(
    (board, _options, done) => {
      // Use `preHandler` so that this runs after the rate limiter, which is a per-route hook.
      board.addHook("preHandler", async (request, reply) => {
        await guard(request, reply, password);
      });
      board.register(server.registerPlugin());
      done();
    },
    { prefix: DASHBOARD_PATH },
  );
}

function isQueue(queue: object): queue is Queue {
  return queue instanceof Queue;
}

async function guard(request: FastifyRequest, reply: FastifyReply, password: string): Promise<void> {
  void reply.headers(HEADERS);
  if (!isAuthorized(request.headers.authorization, password)) {
    void reply.header("www-authenticate", 'Basic realm="crema-relayer", charset="UTF-8"');
    await reply.code(401).send({ error: "the dashboard password is required" });
    return;
  }
  if (request.method !== "GET" && request.method !== "HEAD") {
    await reply.code(405).header("allow", "GET, HEAD").send({ error: "the dashboard is read-only" });
    return;
  }
  const { searchParams } = new URL(request.url, "http://localhost");
  const perPage = Number(searchParams.get("jobsPerPage") ?? 10);
  const page = Number(searchParams.get("page") ?? 1);
  if (!isCount(perPage, PAGE_JOBS_MAX) || !isCount(page, 1_000_000)) {
    await reply.code(400).send({ error: `jobsPerPage must be at most ${String(PAGE_JOBS_MAX)}, and page a number` });
  }
}

function isCount(value: number, maximum: number): boolean {
  return Number.isInteger(value) && value >= 1 && value <= maximum;
}
