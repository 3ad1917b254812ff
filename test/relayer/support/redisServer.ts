import { spawn, type ChildProcess } from "node:child_process";
import { writeFileSync } from "node:fs";
import { connect, createServer, type AddressInfo } from "node:net";
import { join } from "node:path";

import { Redis, type RedisOptions } from "ioredis";
import { freePorts } from "../../../localnet/ports.ts";
import { until } from "../../support/until.ts";

export interface RedisServer {
  readonly url: string;
  readonly port: number;
  /** Simulates a crash with SIGKILL. */
  kill(): Promise<void>;
  /** SIGSTOP: connections stay open, and nothing answers. */
  freeze(): void;
  thaw(): void;
  start(): Promise<void>;
  stop(): Promise<void>;
}

/** Starts a production-like server with TCP, a password and an append-only file. Extra settings override these. */
export async function startRedisServer(
  server: string,
  folder: string,
  password: string,
  settings: readonly string[] = [],
): Promise<RedisServer> {
  const [port = 0] = await freePorts(1);
  const url = `redis://:${encodeURIComponent(password)}@127.0.0.1:${String(port)}`;
  let child: ChildProcess | undefined;
  const end = async (signal: NodeJS.Signals): Promise<void> => {
    const running = child;
    if (running === undefined || running.exitCode !== null || running.signalCode !== null) return;
    const ended = new Promise((resolve) => running.once("exit", resolve));
    running.kill("SIGCONT");
    running.kill(signal);
    await ended;
  };
  const start = async (): Promise<void> => {
    const args = ["--port", String(port), "--bind", "127.0.0.1", "--requirepass", password, "--dir", folder];
    const durable = [
      "--appendonly",
      "yes",
      "--appendfsync",
      "always",
      "--save",
      "",
      "--maxmemory-policy",
      "noeviction",
    ];
    child = spawn(server, [...args, ...durable, ...settings], { stdio: "ignore" });
    await untilAnswering(url);
  };
  await start();
  const freeze = (): void => void child?.kill("SIGSTOP");
  const thaw = (): void => void child?.kill("SIGCONT");
  return { url, port, start, freeze, thaw, kill: () => end("SIGKILL"), stop: () => end("SIGTERM") };
}

/** A Sentinel that watches the master at `port`, and replaces it after half a second of silence. */
export async function startSentinel(
  server: string,
  folder: string,
  passwords: { readonly redis: string; readonly sentinel: string },
  master: number,
): Promise<{ readonly port: number; stop(): void }> {
  const [port = 0] = await freePorts(1);
  const file = join(folder, "sentinel.conf");
  const settings = [
    `port ${String(port)}`,
    "bind 127.0.0.1",
    `dir ${folder}`,
    `requirepass "${passwords.sentinel}"`,
    `sentinel monitor jobs 127.0.0.1 ${String(master)} 1`,
    `sentinel auth-pass jobs "${passwords.redis}"`,
    "sentinel down-after-milliseconds jobs 500",
    "sentinel failover-timeout jobs 5000",
  ];
  writeFileSync(file, `${settings.join("\n")}\n`);
  const child = spawn(server, [file, "--sentinel"], { stdio: "ignore" });
  await untilAnswering(`redis://:${encodeURIComponent(passwords.sentinel)}@127.0.0.1:${String(port)}`);
  return { port, stop: () => void child.kill("SIGKILL") };
}

/** Starts a TCP proxy with a fixed address. New connections go to `port`, and existing ones keep their server. */
export async function startFront(
  port: number,
): Promise<{ readonly port: number; lead(to: number): void; stop(): void }> {
  let target = port;
  const server = createServer((client) => {
    const upstream = connect(target, "127.0.0.1");
    client.pipe(upstream).pipe(client);
    for (const [one, other] of [
      [client, upstream],
      [upstream, client],
    ] as const) {
      one.on("error", () => other.destroy());
      one.on("close", () => other.destroy());
    }
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port: own } = server.address() as AddressInfo;
  return { port: own, lead: (to) => (target = to), stop: () => void server.close() };
}

export async function untilAnswering(url: string, options: Pick<RedisOptions, "tls"> = {}): Promise<void> {
  await until("Redis answers", async () => {
    const probe = new Redis(url, { ...options, lazyConnect: true, maxRetriesPerRequest: 0, retryStrategy: () => null });
    probe.on("error", () => undefined);
    try {
      await probe.connect();
      return await probe.ping();
    } finally {
      probe.disconnect();
    }
  });
}
