import { describe, expect, it, vi } from "vitest";

import type { Watched } from "../../localnet/processes.ts";
import { READY_TIMEOUT_MS, untilReady } from "../../localnet/ready.ts";
import { manualClock } from "../support/manualClock.ts";

const spec = { name: "example", command: "example", args: [], env: {}, cwd: ".", logFile: "example.log" };
const running: Watched = { spec, exit: () => undefined };

describe("untilReady", () => {
  it("asks again after a probe has failed", async () => {
    const clock = manualClock();
    const probe = vi.fn<() => Promise<boolean>>().mockRejectedValueOnce(new Error("refused")).mockResolvedValue(true);
    const waiting = untilReady(running, probe, clock);
    await expect.poll(() => clock.timers()).toBe(1);
    clock.advance(READY_TIMEOUT_MS - 1);
    await waiting;
    expect(probe).toHaveBeenCalledTimes(2);
  });

  it("gives up at the time limit, and names the log", async () => {
    const clock = manualClock();
    const waiting = untilReady(running, () => Promise.resolve(false), clock);
    await expect.poll(() => clock.timers()).toBe(1);
    clock.advance(READY_TIMEOUT_MS);
    await expect(waiting).rejects.toThrow("example was not ready within 180 s; see example.log");
  });

  it("says how a process ended", async () => {
    const ended: Watched = { spec, exit: () => ({ code: 2, signal: null }) };
    await expect(untilReady(ended, () => Promise.resolve(true))).rejects.toThrow("example exited with code 2");
  });
});
