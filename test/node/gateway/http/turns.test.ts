import { setImmediate } from "node:timers/promises";

import { expect, it } from "vitest";

import { Lessees, PREFERRED_MS } from "../../../../src/node/gateway/http/limits/lessees.ts";
import {
  DELAY_MS_MAX,
  PREFERRED_QUEUED,
  QUANTUM_MS,
  QUEUED_MAX,
  Turns,
} from "../../../../src/node/gateway/http/limits/turns.ts";

it("API-15: an address pays for the time that its handlers use, even after they have returned a promise", async () => {
  let nowMs = 0;
  const turns = new Turns({ monotonicMs: () => nowMs }, () => false);
  const order: string[] = [];
  const handle = async (address: string, ms: number): Promise<void> => {
    order.push(address);
    for (let step = 0; step < ms; step++) nowMs += await Promise.resolve(1);
  };
  for (let i = 0; i < 3; i++) turns.take("flood", 0, () => void handle("flood", 50));
  for (let i = 0; i < 3; i++) turns.take("user", 0, () => void handle("user", 1));
  while (order.length < 6) await setImmediate();
  expect(order).toEqual(["flood", "user", "user", "user", "flood", "flood"]);
});

/** Every request that `queue` adds takes a whole quantum. */
function setUp() {
  const time = { nowMs: 0 };
  const clock = { monotonicMs: () => time.nowMs };
  const lessees = new Lessees(clock);
  const turns = new Turns(clock, lessees.isPreferred);
  const order: string[] = [];
  const queue = (address: string, count: number, bodyBytes = 0): void => {
    for (let i = 0; i < count; i++) {
      turns.take(address, bodyBytes, () => {
        order.push(address);
        time.nowMs += QUANTUM_MS;
      });
    }
  };
  return { time, order, queue, lessees };
}

it("API-15: a backlog leaves the event loop free, and a new address does not wait for it", async () => {
  const { order, queue } = setUp();
  for (let address = 0; address < 64; address++) queue(String(address), 10);
  while (order.length < 200) await setImmediate();
  const before = order.length;
  queue("user", 1);
  await setImmediate();
  expect(order[before]).toBe("user");
  expect(order.length - before).toBeLessThanOrEqual(2);
});

it("API-15: a stream of new addresses cannot starve an address with a backlog", async () => {
  const { order, queue } = setUp();
  queue("user", 5);
  for (let round = 0; round < 10; round++) {
    for (let i = 0; i < 20; i++) queue(`${String(round)} ${String(i)}`, 1);
    await setImmediate();
  }
  expect(order.filter((address) => address === "user")).toHaveLength(5);
});

it("API-15: an address whose requests are late may not upload more, but others may", () => {
  const { time, queue } = setUp();
  queue("heavy", 1, 100);
  time.nowMs += DELAY_MS_MAX + 1;
  expect(() => {
    queue("heavy", 1, 100);
  }).toThrow(expect.objectContaining({ code: "overloaded" }));
  expect(() => {
    queue("heavy", 1);
    queue("light", 1, 100);
  }).not.toThrow();
});

it("API-15: one address can fill half of the queue, and a new address is always admitted", () => {
  const turns = new Turns({ monotonicMs: () => 0 }, () => false);
  const fill = (address: string): number => {
    for (let taken = 0; ; taken++) {
      try {
        turns.take(address, 0, () => undefined);
      } catch (error) {
        expect(error).toMatchObject({ code: "rate-limited" });
        return taken;
      }
    }
  };
  const taken = Array.from({ length: 20 }, (_, address) => fill(String(address)));
  expect([taken[0], taken[1], taken.at(-1)]).toEqual([QUEUED_MAX / 2, QUEUED_MAX / 4, 1]);
});

it("API-16: an address that uses a lease gets every third turn, however many other addresses wait", async () => {
  const { order, queue, lessees } = setUp();
  lessees.used("rollup", 1n);
  for (let address = 0; address < QUEUED_MAX; address++) queue(String(address), 1);
  queue("rollup", PREFERRED_QUEUED);
  expect(() => {
    queue("rollup", 1);
  }).toThrow(expect.objectContaining({ code: "rate-limited" }));
  while (order.length < 4 * PREFERRED_QUEUED) await setImmediate();
  expect(order.slice(0, 4 * PREFERRED_QUEUED).filter((address) => address === "rollup")).toHaveLength(PREFERRED_QUEUED);
});

it("API-16: a lease covers one address, and moves to another only after the first has been idle", async () => {
  const { time, order, queue, lessees } = setUp();
  const firstOf = async (...addresses: readonly string[]): Promise<string | undefined> => {
    for (const address of addresses) queue(address, 1);
    while (order.length < addresses.length) await setImmediate();
    return order.splice(0)[0];
  };
  lessees.used("rollup", 1n);
  lessees.used("standby", 1n);
  expect(await firstOf("stranger", "standby", "rollup")).toBe("rollup");
  time.nowMs += PREFERRED_MS;
  lessees.used("standby", 1n);
  expect(await firstOf("stranger", "rollup", "standby")).toBe("standby");
});
