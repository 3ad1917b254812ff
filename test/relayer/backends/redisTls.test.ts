import { createServer, type AddressInfo } from "node:net";

import { Redis } from "ioredis";
import { afterEach, expect, it } from "vitest";

import { redisBackend } from "../../../relayer/backends/redis.ts";
import { SENTINEL_TLS, tlsFor } from "../../../relayer/backends/redisTls.ts";
import { parseSentinelUrl } from "../../../relayer/backends/redisUrl.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";

const closing: (() => unknown)[] = [];
afterEach(() => {
  for (const close of closing.splice(0)) close();
});

/** Hangs up after a client's first message. In TLS, that message has the server's name in plain text. */
async function listenForHello(): Promise<{ readonly port: string; readonly hello: Promise<string> }> {
  const server = createServer();
  const hello = new Promise<string>((resolve) => {
    server.on("connection", (socket) => {
      socket.on("error", () => undefined);
      socket.once("data", (data: Buffer) => {
        resolve(data.toString("latin1"));
        socket.destroy();
      });
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  closing.push(() => server.close());
  return { port: String((server.address() as AddressInfo).port), hello };
}

it("sends the host's name to a rediss:// server", async () => {
  const { port, hello } = await listenForHello();
  redisBackend("redis", `rediss://localhost:${port}`, silentLogger).catch(() => undefined);
  expect(await hello).toContain("localhost");
});

it("sends each Sentinel its own name, and none to an IP address", async () => {
  const [first, second] = [await listenForHello(), await listenForHello()];
  const url = `rediss+sentinel://127.0.0.1:${first.port},localhost:${second.port}/jobs`;
  const redis = new Redis({ ...parseSentinelUrl(url) }).on("error", () => undefined);
  closing.push(() => redis.disconnect());
  expect(await first.hello).not.toMatch(/localhost|127\.0\.0\.1/);
  expect(await second.hello).toContain("localhost");
  expect(tlsFor("[::1]")).toEqual({});
});

it("sends the master the name under which the Sentinels know it", async () => {
  const { port, hello } = await listenForHello();
  // A Sentinel that speaks no TLS, so that the test needs no certificate.
  const sentinel = createServer((socket) => {
    socket.on("error", () => undefined);
    socket.on("data", (data: Buffer) => {
      const address = `*2\r\n$9\r\nlocalhost\r\n$${String(port.length)}\r\n${port}\r\n`;
      for (const command of data.toString().split("*").slice(1))
        socket.write(command.includes("get-master-addr") ? address : "+OK\r\n");
    });
  });
  await new Promise<void>((resolve) => sentinel.listen(0, "127.0.0.1", resolve));
  const sentinels = [{ host: "127.0.0.1", port: (sentinel.address() as AddressInfo).port }];
  const { tls, enableTLSForSentinelMode, natMap } = SENTINEL_TLS;
  const redis = new Redis({ tls, enableTLSForSentinelMode, natMap, sentinels, name: "jobs", protocol: 2 });
  redis.on("error", () => undefined);
  closing.push(
    () => redis.disconnect(),
    () => sentinel.close(),
  );
  expect(await hello).toContain("localhost");
});
