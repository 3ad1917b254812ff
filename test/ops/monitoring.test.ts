import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { Registry } from "@prometheus-io/client";
import { beforeAll, describe, expect, it } from "vitest";
import { parse } from "yaml";
import { z } from "zod";

import { createMetrics } from "../../relayer/metrics/metrics.ts";
import { createRemoteMetrics } from "../../relayer/metrics/remoteMetrics.ts";
import { systemClock } from "../../src/base/runtime/clock.ts";
import { NO_NOTICES } from "../../src/l1/staking/notices.ts";
import { createApiMetrics } from "../../src/node/gateway/http/routes/metrics.ts";
import { measureLag } from "../../src/node/gateway/lagMetrics.ts";
import { readRunbook } from "../../src/node/gateway/runbook.ts";
import { NODE_PROBLEMS } from "../../src/node/health/problems.ts";
import { createConsensusMetrics, measuredSigner } from "../../src/node/metrics/consensusMetrics.ts";
import { registerNodeMetrics } from "../../src/node/metrics/nodeMetrics.ts";
import { registerNoticeMetrics } from "../../src/node/metrics/noticeMetrics.ts";
import { registerUpgradeMetrics } from "../../src/node/metrics/upgradeMetrics.ts";
import { createMetrics as createSignerMetrics } from "../../src/opstack/bond/metrics.ts";
import { createFlashblocksMetrics } from "../../src/opstack/flashblocks/metrics.ts";
import { createMetrics as createSidecarMetrics } from "../../src/opstack/sidecar/metrics.ts";
import { metricsOf } from "./promql.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const read = (path: string): string => readFileSync(join(ROOT, path), "utf8");

const rules = z.object({
  groups: z.array(
    z.object({
      name: z.string(),
      rules: z.array(
        z.strictObject({
          alert: z.string().regex(/^Crema[A-Z]\w+$/),
          expr: z.string().min(1),
          for: z.string().regex(/^\d+[mh]$/),
          labels: z.strictObject({ severity: z.enum(["warning", "critical"]) }),
          annotations: z.strictObject({ summary: z.string().min(10), runbook_url: z.string() }),
        }),
      ),
    }),
  ),
});
const alerts = rules.parse(parse(read("ops/prometheus/alerts.yaml"))).groups.flatMap((group) => group.rules);

const board = z.object({
  uid: z.string(),
  title: z.string(),
  panels: z.array(
    z.object({
      id: z.int(),
      title: z.string(),
      targets: z.array(z.object({ expr: z.string(), legendFormat: z.string() })).min(1),
    }),
  ),
});
const boards = readdirSync(join(ROOT, "ops/grafana")).map((name) => ({
  name,
  ...board.parse(JSON.parse(read(`ops/grafana/${name}`))),
}));

/** Series that Prometheus generates itself. */
const OWN_SERIES = ["up"];

/** Series of a registry with their label names, as a scrape would show them. */
async function seriesOf(registry: Registry): Promise<Map<string, ReadonlySet<string>>> {
  const series = new Map<string, ReadonlySet<string>>();
  for (const { name, type } of await registry.getMetricsAsJSON()) {
    const metric = registry.getSingleMetric(name);
    const labels = new Set<string>(
      typeof metric === "object" && "labelNames" in metric && Array.isArray(metric.labelNames) ? metric.labelNames : [],
    );
    const suffixes = type === "histogram" ? ["_bucket", "_sum", "_count"] : [""];
    for (const suffix of suffixes)
      series.set(`${name}${suffix}`, suffix === "_bucket" ? new Set([...labels, "le"]) : labels);
  }
  return series;
}

/** A validator's registry as `createNode` sets it up. The values do not matter here. */
function validatorRegistry(): Registry {
  const registry = new Registry();
  createApiMetrics(registry);
  measureLag(registry, () => ({ silentMs: 0, missingBlocks: 0n }));
  createConsensusMetrics(registry, systemClock);
  const never = (): never => {
    throw new Error("not measured here");
  };
  measuredSigner(registry, { sign: never });
  registerNodeMetrics(registry, {
    core: { status: never, leaseChargedBytes: () => 0, sizes: () => ({}) },
    l1: { finalized: () => undefined, reachable: () => false, lightClient: () => "live", endpoints: () => [] },
    health: never,
    clock: systemClock,
    storeBytes: () => Promise.resolve({}),
  });
  registerNoticeMetrics(registry, { notices: () => NO_NOTICES, lastHeight: () => undefined });
  registerUpgradeMetrics(registry, { upgrades: never, versions: never });
  for (const metric of registry.getMetricsAsArray()) Object.assign(metric, { collect: undefined });
  return registry;
}

/** A sidecar's registry once it knows of another checker. */
function sidecarRegistry(): Registry {
  const metrics = createSidecarMetrics();
  metrics.refusals.inc({ checker: "other" }, 0);
  createFlashblocksMetrics(metrics.registry);
  return metrics.registry;
}

function relayerRegistry(): Registry {
  const { registry } = createMetrics();
  createRemoteMetrics(registry);
  return registry;
}

const registries = (): readonly Registry[] => [
  relayerRegistry(),
  validatorRegistry(),
  sidecarRegistry(),
  createSignerMetrics().registry,
];

describe("alerts and dashboards query only existing metrics", () => {
  const known = new Map<string, ReadonlySet<string>>(OWN_SERIES.map((name) => [name, new Set()]));
  beforeAll(async () => {
    for (const registry of registries()) {
      for (const [name, labels] of await seriesOf(registry)) known.set(name, labels);
    }
  });

  /** Labels that Prometheus adds to every series. */
  const ADDED = ["instance", "job"];

  function expectKnown(query: string): void {
    const metrics = metricsOf(query);
    expect(metrics.length, query).toBeGreaterThan(0);
    expect(
      metrics.filter((name) => !known.has(name)),
      query,
    ).toEqual([]);
    const labels = new Set([...ADDED, ...metrics.flatMap((name) => [...(known.get(name) ?? [])])]);
    const matched = [...query.matchAll(/\{([^}]*)\}/g)].flatMap(([, inside = ""]) =>
      [...inside.matchAll(/(\w+)\s*(?:=~|!~|!=|=)/g)].map(([, label = ""]) => label),
    );
    const grouped = [...query.matchAll(/\b(?:by|without|on|ignoring)\s*\(([^)]*)\)/g)].flatMap(([, inside = ""]) =>
      inside
        .split(",")
        .map((label) => label.trim())
        .filter((label) => label !== ""),
    );
    expect(
      [...matched, ...grouped].filter((label) => !labels.has(label)),
      query,
    ).toEqual([]);
  }

  it.each(alerts)("$alert", ({ expr }) => {
    expectKnown(expr);
    const problems = [...expr.matchAll(/\bproblem=~?"([^"]+)"/g)].flatMap(([, names = ""]) => names.split("|"));
    expect(NODE_PROBLEMS).toEqual(expect.arrayContaining(problems));
  });

  it.each(boards.flatMap(({ name, panels }) => panels.map((panel) => ({ ...panel, name }))))(
    "$name: $title",
    ({ targets }) => {
      for (const { expr, legendFormat } of targets) {
        expectKnown(expr);
        expect(legendFormat).not.toBe("");
      }
    },
  );

  it("counters used in alerts exist before their first event, which Prometheus would otherwise miss", async () => {
    const texts = await Promise.all(registries().map((each) => each.metrics()));
    const lines = texts.join("\n").split("\n");
    const counted = alerts.flatMap(({ expr }) =>
      [...expr.matchAll(/increase\((\w+)(?:\{([^}]*)\})?\[/g)].map(([, name = "", matchers = ""]) => ({
        name,
        labels: matchers.split(",").filter((matcher) => /^\w+="/.test(matcher)),
      })),
    );
    expect(counted.length).toBeGreaterThan(10);
    const isThere = ({ name, labels }: (typeof counted)[number]): boolean =>
      lines.some((line) => /^\w+/.exec(line)?.[0] === name && labels.every((label) => line.includes(label)));
    expect(counted.filter((each) => !isThere(each))).toEqual([]);
  });

  it("no metric uses a label that Prometheus sets itself and would rename", async () => {
    for (const registry of registries()) {
      const labels = [...(await seriesOf(registry)).values()].flatMap((names) => [...names]);
      expect(labels.filter((label) => ADDED.includes(label))).toEqual([]);
    }
  });

  it.runIf(spawnSync("promtool", ["--version"]).error === undefined)(
    "promtool accepts all of our own metrics",
    async () => {
      for (const registry of registries()) {
        const input = await registry.metrics();
        const { stdout, stderr } = spawnSync("promtool", ["check", "metrics"], { input, encoding: "utf8" });
        // The client library names the metrics of Node.js itself.
        expect((stdout + stderr).split("\n").filter((line) => line !== "" && !line.includes("nodejs_"))).toEqual([]);
      }
    },
  );

  it("panel ids are unique", () => {
    for (const { panels } of boards) expect(new Set(panels.map(({ id }) => id)).size).toBe(panels.length);
  });

  it.each([
    ['sum by (a, b) (rate(x_total{c="d{e}"}[5m])) / on (a) y > 5e10', ["x_total", "y"]],
    ["time() - max(z) > 60", ["z"]],
  ])("finds the metrics in %s", (query, expected) => {
    expect(metricsOf(query)).toEqual(expected);
  });
});

describe("every alert has a page in the runbook, and every page an alert", () => {
  const pages = readdirSync(join(ROOT, "docs/runbook")).filter((name) => name !== "README.md");

  it("the names match", () => {
    expect(pages.toSorted()).toEqual(alerts.map(({ alert }) => `${alert}.md`).toSorted());
    const index = read("docs/runbook/README.md");
    for (const { alert, labels } of alerts) expect(index).toContain(`| [${alert}](${alert}.md) | ${labels.severity} |`);
  });

  it.each(alerts)("$alert", ({ alert, annotations }) => {
    expect(annotations.runbook_url).toBe(`http://127.0.0.1:8080/runbook/${alert}`);
    const page = readRunbook().get(alert) ?? "";
    for (const part of ["## Meaning", "## Impact", "## Diagnosis", "## Actions"]) expect(page).toContain(`\n${part}\n`);
    for (const [, other = ""] of page.matchAll(/\b(Crema[A-Z]\w+)/g)) {
      expect(alerts.map((known) => known.alert)).toContain(other);
    }
  });
});
