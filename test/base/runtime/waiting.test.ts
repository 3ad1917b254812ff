import { getEventListeners } from "node:events";

import { describe, expect, it, vi } from "vitest";

import { Notifier } from "../../../src/base/runtime/notifier.ts";
import { Serial } from "../../../src/base/runtime/serial.ts";
import { withTimeout } from "../../../src/base/runtime/timeLimit.ts";
import { manualClock } from "../../support/manualClock.ts";

const never = () => new Promise<never>(() => undefined);

describe("withTimeout", () => {
  const error = () => new Error("too slow");

  it("returns the result, and leaves no timer or listener behind", async () => {
    const clock = manualClock();
    const { signal } = new AbortController();
    expect(await withTimeout({ clock, ms: 10, signal, error }, () => Promise.resolve(7))).toBe(7);
    expect([clock.timers(), getEventListeners(signal, "abort").length]).toEqual([0, 0]);
  });

  it("passes on the work's own failure", async () => {
    const result = withTimeout({ clock: manualClock(), ms: 10, error }, () => Promise.reject(new Error("broken")));
    await expect(result).rejects.toThrow("broken");
  });

  it.each([
    ["ignores its signal", never],
    [
      "fails when its signal aborts",
      (signal: AbortSignal) =>
        new Promise((_, reject) => signal.addEventListener("abort", () => reject(new Error("aborted")))),
    ],
  ])("rejects with its own error if the work %s", async (_, work) => {
    const clock = manualClock();
    const result = withTimeout({ clock, ms: 10, error }, work);
    clock.advance(10);
    await expect(result).rejects.toThrow("too slow");
  });

  it("rejects with the caller's reason, and starts no work once the caller has aborted", async () => {
    const control = new AbortController();
    const options = { clock: manualClock(), ms: undefined, signal: control.signal, error };
    const work = vi.fn(never);
    const result = withTimeout(options, work);
    control.abort(new Error("stopped"));
    await expect(result).rejects.toThrow("stopped");
    await expect(withTimeout(options, work)).rejects.toThrow("stopped");
    expect(work).toHaveBeenCalledOnce();
  });
});

describe("Notifier", () => {
  it("wakes every waiter, and leaves no timer or listener behind", async () => {
    const [notifier, clock, { signal }] = [new Notifier(), manualClock(), new AbortController()];
    const waits = [notifier.wait(), notifier.wait({ signal, timeout: { clock, ms: 10 } })];
    notifier.notify();
    expect(await Promise.all(waits)).toEqual([true, true]);
    expect([clock.timers(), getEventListeners(signal, "abort").length]).toEqual([0, 0]);
  });

  it("gives up at a timeout or an abort", async () => {
    const [notifier, clock, control] = [new Notifier(), manualClock(), new AbortController()];
    const waits = [notifier.wait({ timeout: { clock, ms: 10 } }), notifier.wait({ signal: control.signal })];
    clock.advance(10);
    control.abort();
    expect(await Promise.all([...waits, notifier.wait({ signal: control.signal })])).toEqual([false, false, false]);
  });

  it("does not lose a notification that came while the caller was busy", async () => {
    const notifier = new Notifier();
    const since = notifier.count;
    notifier.notify();
    expect(await notifier.wait({ since })).toBe(true);
  });
});

describe("Serial", () => {
  it("starts a task only when the one before has ended, even if that one failed", async () => {
    const serial = new Serial();
    const first = Promise.withResolvers<undefined>();
    const second = vi.fn(() => 2);
    const results = Promise.allSettled([serial.run(() => first.promise), serial.run(second)]);
    await new Promise(setImmediate);
    expect(second).not.toHaveBeenCalled();
    first.reject(new Error("failed"));
    await serial.idle();
    expect(second).toHaveBeenCalledOnce();
    expect(await results).toMatchObject([{ status: "rejected" }, { value: 2 }]);
  });
});
