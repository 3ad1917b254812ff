import { describe, expect, it } from "vitest";

import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { needsOperator } from "../../../src/base/runtime/exitCode.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import type { GatewayHost, GatewaySettings, NodeLink } from "../../../src/node/gateway/link.ts";
import type { Ending } from "../../../src/node/supervisor/gatewayChild.ts";
import {
  FAILURES_MAX,
  GatewayProcess,
  GIVE_UP_MS,
  HUNG_MS,
  REBUILDS_MAX,
  STABLE_MS,
} from "../../../src/node/supervisor/gatewayProcess.ts";
import { Height } from "../../../src/protocol/scalars.ts";
import { manualClock } from "../../support/manualClock.ts";

const URL = "http://127.0.0.1:8080";

/** The test plays the gateway's process. */
function supervised() {
  const clock = manualClock();
  const runs: { readonly host: GatewayHost; readonly end: (ending: Ending) => void }[] = [];
  const node = {
    poll: () => Promise.resolve({ status: { height: 100n } }),
    restorePayload: () => new Promise(() => undefined),
  };
  const gateway = new GatewayProcess({ port: 0 } as GatewaySettings, {
    clock,
    logger: silentLogger,
    node: node as unknown as NodeLink,
    spawn: (host) => {
      const { promise: ended, resolve: end } = Promise.withResolvers<Ending>();
      runs.push({ host, end });
      const stop = (): Promise<void> => {
        end({ reason: "it was killed by SIGKILL" });
        return Promise.resolve();
      };
      return { ended, stop };
    },
  });
  const started = gateway.start();
  const run = () => expectPresent(runs.at(-1), "a process");
  /** Ends the process, and returns how long it took until the next one started. */
  const die = async (): Promise<number> => {
    const [count, fromMs] = [runs.length, clock.monotonicMs()];
    run().end({ reason: "it exited with code 1" });
    await Promise.resolve();
    while (runs.length === count) clock.advance(1_000);
    return clock.monotonicMs() - fromMs;
  };
  const serve = async (ms: number): Promise<void> => {
    await run().host.listening(URL);
    for (let passedMs = 0; passedMs < ms; passedMs += 1_000) {
      await run().host.poll(Height(0n), 0);
      clock.advance(1_000);
    }
  };
  return { clock, gateway, started, run, die, serve };
}

describe("GATE-1: a node knows why its gateway does not work", () => {
  it("a gateway is fine once it serves, also after a restart, which keeps its port", async () => {
    const { gateway, started, run, die, serve } = supervised();
    expect(gateway.finding()).toEqual({ code: "starting" });
    await serve(0);
    expect([await started, gateway.finding()]).toEqual([URL, undefined]);
    await die();
    expect(gateway.finding()?.detail).toContain("it exited with code 1");
    expect((await run().host.settings()).port).toBe(8080);
    await serve(0);
    expect(gateway.finding()).toBeUndefined();
  });

  it("one that keeps dying needs the operator, even in the moments when it serves", async () => {
    const { gateway, run, die, serve } = supervised();
    for (let failures = 0; failures < FAILURES_MAX; failures++) {
      expect(gateway.finding()?.isLasting).toBeUndefined();
      await run().host.failed("the index index.sqlite cannot be used: database or disk is full", false);
      await die();
      await serve(2_000);
    }
    expect(gateway.finding()).toMatchObject({ code: "gateway", isLasting: true });
    expect(gateway.finding()?.detail).toContain("index.sqlite cannot be used: database or disk is full");
    expect((await run().host.settings()).mayReplaceIndex).toBe(true);
    await serve(STABLE_MS);
    expect(gateway.finding()).toBeUndefined();
  });

  it("one that is filling its index causes only a warning", async () => {
    const { gateway, run, serve } = supervised();
    await serve(1_000);
    expect([gateway.finding(), gateway.warnings()]).toEqual([
      undefined,
      [expect.stringContaining("101 blocks behind")],
    ]);
    await run().host.poll(Height(100n), 0);
    expect(gateway.warnings()).toEqual([]);
  });

  it("restarts slow down to one in half a minute", async () => {
    const { die } = supervised();
    const pauses: number[] = [];
    for (let i = 0; i < 11; i++) pauses.push((await die()) / 1_000);
    expect(pauses).toEqual([1, 1, 1, 1, 1, 2, 4, 8, 16, 30, 30]);
  });

  it.each([true, false])("one that hangs is reported and then replaced (has served: %s)", async (hasServed) => {
    const { clock, gateway, run, serve } = supervised();
    if (hasServed) await serve(0);
    const first = run();
    clock.advance(HUNG_MS);
    expect(gateway.finding()).toEqual({ code: "gateway", detail: "It has hung for 15 seconds." });
    clock.advance(GIVE_UP_MS - HUNG_MS);
    await Promise.resolve();
    clock.advance(1_000);
    expect(run()).not.toBe(first);
    expect(gateway.finding()?.detail).toContain("it hung for 60 seconds");
  });

  it("one that waits for its node does not hang", async () => {
    const { clock, gateway, run, serve } = supervised();
    await serve(0);
    void run().host.restorePayload(Height(1n));
    clock.advance(2 * GIVE_UP_MS);
    expect(gateway.finding()).toBeUndefined();
  });

  it(`the index is replaced at most ${String(REBUILDS_MAX)} times`, async () => {
    const { run, die } = supervised();
    for (let rebuilds = 0; rebuilds < REBUILDS_MAX; rebuilds++) {
      expect((await run().host.settings()).mayReplaceIndex).toBe(true);
      await run().host.failed("the index is damaged", true);
      await die();
    }
    expect((await run().host.settings()).mayReplaceIndex).toBe(false);
  });

  it("a port that stays taken at the start is a configuration error, and closing leaves no timer", async () => {
    const { clock, gateway, started, run } = supervised();
    await run().host.notListening("the port is in use");
    expect(needsOperator(await started.catch((error: unknown) => error))).toBe(true);
    await gateway.close();
    expect(clock.timers()).toBe(0);
  });
});
