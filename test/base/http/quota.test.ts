import { expect, it } from "vitest";

import { Quota } from "../../../src/base/http/quota.ts";

const MAX = 16;

function setUp() {
  const quota = new Quota(MAX, MAX / 2, (address) => address.startsWith("rollup"));
  const evicted: string[] = [];
  /** Takes single units until it is refused, and returns how many it got. */
  const take = (address: string, most = Infinity): number => {
    let taken = 0;
    while (taken < most && quota.take(address, 1, () => evicted.push(address)) !== undefined) taken += 1;
    return taken;
  };
  return { quota, evicted, take };
}

it("API-17: heavier addresses give way until the shares are nearly equal", () => {
  const { quota, evicted, take } = setUp();
  expect([take("a"), take("b"), evicted.length]).toEqual([MAX / 2, MAX / 2, 0]);
  expect(take("c")).toBe(5);
  expect(["a", "b", "c"].map((address) => quota.heldBy(address))).toEqual([5, 6, 5]);
  expect(evicted).toHaveLength(5);
});

it("API-17: among equals, only a preferred address gets in, and it keeps up to half", () => {
  const { quota, evicted, take } = setUp();
  for (let address = 0; address < MAX; address++) take(String(address), 1);
  expect([quota.exhausted("late", 1), take("late")]).toEqual([MAX, 0]);
  expect([quota.exhausted("rollup", 1), take("rollup")]).toEqual([undefined, MAX / 2]);
  expect(take("late")).toBe(0);
  expect(evicted).not.toContain("rollup");
});

it("API-17: preferred addresses cannot lock out each other, or strangers", () => {
  const { take } = setUp();
  for (let address = 0; address < 8; address++) take(`rollup ${String(address)}`);
  expect([take("stranger", 1), take("rollup 9", 1)]).toEqual([1, 1]);
});

it("API-17: an evicted amount is released only once", () => {
  const { quota, take } = setUp();
  const release = quota.take("hog", MAX, () => undefined);
  expect(take("user", 1)).toBe(1);
  release?.();
  expect([quota.heldBy("hog"), take("a"), take("b", MAX / 2 - 1), quota.isFull]).toEqual([
    0,
    MAX / 2,
    MAX / 2 - 1,
    true,
  ]);
});
