import { execFileSync } from "node:child_process";

import { afterEach, expect, it, vi } from "vitest";

import { collectRegularly } from "../../../src/base/program/heap.ts";

afterEach(() => void vi.useRealTimers());

const MIB = 1024 * 1024;

/** Runs a heap that gains `growthAt(second)` bytes of garbage each second, and returns the seconds at which it was collected and trimmed. */
function run(seconds: number, growthAt: (second: number) => number) {
  vi.useFakeTimers();
  const live = 100 * MIB;
  const seen = { collected: [] as number[], trimmed: [] as number[] };
  let [bytes, second] = [live, 0];
  collectRegularly({
    usedBytes: () => bytes,
    collect: () => {
      seen.collected.push(second);
      bytes = live;
    },
    trim: () => void seen.trimmed.push(second),
  });
  for (second = 1; second <= seconds; second++) {
    bytes += growthAt(second);
    vi.advanceTimersByTime(1_000);
  }
  return seen;
}

it("leaves a heap alone that does not grow", () => {
  expect(run(600, () => 0)).toEqual({ collected: [], trimmed: [] });
});

it.each([
  [1, [32, 64]],
  [4, [16, 32, 48, 64]],
])("collects twice as often under four times the load: %i MiB a second", (rate, expected) => {
  expect(run(64, () => rate * MIB).collected).toEqual(expected);
});

it("measures growth from the lowest point, because V8 also collects by itself", () => {
  const growth: Record<number, number> = { 1: -64 * MIB, 2: 64 * MIB };
  expect(run(20, (second) => growth[second] ?? 0).collected).toEqual([16]);
});

it("trims just after a collection, and at most every 30 s", () => {
  expect(run(70, () => 4 * MIB).trimmed).toEqual([33, 65]);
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
