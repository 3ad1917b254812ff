import { Registry } from "@prometheus-io/client";
import { describe, expect, it } from "vitest";

import { createServer } from "../../../src/base/http/server.ts";
import { sleep } from "../../../src/base/runtime/clock.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { aborted } from "../../../src/base/runtime/timeLimit.ts";
import { createFlashblocksMetrics } from "../../../src/opstack/flashblocks/metrics.ts";
import { addLiveRoute, ANSWER_MS, LIVE_PATH, waitWhileLive } from "../../../src/opstack/flashblocks/standby.ts";
import { ProcessClock, Scheduler } from "../../simulation/virtualTime.ts";
import { genesisOf } from "../simulation/opNode.ts";

const PARENT = genesisOf(0n).hash;
const WAIT_MS = 2_000;

/** How the other sidecar responds at a given time. Undefined means that it does not. */
type Peer = (nowMs: number) => Response | undefined;

const says = (isLive: boolean): Response => Response.json({ isLive });

/** Returns how long the standby waits, and how that is counted. */
async function waitFor(peer: Peer, confirmedMs = 10 * WAIT_MS): Promise<readonly unknown[]> {
  const scheduler = new Scheduler();
  const clock = new ProcessClock(scheduler, 0, 0);
  const metrics = createFlashblocksMetrics(new Registry());
  const fetch: typeof globalThis.fetch = async (_url, init) => {
    const response = peer(clock.wallMs());
    if (response !== undefined) return response;
    if (init?.signal) await aborted(init.signal);
    throw new Error("aborted");
  };
  const confirmed = new AbortController();
  void sleep(clock, confirmedMs).then(() => confirmed.abort());
  const wait = { peer: { name: "helsinki", url: "http://helsinki" }, parent: PARENT, untilMs: WAIT_MS };
  const waited = waitWhileLive({ metrics, clock, logger: silentLogger, fetch }, wait, confirmed.signal).then(() =>
    clock.wallMs(),
  );
  await scheduler.run(confirmedMs + 1);
  const counted = (await metrics.waits.get()).values.filter(({ value }) => value > 0);
  return [await waited, ...counted.map(({ labels }) => labels.result)];
}

describe("FLASH-4: a standby", () => {
  it("waits for a live stream until its block is confirmed", async () => {
    expect(await waitFor(() => says(true), 1_234)).toEqual([1_234, "settled"]);
  });

  it("takes over when the time is up, even if the stream is still live", async () => {
    expect(await waitFor(() => says(true))).toEqual([WAIT_MS, "expired"]);
  });

  it("takes over at its next question after the stream has ended", async () => {
    expect(await waitFor((nowMs) => says(nowMs < 250))).toEqual([300, "ended"]);
  });

  it("takes over soon if the other machine is silent", async () => {
    expect(await waitFor(() => undefined)).toEqual([ANSWER_MS]);
  });

  it.each<[string, Peer]>([
    ["has no stream, or is an older release", () => Response.json({}, { status: 404 })],
    ["is behind a proxy that fails", () => new Response("<html>")],
    [
      "refuses the connection",
      () => {
        throw new Error("ECONNREFUSED");
      },
    ],
  ])("does not wait if the other sidecar %s", async (_, peer) => {
    expect(await waitFor(peer)).toEqual([0]);
  });

  it("gets an answer for its own parent, and an error for anything but a hash", async () => {
    const server = createServer({ exposure: "public" });
    addLiveRoute(server, (parent) => parent === PARENT);
    const ask = async (query: string): Promise<unknown> => (await server.inject(`${LIVE_PATH}${query}`)).json();
    expect(await ask(`?parent=${PARENT}`)).toEqual({ isLive: true });
    expect(await ask(`?parent=${genesisOf(1n).hash}`)).toEqual({ isLive: false });
    expect(await ask("?parent=0x12")).toEqual({ reason: "expected ?parent= and a block's hash" });
  });
});
