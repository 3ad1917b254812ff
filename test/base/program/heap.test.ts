import { spawnSync } from "node:child_process";

import { afterEach, expect, it, vi } from "vitest";

import { collectRegularly } from "../../../src/base/program/heap.ts";

afterEach(() => void vi.useRealTimers());

const MIB = 1024 * 1024;

/** Runs a heap that gains `growthAt(second)` bytes of garbage each second, and returns the seconds at which it was collected and trimmed. */
async function run(seconds: number, growthAt: (second: number) => number) {
  vi.useFakeTimers();
  const live = 100 * MIB;
  const seen = { collected: [] as number[], trimmed: [] as number[] };
  let [bytes, second] = [live, 0];
  collectRegularly({
    usedBytes: () => bytes,
    collect: () => {
      seen.collected.push(second);
      bytes = live;
      return Promise.resolve();
    },
    keepFreePages: () => undefined,
    trim: () => void seen.trimmed.push(second),
  });
  for (second = 1; second <= seconds; second++) {
    bytes += growthAt(second);
    await vi.advanceTimersByTimeAsync(1_000);
  }
  return seen;
}

it("leaves a heap alone that does not grow", async () => {
  expect(await run(600, () => 0)).toEqual({ collected: [], trimmed: [] });
});

it.each([
  [1, [32, 64]],
  [4, [16, 32, 48, 64]],
])("collects twice as often under four times the load: %i MiB a second", async (rate, expected) => {
  expect((await run(64, () => rate * MIB)).collected).toEqual(expected);
});

it("measures growth from the lowest point, because V8 also collects by itself", async () => {
  const growth: Record<number, number> = { 1: -64 * MIB, 2: 64 * MIB };
  expect((await run(20, (second) => growth[second] ?? 0)).collected).toEqual([16]);
});

it("trims just after a collection, and at most every 30 s", async () => {
  expect((await run(70, () => 4 * MIB)).trimmed).toEqual([33, 65]);
});

function withOwnHeap(program: string, flags: string[] = []) {
  const start = `
    const base = "${new URL("../../../src/base/", import.meta.url).href}";
    const heap = (await import(base + "program/heap.ts")).ownHeap();
    const alive = setInterval(() => undefined, 100);`;
  const args = [...flags, "--input-type=module", "-e", `${start}${program} clearInterval(alive);`];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
  expect(stderr).toBe("");
  return stdout;
}

it("collects incrementally and without a warning, and leaves later warnings on", () => {
  const program = `
    const { emitWarning } = process;
    await heap.collect();
    console.log("restored", process.emitWarning === emitWarning);`;
  const output = withOwnHeap(program, ["--trace-gc"]);
  expect(output).toContain("Incremental Mark-Compact");
  expect(output).toContain("restored true");
});

const hasGlibc = "glibcVersionRuntime" in (process.report.getReport() as { header: object }).header;

it.runIf(hasGlibc && process.arch === "x64")("returns freed memory that lies between live buffers", () => {
  const program = `
    heap.keepFreePages();
    let buffers = Array.from({ length: 2_000 }, () => new Uint8Array(50_000).fill(1));
    const full = process.memoryUsage.rss();
    buffers = buffers.filter((_, at) => at % 20 === 19);
    // The second collection waits until the first one's buffers are freed.
    await heap.collect();
    await heap.collect();
    heap.trim();
    console.log(JSON.stringify({ kept: buffers.length, freed: full - process.memoryUsage.rss() }));`;
  const { kept, freed } = JSON.parse(withOwnHeap(program)) as { kept: number; freed: number };
  expect(kept).toBe(100);
  expect(freed).toBeGreaterThan(50_000_000);
});
