import { describe, expect, it } from "vitest";

import { PerSecond } from "../../../src/base/runtime/perSecond.ts";
import { TokenBucket } from "../../../src/base/runtime/tokenBucket.ts";
import { manualClock } from "../../support/manualClock.ts";

describe("TokenBucket", () => {
  it("starts full, refills at its rate, and never holds more than its burst", () => {
    const bucket = new TokenBucket(100, 2_000);
    expect(bucket.level(0)).toBe(200);
    bucket.take(250, 0);
    expect([0, 1_000, 60_000].map((nowMs) => bucket.level(nowMs))).toEqual([-50, 50, 200]);
  });

  it("limits its debt if asked to", () => {
    const bucket = new TokenBucket(100, 1_000);
    bucket.take(1_000_000, 0, -10);
    expect(bucket.level(0)).toBe(-10);
  });
});

describe("PerSecond", () => {
  it("adds up within a second, and starts again in the next", () => {
    const clock = manualClock();
    const total = new PerSecond(clock);
    total.add(5);
    clock.advance(999);
    expect(total.add()).toBe(6);
    clock.advance(1);
    expect(total.add(2)).toBe(2);
  });
});
