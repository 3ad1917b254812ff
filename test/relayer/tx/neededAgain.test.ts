import { expect, it } from "vitest";

import { standalone, toIntent } from "../../../relayer/duties/drafts.ts";
import type { Intent } from "../../../relayer/tx/intent.ts";
import { neededAgain, REPEATS_MAX } from "../../../relayer/tx/neededAgain.ts";
import { Outbox } from "../../../relayer/tx/outbox.ts";
import { mined, newIntentRecord, newSlot } from "../../../relayer/tx/transitions.ts";

const ROTATE = toIntent(1n, standalone("rotate-2", "0x00", "0x01", "rotate"));
const BLOCK = 10n;

async function finalize(outbox: Outbox, intent: Intent): Promise<void> {
  const { id: hash } = intent;
  const fees = { maxFeePerGas: 1n, maxPriorityFeePerGas: 1n };
  const attempts = [{ hash, raw: "0x02", fees, intentId: intent.id, signedAtMs: 0 }];
  const receipt = { hash, blockHash: hash, blockNumber: Number(BLOCK), succeeded: true, gasUsed: 1n, feePerGas: 1n };
  const slot = mined({ ...newSlot(outbox.slots().length), attempts }, receipt);
  await outbox.commit([
    { ...newIntentRecord(intent, 0), state: "final" },
    { ...slot, status: "finalized" },
  ]);
}

it("TX-14: keeps the id of a call that is not final, or that was decided on before its block", async () => {
  const outbox = await Outbox.open([]);
  await outbox.commit([newIntentRecord(ROTATE, 0)]);
  expect(neededAgain(outbox, 1n, ROTATE, BLOCK)).toEqual(ROTATE);
  await finalize(outbox, ROTATE);
  expect(neededAgain(outbox, 1n, ROTATE, BLOCK - 1n)).toEqual(ROTATE);
});

it("TX-14: repeats a final call that is still needed, but only a few times", async () => {
  const outbox = await Outbox.open([]);
  for (let round = 0; round < REPEATS_MAX + 3; round++) {
    const intent = neededAgain(outbox, 1n, ROTATE, BLOCK);
    expect({ ...intent, id: ROTATE.id }).toEqual(ROTATE);
    if (outbox.intent(intent.id) === undefined) await finalize(outbox, intent);
  }
  expect(outbox.intents()).toHaveLength(1 + REPEATS_MAX);
});
