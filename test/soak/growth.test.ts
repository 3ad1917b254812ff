import { expect, it } from "vitest";

import { growthOf } from "./growth.ts";

const run = (bytesAt: (second: number) => number): number[] => Array.from({ length: 200 }, (_, at) => bytesAt(at));

it("finds a leak", () => {
  const leaking = run((second) => 1_000 + 5 * second);
  expect(growthOf("validator", leaking)).toMatchObject({ halfwayBytes: 1_445, endBytes: 1_945, percent: 34.6 });
});

it("ignores the warm-up, and garbage that is collected again", () => {
  const level = run((second) => Math.min(1_000, 20 * second) + 100 * (second % 5));
  expect(growthOf("validator", level).percent).toBe(0);
});
