import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

import { afterAll, beforeAll, describe, expect, it } from "vitest";

import { REQUESTS_PER_MINUTE_MAX, startHttp, type HttpServer } from "../../relayer/http/server.ts";
import { createMetrics } from "../../relayer/metrics/metrics.ts";
import { systemClock } from "../../src/base/runtime/clock.ts";
import { silentLogger } from "../../src/base/runtime/logger.ts";
import { createApi, type Api } from "../../src/node/gateway/http/server.ts";
import { createConductor } from "../../src/opstack/sidecar/conductor.ts";
import { createMetrics as createSidecarMetrics } from "../../src/opstack/sidecar/metrics.ts";
import { memoryNode, type MemoryNode } from "../node/gateway/http/memoryNode.ts";
import { Chain, config, makeCommittee } from "../support/chain.ts";

const DOCUMENT = fileURLToPath(new URL("../../docs/operating/health.md", import.meta.url));
const TOKEN = "an admin token that is long enough";

/** The documented status of each route in each of these situations. */
const SITUATIONS = ["works", "waits", "helpless"] as const;
const routes = [
  ...readFileSync(DOCUMENT, "utf8").matchAll(/^\| `(\/\w+)` \| (\d{3}) \| (\d{3}) \| (\d{3}) \|$/gm),
].flatMap(([, route = "", ...statuses]) =>
  SITUATIONS.map((situation, i) => ({ route, situation, status: Number(statuses[i]) })),
);
const REASON = "the reason";

describe("health and readiness responses match docs/operating/health.md", () => {
  let situation: (typeof SITUATIONS)[number] = "works";
  const bases = new Map<string, string>();
  const closing: (() => Promise<unknown>)[] = [];
  let node: MemoryNode;
  beforeAll(async () => {
    node = memoryNode(new Chain([makeCommittee(1), makeCommittee(2)]));
    const api: Api = await createApi({ queries: node.queries, config, clock: systemClock, logger: silentLogger });
    bases.set("node", await api.listen({ host: "127.0.0.1", port: 0 }));
    const relayer: HttpServer = await startHttp({
      relayer: {
        need: () => (situation === "helpless" ? REASON : undefined),
        checkReady: () => (situation === "works" ? Promise.resolve() : Promise.reject(new Error(REASON))),
        isActive: () => false,
        measure: () => Promise.resolve(),
        status: () => Promise.reject(new Error("not asked here")),
        retry: () => Promise.resolve(0),
        advance: () => true,
        drain: () => Promise.resolve(),
      },
      metrics: createMetrics(),
      logger: silentLogger,
      host: "127.0.0.1",
      port: 0,
      adminToken: TOKEN,
    });
    bases.set("relayer", relayer.url);
    const sidecar = createConductor({
      logger: silentLogger,
      metrics: createSidecarMetrics(),
      sidecar: { commit: () => Promise.resolve() },
      status: {
        mayStart: () => true,
        isReady: () => situation === "works",
        isHelpless: () => situation === "helpless",
        report: () => ({ status: REASON }),
      },
    });
    bases.set("sidecar", await sidecar.listen({ host: "127.0.0.1", port: 0 }));
    closing.push(
      () => api.close(),
      () => relayer.close(),
      () => sidecar.close(),
    );
  });
  afterAll(() => Promise.all(closing.map((close) => close())));

  it("the documentation contains the status table", () => {
    expect(new Set(routes.map(({ route }) => route))).toEqual(new Set(["/healthz", "/readyz", "/metrics"]));
  });

  const cases = ["node", "relayer", "sidecar"].flatMap((process) => routes.map((each) => ({ process, ...each })));
  it.each(cases)("$process $situation, $route: $status", async ({ process, route, status, ...now }) => {
    situation = now.situation;
    const problem = { code: "test", message: REASON, remedy: "", isLasting: situation === "helpless" };
    node.setProblems(...(situation === "works" ? [] : [problem]));
    const answer = await fetch(`${bases.get(process) ?? ""}${route}`);
    expect(answer.status).toBe(status);
    if (status !== 200) expect(await answer.text()).toContain(REASON);
  });

  it("rate-limits an address that sends too many requests", async () => {
    const base = bases.get("relayer") ?? "";
    let last = 0;
    for (let asked = 0; asked <= REQUESTS_PER_MINUTE_MAX && last !== 429; asked++) {
      last = (await fetch(`${base}/admin/retry`, { method: "POST" })).status;
      if (last !== 429) expect(last).toBe(401);
    }
    expect(last).toBe(429);
  });
});
