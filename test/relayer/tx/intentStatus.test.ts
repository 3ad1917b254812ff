import { expect, it } from "vitest";

import { hasLastFailed } from "../../../relayer/tx/intentStatus.ts";
import type { SlotRecord } from "../../../relayer/tx/records.ts";
import { newIntentRecord, newSlot } from "../../../relayer/tx/transitions.ts";
import { keccakHash, type Hash } from "../../../src/base/crypto/hash.ts";

const hashOf = (name: string): Hash => keccakHash(new TextEncoder().encode(name));
const call = { label: "advance-1", group: "client", rank: 1n, priority: 5, to: "0x00", data: "0x" };
const record = newIntentRecord({ ...call, id: hashOf("a"), gasMax: 1n, urgentAtMs: 0 }, 0);

/** Builds a slot with two attempts, the call and then an empty transfer, one of which was mined. */
function slot(nonce: number, minedName: "call" | "transfer", succeeded: boolean): SlotRecord {
  const fees = { maxFeePerGas: 2n, maxPriorityFeePerGas: 1n };
  const attempt = { raw: "0x02", fees, signedAtMs: 1 };
  const attempts = [
    { ...attempt, hash: hashOf("call"), intentId: record.intent.id },
    { ...attempt, hash: hashOf("transfer"), intentId: null },
  ];
  const place = { blockNumber: 1, blockHash: hashOf("block"), gasUsed: 1n, feePerGas: 1n };
  return { ...newSlot(nonce), attempts, status: "mined", mined: { hash: hashOf(minedName), succeeded, ...place } };
}

it.each([
  ["nothing was sent", [], false],
  ["the call succeeded", [slot(1, "call", false), slot(2, "call", true)], false],
  ["the call reverted", [slot(1, "call", true), slot(2, "call", false)], true],
  ["an empty transfer took its place", [slot(1, "call", true), slot(2, "transfer", true)], true],
])("POST-3: whether another relayer was faster: %s", (_title, slots, expected) => {
  const outbox = { intent: () => record, intents: () => [record], slots: () => slots };
  expect([hasLastFailed(outbox, "client"), hasLastFailed(outbox, "another")]).toEqual([expected, false]);
});
