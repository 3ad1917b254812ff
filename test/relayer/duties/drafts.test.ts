import { toQuantity } from "ethers";
import { afterAll, beforeAll, describe, expect, it } from "vitest";

import { standalone, toIntent, type PRIORITY } from "../../../relayer/duties/drafts.ts";
import { CHAIN_ID, type Anvil } from "../../support/anvil.ts";
import { createTxWorld, LIMITS, startTxL1, TARGET } from "../support/txWorld.ts";

describe("standalone transactions", () => {
  let anvil: Anvil;
  beforeAll(async () => {
    anvil = await startTxL1();
  });
  afterAll(() => anvil.stop());

  /** Whether the call is sent while gas costs more than the normal ceiling, but less than the urgent one. */
  async function isSentDuringSpike(kind: keyof typeof PRIORITY): Promise<boolean> {
    const world = await createTxWorld(anvil);
    try {
      await anvil.rpc("anvil_setNextBlockBaseFeePerGas", [toQuantity(2n * LIMITS.fees.ceilingPerGas)]);
      await anvil.mine();
      await world.manager.offer(toIntent(BigInt(CHAIN_ID), standalone(kind, TARGET, "0x01", kind)));
      await world.manager.tick();
      return (await world.pool()).length > 0;
    } finally {
      await world.close();
    }
  }

  it("FEE-4: only calls that end a fork or an outage are urgent", async () => {
    for (const kind of ["note", "learn", "install", "handover", "freeze", "adopt", "evidence", "resume"] as const) {
      expect(await isSentDuringSpike(kind), kind).toBe(true);
    }
    for (const kind of ["advance", "rotate", "outage", "settle", "pay"] as const) {
      expect(await isSentDuringSpike(kind), kind).toBe(false);
    }
  });
});
