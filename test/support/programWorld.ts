import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { toBeHex } from "ethers";
import fastify from "fastify";
import { onTestFinished, vi } from "vitest";
import * as z from "zod";

import { freePorts } from "../../localnet/ports.ts";
import type { LogFields, Logger } from "../../src/base/runtime/logger.ts";

/** The surroundings of one OP Stack program or market maker: files, stand-ins for its nodes, and its log. */

export const PREFIX = "/behind/a/proxy";
export const KEY = `0x${"11".repeat(32)}`;
export const ADDRESS = `0x${"22".repeat(20)}`;
export const WAIT = { timeout: 30_000, interval: 50 };

export function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "crema-program-"));
  onTestFinished(() => {
    rmSync(folder, { recursive: true, force: true });
  });
  return folder;
}

export function fileWith(text: string, mode = 0o600): string {
  const path = join(temporaryFolder(), "file");
  writeFileSync(path, text);
  chmodSync(path, mode);
  return path;
}

const callSchema = z.object({ id: z.unknown(), method: z.string(), params: z.array(z.unknown()) });

/**
 * A service behind a proxy. `answer` gets a JSON-RPC method or a route. If it returns undefined, the proxy answers with an error
 * page. Returns the service's URL.
 */
export async function service(answer: (name: string, params: readonly unknown[]) => unknown): Promise<string> {
  const app = fastify({ forceCloseConnections: true });
  onTestFinished(() => app.close());
  app.all(`${PREFIX}*`, async ({ url, body }, reply) => {
    const call = callSchema.safeParse(body).data;
    const result = answer(call?.method ?? url.slice(PREFIX.length), call?.params ?? []);
    if (result === undefined) return reply.code(502).send("Bad Gateway");
    return call === undefined ? result : { jsonrpc: "2.0", id: call.id, result };
  });
  return `${await app.listen({ host: "127.0.0.1", port: 0 })}${PREFIX}`;
}

export const brokenService = (): Promise<string> => service(() => undefined);

/** A port on which another server is listening. */
export const takenPort = async (): Promise<string> => new URL(await brokenService()).port;

/** A node whose newest block is `ageSeconds` old. `call` answers `eth_call`; by default, there is no contract. */
export function evmNode({ ageSeconds = 0, call = (): string => "0x" } = {}): Promise<string> {
  return service((method) => {
    if (method !== "eth_getBlockByNumber") return method === "eth_call" ? call() : "0x1";
    return { number: "0x1", timestamp: toBeHex(Math.floor(Date.now() / 1_000) - ageSeconds) };
  });
}

/** A `network.json` whose nodes are down. */
export async function networkFile(): Promise<string> {
  const url = await brokenService();
  const contracts = [
    "stakeTable",
    "lightClient",
    "slasher",
    "confirmationVerifier",
    "outages",
    "leases",
    "swaps",
    "token",
  ];
  const network = { chainId: 1, deployedAtBlock: 0, genesisHash: KEY, epochLength: 100, l1Url: url, nodeUrls: [url] };
  return fileWith(JSON.stringify({ ...network, ...Object.fromEntries(contracts.map((name) => [name, ADDRESS])) }));
}

export const somePort = async (): Promise<string> => String((await freePorts(1))[0]);

export function recordingLogger(): Logger & { readonly warnings: string[] } {
  const warnings: string[] = [];
  const ignore = (): void => undefined;
  const warn = (message: string, fields: LogFields = {}): void => {
    warnings.push(`${message}: ${Object.values(fields).map(String).join(" ")}`);
  };
  const logger = { warnings, warn, error: warn, debug: ignore, info: ignore, child: (): Logger => logger };
  return logger;
}

/** Runs a program until the test ends. `ended` resolves to the program's error, if any. */
export function start(run: (logger: Logger, signal: AbortSignal) => Promise<void>) {
  const logger = recordingLogger();
  const control = new AbortController();
  const ended = run(logger, control.signal).catch((error: unknown) => error);
  onTestFinished(async () => {
    control.abort();
    await ended;
  });
  return { ended, warnings: logger.warnings };
}

/** Waits until a route on this port answers with 503 and a status that matches. */
export function refusal(port: string, status: RegExp, route = "/readyz"): Promise<unknown> {
  return vi.waitFor(async () => {
    const response = await fetch(`http://127.0.0.1:${port}${route}`);
    const body: unknown = await response.json();
    const text = z.object({ status: z.string() }).parse(body).status;
    if (response.status !== 503 || !status.test(text)) throw new Error(`${String(response.status)}: ${text}`);
    return body;
  }, WAIT);
}
