/** Repeatedly commits a slot together with its intent and reports each commit, until it is killed. */
import { openLevelStore } from "../../../relayer/tx/levelStore.ts";
import { Outbox } from "../../../relayer/tx/outbox.ts";
import { newIntentRecord, newSlot } from "../../../relayer/tx/transitions.ts";
import { keccakHash } from "../../../src/base/crypto/hash.ts";

const store = await openLevelStore(process.argv[2] ?? "");
const outbox = await Outbox.open([store]);
for (let nonce = 0; ; nonce++) {
  const id = keccakHash(new TextEncoder().encode(`intent ${String(nonce)}`));
  const intent = {
    id,
    label: `i${String(nonce)}`,
    group: "",
    rank: BigInt(nonce),
    priority: 0,
    to: "0x00",
    data: "0x",
    gasMax: 1n,
    urgentAtMs: 0,
  };
  const fees = { maxFeePerGas: 2n, maxPriorityFeePerGas: 1n };
  const attempt = { hash: id, raw: `0x${"ab".repeat(2_000)}`, fees, intentId: id, signedAtMs: 1 };
  await outbox.commit([newIntentRecord(intent, 0), { ...newSlot(nonce), attempts: [attempt] }]);
  process.stdout.write(`${String(nonce)}\n`);
}
