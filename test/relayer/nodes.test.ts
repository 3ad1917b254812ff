import { createServer } from "node:http";
import type { AddressInfo } from "node:net";

import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";

import { createNodes, REPEAT_DELAYS_MS } from "../../relayer/nodes/httpNodes.ts";
import { systemClock, type Clock } from "../../src/base/runtime/clock.ts";
import { silentLogger } from "../../src/base/runtime/logger.ts";
import { manualClock } from "../support/manualClock.ts";
import { until } from "../support/until.ts";
import { saltOf, TestChain } from "./support/chain.ts";
import { startNodeServer, type NodeServer } from "./support/nodeServer.ts";

const TIMEOUT_MS = 3_000;

it("SOURCE-1: an unresponsive node delays only one request, and is used again once it recovers", async () => {
  const chain = new TestChain({
    chainId: 1n,
    stakeTable: `0x${"00".repeat(20)}`,
    salt: saltOf("x"),
    epochLength: 100n,
    l1Number: () => 1n,
    signers: { committee: 1n, secretKeys: [new Uint8Array(32).fill(1)] },
  });
  chain.grow(1);
  const lagging = await startNodeServer(chain.branch());
  chain.grow(1);
  const good = await startNodeServer(chain);
  let isSilent = true;
  let unanswered = 0;
  // Accepts connections but never responds, as if behind a firewall.
  const other = createServer((request, response) => {
    if (isSilent) unanswered += 1;
    else void fetch(`${lagging.url}${request.url ?? ""}`).then(async (answer) => response.end(await answer.text()));
  });
  await new Promise<void>((resolve) => other.listen(0, "127.0.0.1", resolve));
  const address = other.address();
  const port = typeof address === "object" ? address?.port : undefined;
  const clock = manualClock();
  // The transport waits for the next turn of the event loop with a timer of no length.
  const setTimer: Clock["setTimer"] = (ms, callback) => (ms === 0 ? systemClock : clock).setTimer(ms, callback);
  const urls = [`http://127.0.0.1:${String(port)}`, good.url];
  const nodes = createNodes({ urls, timeoutMs: TIMEOUT_MS, logger: silentLogger, clock: { ...clock, setTimer } });
  const first = nodes.newest();
  const timersOfBoth = clock.timers();
  await until("only the silent node is awaited", () => unanswered === 1 && clock.timers() === timersOfBoth / 2);
  clock.advance(TIMEOUT_MS);
  expect(await first).toHaveLength(1);
  // The clock stands still from here on, so a request that waited for the silent node would never end.
  for (let round = 0; round < 5; round++) expect(await nodes.newest()).toHaveLength(1);
  isSilent = false;
  other.closeAllConnections();
  await until("both nodes are asked again", async () => (await nodes.newest()).length === 2);
  other.closeAllConnections();
  other.close();
  await Promise.all([good.close(), lagging.close()]);
});

describe("nodes behind a proxy", () => {
  const chain = new TestChain({
    chainId: 1n,
    stakeTable: `0x${"00".repeat(20)}`,
    salt: saltOf("x"),
    epochLength: 100n,
    l1Number: () => 1n,
    signers: { committee: 1n, secretKeys: [new Uint8Array(32).fill(1)] },
  });
  chain.grow(1);
  /** The next responses, before requests reach the node again. */
  let failures: (readonly [status: number, body: string])[] = [];
  let paths: string[] = [];
  let node: NodeServer;
  let origin = "";
  const proxy = createServer((request, response) => {
    paths.push(request.url ?? "");
    const [status, body] = failures.shift() ?? [];
    if (status !== undefined) response.writeHead(status).end(body);
    else {
      const below = `${node.url}${(request.url ?? "").replace(/^\/[ab]/, "")}`;
      void fetch(below).then(async (answer) => response.writeHead(answer.status).end(await answer.text()));
    }
  });
  beforeAll(async () => {
    node = await startNodeServer(chain);
    await new Promise<void>((resolve) => proxy.listen(0, "127.0.0.1", resolve));
    origin = `http://127.0.0.1:${String((proxy.address() as AddressInfo).port)}`;
  });
  beforeEach(() => void ([failures, paths] = [[], []]));
  afterAll(async () => {
    proxy.closeAllConnections();
    proxy.close();
    await node.close();
  });
  const nodesAt = (...prefixes: readonly string[]) =>
    createNodes({ urls: prefixes.map((prefix) => `${origin}${prefix}`), timeoutMs: 60_000, logger: silentLogger });
  const pages = (count: number) => Array.from({ length: count }, () => [200, "<html></html>"] as const);

  it("SOURCE-4: repeats a failed request a few times, and then names the cause", async () => {
    const nodes = nodesAt("/a");
    failures = pages(REPEAT_DELAYS_MS.length);
    expect(await nodes.newest()).toHaveLength(1);
    failures = pages(REPEAT_DELAYS_MS.length + 1);
    await expect(nodes.newest()).rejects.toThrow("status 200 without JSON");
  });

  it.each([
    [503, "not-ready"],
    [429, "rate-limited"],
  ])("SOURCE-4: does not take status %i to mean that the node has no block", async (status, code) => {
    const problem = { type: `urn:crema:problem:${code}`, title: code, status, code, detail: code, values: {} };
    failures = Array.from({ length: 10 }, () => [status, JSON.stringify(problem)] as const);
    await expect(nodesAt("/a").newest()).rejects.toThrow(code);
  });

  it("keeps each node's path prefix, and its own place in its evidence", async () => {
    await nodesAt("/a", "/b/").evidence(new Map([[`${origin}#2`, 7]]));
    expect(paths.sort()).toEqual([
      expect.stringMatching(/^\/a\/v1\/evidence\?\w+=0/),
      expect.stringMatching(/^\/b\/v1\/evidence\?\w+=7/),
    ]);
  });
});
