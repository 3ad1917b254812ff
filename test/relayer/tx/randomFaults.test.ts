import { expect, it } from "vitest";

import { campaignSize } from "../../support/campaignSize.ts";
import { runCampaign } from "./campaign.ts";

/** Run 1,000 seeds after changing the transaction manager. */
const SEEDS = Number(process.env["CREMA_TX_SEEDS"] ?? campaignSize({ short: 6, full: 100 }));

it(
  "TX-3: whatever L1 does, each intent is mined once or dropped with a reason, and no nonce stays open",
  async () => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const { faults } = await runCampaign(BigInt(seed));
      expect(faults, `seed ${String(seed)}`).toEqual([]);
    }
  },
  120_000 + SEEDS * 1_000,
);
