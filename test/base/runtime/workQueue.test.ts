import { describe, expect, it } from "vitest";

import {
  currentThread,
  PAYERS_MAX,
  WORK_PER_PAYER_MAX,
  WorkQueue,
  type Thread,
} from "../../../src/base/runtime/workQueue.ts";

/** A manually stepped thread on which work takes one millisecond per byte. */
function manualThread(): Thread & { goOn: () => boolean } {
  let next: (() => void) | undefined;
  return {
    run: (bytes, work) => {
      work();
      return bytes;
    },
    whenFree: (then) => {
      next = then;
    },
    goOn: () => {
      const then = next;
      next = undefined;
      then?.();
      return then !== undefined;
    },
  };
}

function setUp(bytesPerPayerMax = 1_000) {
  const thread = manualThread();
  const done: string[] = [];
  const faults: unknown[] = [];
  const queue = new WorkQueue<string>({
    thread,
    bytesPerPayerMax,
    onFault: (payer, error) => faults.push([payer, error]),
  });
  const offer = (payer: string, bytes = 1, urgency: "vote" | "block" | "bulk" = "vote", name = payer): boolean =>
    queue.offer(payer, urgency, bytes, () => done.push(name));
  const finish = (): string[] => {
    while (thread.goOn());
    return done;
  };
  return { thread, queue, done, faults, offer, finish };
}

describe("WorkQueue", () => {
  it("runs the payer that has used the least time first", () => {
    const { offer, finish } = setUp();
    for (let piece = 0; piece < 4; piece++) offer("dear", 10);
    for (let piece = 0; piece < 4; piece++) offer("cheap", 1);
    expect(finish()).toEqual(["dear", "cheap", "cheap", "cheap", "cheap", "dear", "dear", "dear"]);
  });

  it("an idle payer neither saves up time nor loses its debt", () => {
    const { offer, finish, done } = setUp();
    offer("idle", 1);
    offer("debtor", 100);
    finish();
    for (let piece = 0; piece < 3; piece++) offer("busy", 50);
    finish();
    done.length = 0;
    // Everyone but the debtor starts level with the last payer.
    for (const payer of ["debtor", "idle", "new", "busy", "idle", "new"]) offer(payer, 10);
    expect(finish().at(-1)).toBe("busy");
    expect(done.slice(0, 2)).not.toContain("busy");
  });

  it("runs a payer's more urgent work first", () => {
    const { offer, finish } = setUp();
    for (const urgency of ["bulk", "block", "vote"] as const) offer("a", 1, urgency, urgency);
    expect(finish()).toEqual(["vote", "block", "bulk"]);
  });

  it("rejects work beyond a payer's byte limit, but drops bulk work to make room for urgent work", () => {
    const { offer, finish } = setUp(10);
    expect(offer("a", 6, "bulk", "dropped")).toBe(true);
    expect(offer("a", 6, "bulk")).toBe(false);
    expect(offer("b", 6)).toBe(true);
    expect(offer("a", 6, "vote", "urgent")).toBe(true);
    expect(offer("a", 6, "vote")).toBe(false);
    expect(finish().sort()).toEqual(["b", "urgent"]);
  });

  it("accepts a single item of any size, and limits the number of small ones", () => {
    const { offer } = setUp(10);
    expect(offer("long", 11)).toBe(true);
    for (let piece = 0; piece < WORK_PER_PAYER_MAX; piece++) expect(offer("a", 0)).toBe(true);
    expect(offer("a", 0)).toBe(false);
  });

  it("evicts the idle payer that has used the least time", () => {
    const { queue, offer, finish, done } = setUp();
    queue.charge("debtor", 5);
    for (let payer = 0; payer < PAYERS_MAX + 10; payer++) queue.charge(`passer-by ${String(payer)}`, 1);
    offer("debtor", 1);
    offer("new", 1);
    expect(finish()).toEqual(["new", "debtor"]);
    expect(done).toHaveLength(2);
  });

  it("charges a payer for time spent outside the queue", () => {
    const { queue, offer, finish } = setUp();
    queue.charge("a", 5);
    offer("a");
    offer("b");
    expect(finish()).toEqual(["b", "a"]);
  });

  it("continues after a work item throws", () => {
    const { queue, offer, finish, faults } = setUp();
    const error = new Error("broken");
    queue.offer("a", "vote", 1, () => {
      throw error;
    });
    offer("b");
    expect(finish()).toEqual(["b"]);
    expect(faults).toEqual([["a", error]]);
  });

  it("does nothing once closed", () => {
    const { queue, offer, finish } = setUp();
    offer("a");
    queue.close();
    expect(offer("b")).toBe(false);
    expect(finish()).toEqual([]);
    expect(queue.bytes).toBe(0);
  });

  it("yields to the event loop on the real thread", async () => {
    const order: string[] = [];
    const queue = new WorkQueue<string>({ thread: currentThread, bytesPerPayerMax: 100, onFault: () => undefined });
    const work = (): void => {
      order.push("work");
      for (const untilMs = performance.now() + 2; performance.now() < untilMs;);
    };
    for (let piece = 0; piece < 3; piece++) queue.offer("a", "vote", 1, work);
    await new Promise<void>((resolve) => {
      setImmediate(() => {
        order.push("other");
        setImmediate(() => setImmediate(resolve));
      });
    });
    expect(order.indexOf("other")).toBeLessThan(order.lastIndexOf("work"));
  });
});
