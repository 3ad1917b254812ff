import { execFileSync } from "node:child_process";

import { afterEach, expect, it, vi } from "vitest";

import { COLLECT_MS, collectRegularly, GROWTH_BYTES_MIN, TRIM_DELAY_MS } from "../../../src/base/program/heap.ts";

afterEach(() => void vi.useRealTimers());

it("collects only after enough growth, and measures the next growth from what was left", () => {
  vi.useFakeTimers();
  let [bytes, collections] = [0, 0];
  const collect = (): void => {
    collections += 1;
    bytes -= 10;
  };
  collectRegularly({ usedBytes: () => bytes, collect, trim: () => undefined });
  const counts = [GROWTH_BYTES_MIN - 1, 1, GROWTH_BYTES_MIN - 1, 0, 1].map((growth) => {
    bytes += growth;
    vi.advanceTimersByTime(COLLECT_MS);
    return collections;
  });
  expect(counts).toEqual([0, 1, 1, 1, 2]);
});

it("trims after every look, because V8 may have collected by itself", () => {
  vi.useFakeTimers();
  const trim = vi.fn();
  collectRegularly({ usedBytes: () => 0, collect: () => undefined, trim });
  const counts = [TRIM_DELAY_MS - 1, 1, COLLECT_MS - 1, 1].map((ms) => {
    vi.advanceTimersByTime(ms);
    return trim.mock.calls.length;
  });
  expect(counts).toEqual([0, 1, 1, 2]);
});

const hasGlibc = "glibcVersionRuntime" in (process.report.getReport() as { header: object }).header;

it.runIf(hasGlibc && process.arch === "x64")("returns freed memory that lies between live buffers", () => {
  const program = `
    const { ownHeap } = await import("${new URL("../../../src/base/program/heap.ts", import.meta.url).href}");
    const heap = ownHeap();
    let buffers = Array.from({ length: 2_000 }, () => new Uint8Array(50_000).fill(1));
    const full = process.memoryUsage.rss();
    buffers = buffers.filter((_, at) => at % 20 === 19);
    // The second collection waits until the first one's buffers are freed.
    heap.collect();
    heap.collect();
    heap.trim();
    console.log(JSON.stringify({ kept: buffers.length, freed: full - process.memoryUsage.rss() }));`;
  const output = execFileSync(process.execPath, ["--input-type=module", "-e", program], { encoding: "utf8" });
  const { kept, freed } = JSON.parse(output) as { kept: number; freed: number };
  expect(kept).toBe(100);
  expect(freed).toBeGreaterThan(50_000_000);
});
