import { describe, expect, it } from "vitest";

import { Height } from "../../../src/protocol/scalars.ts";
import { createBlockWaiters, type StreamSocket } from "../../../src/sdk/blocks/blockWaiter.ts";
import { manualClock } from "../../support/manualClock.ts";

const POLL_MS = 1_000;

function setUp() {
  const clock = manualClock();
  const opened: string[] = [];
  let announce: () => void = () => undefined;
  const openStream = (url: string): StreamSocket => {
    opened.push(url);
    return {
      addEventListener: (type, listener) => {
        if (type === "message") announce = listener;
      },
      close: () => undefined,
    };
  };
  const endpoints = ["http://127.0.0.1:1", "http://127.0.0.1:2"];
  const openWaiter = createBlockWaiters({ endpoints, openStream, clock, pollMs: POLL_MS });
  const first = openWaiter();
  const waiting = (height: bigint, waiter = first): { done: boolean } => {
    const state = { done: false };
    void waiter.wait(Height(height)).then(() => {
      state.done = true;
    });
    return state;
  };
  return { clock, announce: () => announce(), waiting, opened, openWaiter };
}

const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

describe("createBlockWaiters", () => {
  it("resolves when the awaited block is announced, but not for an earlier one that was fetched in the meantime", async () => {
    const { announce, waiting } = setUp();
    const first = waiting(5n);
    announce();
    await settle();
    expect(first.done).toBe(true);
    // Blocks 5 and 6 arrived in one response before the stream announced block 6.
    announce();
    const seventh = waiting(7n);
    await settle();
    expect(seventh.done).toBe(false);
    announce();
    await settle();
    expect(seventh.done).toBe(true);
  });

  it("polls if the announced block did not exist", async () => {
    const { clock, announce, waiting } = setUp();
    const first = waiting(5n);
    announce();
    await settle();
    expect(first.done).toBe(true);
    const again = waiting(5n);
    announce();
    await settle();
    expect(again.done).toBe(false);
    clock.advance(POLL_MS);
    await settle();
    expect(again.done).toBe(true);
  });

  it("shares one stream between all waiters", async () => {
    const { announce, waiting, opened, openWaiter } = setUp();
    const waits = [waiting(5n), waiting(5n, openWaiter())];
    announce();
    await settle();
    expect(waits).toEqual([{ done: true }, { done: true }]);
    expect(opened).toHaveLength(1);
  });

  it("drops a stream that failed to announce an existing block", async () => {
    const { clock, waiting, opened } = setUp();
    waiting(5n);
    clock.advance(POLL_MS);
    await settle();
    waiting(5n);
    expect(opened).toHaveLength(1);
    clock.advance(POLL_MS);
    await settle();
    waiting(6n);
    expect(opened.map((url) => new URL(url).port)).toEqual(["1", "2"]);
  });
});
