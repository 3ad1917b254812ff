import { setImmediate } from "node:timers/promises";

import { afterEach, expect, it, vi } from "vitest";

import { QUEUED_MAX, Turns } from "../../../src/gateway/http/turns.ts";

afterEach(() => {
  vi.restoreAllMocks();
});

it("API-15: an address pays for the time that its handlers use, even after they have returned a promise", async () => {
  let nowMs = 0;
  vi.spyOn(performance, "now").mockImplementation(() => nowMs);
  const turns = new Turns();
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

it("API-15: a stream of new addresses cannot keep a returning one waiting", async () => {
  vi.spyOn(performance, "now").mockReturnValue(0);
  const turns = new Turns();
  let served = 0;
  for (let round = 1; round <= 5; round++) {
    for (let i = 0; i < 20; i++) turns.take(`${String(round)} ${String(i)}`, 0, () => undefined);
    turns.take("user", 0, () => (served += 1));
    await setImmediate();
  }
  expect(served).toBe(5);
});

it("API-15: one address can fill half of the queue, and a new address is always admitted", () => {
  const turns = new Turns();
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
