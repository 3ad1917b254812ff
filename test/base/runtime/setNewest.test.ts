import { expect, it } from "vitest";

import { setNewest } from "../../../src/base/runtime/keepNewest.ts";

it("the cache fills up to its maximum, then evicts the oldest value", () => {
  const recent = new Map<string, number>();
  for (const [value, key] of ["a", "b"].entries()) setNewest(recent, key, value, 2);
  expect([...recent.keys()]).toEqual(["a", "b"]);
  setNewest(recent, "c", 2, 2);
  expect(Object.fromEntries(recent)).toEqual({ b: 1, c: 2 });
});
