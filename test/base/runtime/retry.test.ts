import { describe, expect, it, vi } from "vitest";

import { backoffMs, retry, retryUntilAborted } from "../../../src/base/runtime/retry.ts";

const backoff = { firstMs: 10, maxMs: 50 };

/** Fires each timer at once, and records its delay. */
function hastyClock() {
  const delays: number[] = [];
  const setTimer = (ms: number, callback: () => void) => {
    delays.push(ms);
    const immediate = setImmediate(callback);
    return () => clearImmediate(immediate);
  };
  return { delays, setTimer };
}

describe("backoffMs", () => {
  it("doubles up to its maximum, however many failures there are", () => {
    expect([0, 1, 2, 3, 4, 5_000].map((failures) => backoffMs(backoff, failures))).toEqual([10, 10, 20, 40, 50, 50]);
    expect(backoffMs({ firstMs: 0, maxMs: 50 }, 5_000)).toBe(0);
  });
});

describe("retry", () => {
  const down = new Error("down");
  const isTransient = (error: unknown) => error === down;

  it("pauses longer after each failure, and returns the first success", async () => {
    const clock = hastyClock();
    const onFailure = vi.fn();
    const work = vi.fn().mockRejectedValueOnce(down).mockRejectedValueOnce(down).mockResolvedValue(7);
    expect(await retry({ clock, backoff, isTransient, onFailure }, work)).toBe(7);
    expect(clock.delays).toEqual([10, 20]);
    expect(onFailure).toHaveBeenLastCalledWith(down, 20);
  });

  it("does not repeat an error that is not transient", async () => {
    const work = vi.fn().mockRejectedValue(new TypeError("a bug"));
    await expect(retry({ clock: hastyClock(), backoff, isTransient }, work)).rejects.toThrow("a bug");
    expect(work).toHaveBeenCalledOnce();
  });

  it("throws the last error when no attempts are left, without a last pause", async () => {
    const clock = hastyClock();
    const work = vi.fn().mockRejectedValue(down);
    await expect(retry({ clock, backoff, isTransient, attemptsMax: 3 }, work)).rejects.toBe(down);
    expect(work).toHaveBeenCalledTimes(3);
    expect(clock.delays).toHaveLength(2);
  });

  it("ends in the middle of a pause when its signal aborts", async () => {
    const control = new AbortController();
    const setTimer = () => {
      queueMicrotask(() => control.abort(new Error("stopped")));
      return () => undefined;
    };
    const options = { clock: { setTimer }, backoff, isTransient, signal: control.signal };
    const work = vi.fn().mockRejectedValue(down);
    await expect(retry(options, work)).rejects.toThrow("stopped");
    expect(await retryUntilAborted(options, work)).toBeUndefined();
    expect(work).toHaveBeenCalledOnce();
  });
});
