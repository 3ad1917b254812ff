import { expect, it } from "vitest";

import { countSwaps, faultsOf } from "../support/swapLedger.ts";
import { runCampaign } from "./campaign.ts";

/** Run a thousand seeds after changing the market maker. */
const SEEDS = Number(process.env["CREMA_SWAP_SEEDS"] ?? 20);

it(
  "SWAP-3, SWAP-4: however often the market maker is killed, no swap ends halfway or stays open, and it loses no money",
  async () => {
    const total = { paid: 0, refunded: 0, crashes: 0 };
    for (let seed = 1; seed <= SEEDS; seed++) {
      const { faults, ...counts } = await runCampaign(BigInt(seed));
      expect(faults, `seed ${String(seed)}`).toEqual([]);
      for (const name of ["paid", "refunded", "crashes"] as const) total[name] += counts[name];
    }
    // Make sure that the campaign exercised payments, refunds and crashes.
    expect(Math.min(total.paid, total.refunded, total.crashes)).toBeGreaterThan(SEEDS);
  },
  SEEDS * 5_000,
);

it("the swap benchmark and the chaos run report every swap that is not cleanly settled", () => {
  const judge = (swaps: Parameters<typeof countSwaps>[0], fundedEscrows = 0): string[] =>
    faultsOf({ ...countSwaps([["released", "released"], [undefined, "refunded"], ...swaps]), fundedEscrows });
  expect(judge([["refunded", "refunded"]])).toEqual([]);
  expect(
    judge([
      ["released", "refunded"],
      [undefined, "released"],
    ]),
  ).toEqual(["2 swaps ended halfway"]);
  expect(
    judge([
      ["locked", "refunded"],
      [undefined, "locked"],
    ]),
  ).toEqual(["2 swaps are stuck"]);
  expect(judge([], 2)).toEqual(["2 escrows still hold tokens"]);
  expect(faultsOf({ ...countSwaps([]), fundedEscrows: 0 })).toHaveLength(2);
});
