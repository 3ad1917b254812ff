import { once } from "node:events";
import { connect, type Socket } from "node:net";

import { Gauge, Registry } from "@prometheus-io/client";
import type { FastifyInstance } from "fastify";
import { describe, expect, it, onTestFinished } from "vitest";

import { reportsFromStatus, type HealthReports } from "../../../src/base/http/health.ts";
import { limitRate } from "../../../src/base/http/rateLimit.ts";
import { BODY_BYTES_MAX, createServer, HEADER_BYTES_MAX, type ServerOptions } from "../../../src/base/http/server.ts";
import { addHealthRoutes } from "../../../src/opstack/healthRoutes.ts";

function serverWith(options: ServerOptions): FastifyInstance {
  const app = createServer(options);
  onTestFinished(() => app.close());
  return app;
}

function start(options: ServerOptions): Promise<string> {
  const app = serverWith(options);
  app.all("/", () => "served");
  return app.listen({ host: "127.0.0.1", port: 0 });
}

const GET = "GET / HTTP/1.1\r\nHost: a\r\n\r\n";

/** Opens a connection that the server has certainly accepted, because it has answered on it. */
async function dial(url: string, request = GET): Promise<{ socket: Socket; answer: string }> {
  const socket = connect(Number(new URL(url).port), "127.0.0.1");
  onTestFinished(() => void socket.destroy());
  socket.write(request);
  const answer = String(await once(socket, "data"));
  return { socket, answer };
}

describe("the shared server", () => {
  it.each(["public", "private", "local"] as const)(
    "bounds bodies and headers by default if it is %s",
    async (exposure) => {
      const url = await start({ exposure });
      const post = async (bytes: number) => (await fetch(url, { method: "POST", body: "x".repeat(bytes) })).status;
      expect([await post(BODY_BYTES_MAX), await post(BODY_BYTES_MAX + 1)]).toEqual([200, 413]);
      expect((await fetch(url, { headers: { long: "x".repeat(HEADER_BYTES_MAX) } })).status).toBe(431);
    },
  );

  it("lets only a public server drop a client that is waiting for its response", () => {
    const timeoutOf = (exposure: ServerOptions["exposure"]) =>
      serverWith({ exposure, requestTimeoutMs: 1_000 }).server.timeout;
    expect([timeoutOf("public"), timeoutOf("private"), timeoutOf("local")]).toEqual([2_000, 0, 0]);
  });

  it("closes the connection that has been idle longest to admit a new one", async () => {
    const url = await start({ exposure: "private", connections: { connectionsMax: 2 } });
    const [first, second] = [await dial(url), await dial(url)];
    const closed = once(first.socket, "close");
    expect((await dial(url)).answer).toContain("served");
    await closed;
    second.socket.write(GET);
    expect(String(await once(second.socket, "data"))).toContain("served");
  });

  it.each(["h2c", "websocket"])("answers normally if it does not support an upgrade to %s", async (protocol) => {
    const url = await start({ exposure: "private" });
    const { answer } = await dial(
      url,
      `GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: ${protocol}\r\n\r\n`,
    );
    expect(answer).toContain("served");
  });

  it("counts the requests of an IPv6 network together", async () => {
    const app = serverWith({ exposure: "public" });
    await limitRate(app, { requestsMax: 1, windowMs: 60_000 });
    app.get("/", () => "served");
    const statuses: number[] = [];
    for (const remoteAddress of ["2001:db8::1", "2001:db8::2", "2001:db8:1::1"]) {
      statuses.push((await app.inject({ url: "/", remoteAddress })).statusCode);
    }
    expect(statuses).toEqual([200, 429, 200]);
  });
});

describe("the health routes", () => {
  const reports: HealthReports = {
    liveness: () => ({ isOk: true, body: { alive: "yes" } }),
    readiness: () => Promise.resolve({ isOk: false, body: { reason: "starting" } }),
    metrics: () => Promise.resolve("up 1\n"),
  };
  const get = async (app: FastifyInstance, url: string) => {
    const { statusCode, body } = await app.inject(url);
    return [statusCode, body];
  };

  it("send the program's own bodies, with 200 or 503", async () => {
    const app = serverWith({ exposure: "private" });
    addHealthRoutes(app, reports);
    expect(await get(app, "/healthz")).toEqual([200, '{"alive":"yes"}']);
    expect(await get(app, "/readyz")).toEqual([503, '{"reason":"starting"}']);
    expect(await get(app, "/metrics")).toEqual([200, "up 1\n"]);
    expect((await app.inject("/metrics")).headers["content-type"]).toBe(new Registry().contentType);
    expect((await app.inject("/status")).statusCode).toBe(404);
  });

  it("can repeat a status, which also updates the metrics", async () => {
    const registry = new Registry();
    const height = new Gauge({ name: "height", help: "The height.", registers: [registry] });
    const status = () => {
      height.set(7);
      return { height: 7 };
    };
    const app = serverWith({ exposure: "private" });
    addHealthRoutes(app, reportsFromStatus({ registry, status, isReady: () => true, isHelpless: () => true }));
    expect((await app.inject("/metrics")).body).toContain("height 7");
    expect(await get(app, "/status")).toEqual([200, '{"height":7}']);
    expect(await get(app, "/healthz")).toEqual([503, '{"healthy":false,"height":7}']);
    expect(await get(app, "/readyz")).toEqual([200, '{"ready":true,"height":7}']);
  });
});
