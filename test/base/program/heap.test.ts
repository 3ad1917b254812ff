import { afterEach, expect, it, vi } from "vitest";

import { COLLECT_MS, collectRegularly, GROWTH_BYTES_MIN } from "../../../src/base/program/heap.ts";

afterEach(() => void vi.useRealTimers());

it("collects only after enough growth, and measures the next growth from what was left", () => {
  vi.useFakeTimers();
  let [bytes, collections] = [0, 0];
  const collect = (): void => {
    collections += 1;
    bytes -= 10;
  };
  collectRegularly({ usedBytes: () => bytes, collect });
  const counts = [GROWTH_BYTES_MIN - 1, 1, GROWTH_BYTES_MIN - 1, 0, 1].map((growth) => {
    bytes += growth;
    vi.advanceTimersByTime(COLLECT_MS);
    return collections;
  });
  expect(counts).toEqual([0, 1, 1, 1, 2]);
});
