import { expect, it } from "vitest";

import { confirmationRevertOf } from "../../../src/sdk/l1/confirmationErrors.ts";

const STALE = `0xb36a3e41${"11".repeat(32)}${"40".padStart(64, "0")}${"22".repeat(32)}`;

it.each([
  ["revert data", STALE],
  ["a transaction in ethers", { code: "CALL_EXCEPTION", revert: null, data: STALE }],
  ["a contract in viem", { cause: { data: undefined, raw: STALE } }],
  ["a call in viem", { cause: { cause: { cause: { code: 3, data: STALE } } } }],
  ["a wallet", { code: -32603, data: { originalError: { data: STALE } } }],
])("names a stale proof from %s", (_what, thrown) => {
  expect(confirmationRevertOf(thrown)).toEqual({
    name: "ConfirmationUnknownCheckpoint",
    args: { given: `0x${"11".repeat(32)}`, position: 64n, stored: `0x${"22".repeat(32)}` },
    isStale: true,
  });
});

it("names nothing else", () => {
  const cycle: Record<string, unknown> = {};
  cycle["cause"] = cycle;
  const panic = `0x4e487b71${"00".repeat(32)}`;
  for (const thrown of [
    undefined,
    null,
    "0x",
    "text",
    STALE.slice(0, 40),
    { data: panic },
    new Error("other"),
    cycle,
  ]) {
    expect(confirmationRevertOf(thrown)).toBeUndefined();
  }
});
