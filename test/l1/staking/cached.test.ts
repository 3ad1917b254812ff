import { expect, it, vi } from "vitest";

import { cached } from "../../../src/l1/staking/cached.ts";

it("shares an answer between callers, but asks again after a failure", async () => {
  const ask = vi.fn<() => Promise<number>>().mockRejectedValueOnce(new Error("down")).mockResolvedValue(7);
  const read = cached(Infinity, ask);
  await expect(read()).rejects.toThrow("down");
  expect(await Promise.all([read(), read()])).toEqual([7, 7]);
  expect(ask).toHaveBeenCalledTimes(2);
});
