import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";

import { describe, expect, it } from "vitest";

import type { Ports } from "../../relayer/assemble.ts";
import { diskProbe, sourceProbe } from "../../relayer/readiness/probes.ts";
import { PROBE_AGAIN_MS, PROBE_EVERY_MS, Readiness, REPORT_EVERY_MS } from "../../relayer/readiness/readiness.ts";
import { silentLogger, type LogFields } from "../../src/base/runtime/logger.ts";
import { manualClock } from "../support/manualClock.ts";
import { temporaryFolder } from "../support/temporaryFolder.ts";

describe("OPS-6: readiness", () => {
  it("is withheld until every probe has passed, names each cause, and is logged when it changes", async () => {
    const clock = manualClock();
    const pass = async (ms: number): Promise<void> => {
      for (let passed = 0; passed < ms; passed += 1_000) {
        clock.advance(1_000);
        await setImmediate();
      }
    };
    const lines: unknown[] = [];
    const write = (message: string, fields?: LogFields): void => void lines.push([message, fields]);
    const broken = new Set(["signer"]);
    const state = (name: string): Promise<void> =>
      broken.has(name) ? Promise.reject(new Error(`${name} is down`)) : Promise.resolve();
    const readiness = new Readiness({
      check: () => state("queue"),
      probes: [{ part: "the signer", run: () => state("signer") }],
      clock,
      logger: { ...silentLogger, info: write, warn: write },
    });
    expect(await readiness.problems()).toEqual(["the signer: not checked yet"]);
    readiness.start({ http: "here" });
    await pass(2 * REPORT_EVERY_MS);
    expect(lines.splice(0)).toEqual([["not ready", { problems: ["the signer: signer is down"] }]]);
    broken.clear();
    await pass(PROBE_AGAIN_MS + 2 * REPORT_EVERY_MS);
    expect(lines.splice(0)).toEqual([["ready", { http: "here" }]]);
    broken.add("queue").add("signer");
    await pass(PROBE_EVERY_MS);
    expect(await readiness.problems()).toEqual(["queue is down", "the signer: signer is down"]);
    expect(lines).toEqual([["not ready", expect.anything()]]);
    readiness.stop();
    expect(clock.timers()).toBe(0);
  });

  it("is logged as soon as the last probe passes", async () => {
    const clock = manualClock();
    const lines: string[] = [];
    let isUp = false;
    const readiness = new Readiness({
      check: () => Promise.resolve(),
      probes: [{ part: "a node", run: () => (isUp ? Promise.resolve() : Promise.reject(new Error("starting"))) }],
      clock,
      logger: { ...silentLogger, info: (message) => void lines.push(message) },
    });
    readiness.start({});
    await setImmediate();
    isUp = true;
    clock.advance(PROBE_AGAIN_MS);
    await setImmediate();
    expect(lines).toEqual(["ready"]);
    readiness.stop();
  });

  it("fails if the nodes respond, but have no block of this network", async () => {
    const ports = { stake: { refresh: () => Promise.resolve() }, nodes: { newest: () => Promise.resolve([]) } };
    await expect(sourceProbe(ports as unknown as Ports).run()).rejects.toThrow(/no node in nodeUrls has a block/);
  });

  it("fails if dataDir cannot be written, and leaves no file behind", async () => {
    const folder = temporaryFolder();
    await diskProbe(folder.path).run();
    expect(readdirSync(folder.path)).toEqual([]);
    writeFileSync(join(folder.path, "file"), "");
    await expect(diskProbe(join(folder.path, "file", "below")).run()).rejects.toThrow(/ENOTDIR/);
    folder.remove();
  });
});
