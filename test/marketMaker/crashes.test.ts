import { expect, it } from "vitest";

import { campaignSize } from "../support/campaignSize.ts";
import { runCampaign } from "./campaign.ts";

/** Run a thousand seeds after changing the market maker. */
const SEEDS = Number(process.env["CREMA_SWAP_SEEDS"] ?? campaignSize({ short: 2, full: 20 }));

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
  120_000 + SEEDS * 5_000,
);
