import { HISTORY_MAX, type Outbox } from "./outbox.ts";
import type { OutboxRecord } from "./records.ts";
import type { ChainStatus } from "./sendState.ts";
import { minedIn } from "./transitions.ts";

/** Reverted intents are kept longest, because the relayer would resend a pruned one and pay for another revert. */
const REVERTED_MAX = 1024;

/**
 * How many mined but unfinalized transactions are kept: several hours' worth. Without a limit, they would fill the
 * outbox if L1 stopped finalizing.
 */
export const MINED_MAX = 1024;

/** OUT-3: returns the records that can be deleted. Unfinished work is never deleted. */
export function prunable(outbox: Outbox, at: ChainStatus): readonly OutboxRecord[] {
  const { finalizedNumber = -1 } = at;
  const slots = outbox.slots();
  const finalized = slots.filter(({ status }) => status === "finalized");
  const lost = slots.filter(
    ({ status, consumedAt }) => status === "lost" && consumedAt !== null && consumedAt.block <= finalizedNumber,
  );
  const waiting = slots.filter(({ status }) => status === "mined" || status === "safe");
  const early = waiting.slice(0, Math.max(0, waiting.length - MINED_MAX));
  const oldSlots = [...finalized.slice(0, Math.max(0, finalized.length - HISTORY_MAX)), ...lost, ...early];
  const done = new Set(early.filter(({ mined }) => mined?.succeeded === true).map(minedIn));
  const kept = slots.filter((slot) => !oldSlots.includes(slot));
  const referenced = new Set(kept.flatMap(({ attempts }) => attempts.map(({ intentId }) => intentId)));
  const settled = outbox
    .intents()
    .filter(({ state, intent }) => (state !== "open" || done.has(intent.id)) && !referenced.has(intent.id))
    .sort((a, b) => a.revision - b.revision);
  const reverted = settled.filter(({ state }) => state === "reverted");
  const others = settled.filter(({ state }) => state !== "reverted");
  // A mined intent is deleted with its nonce, or it would be sent again.
  return [
    ...oldSlots,
    ...others.filter(({ intent }, index) => index < others.length - HISTORY_MAX || done.has(intent.id)),
    ...reverted.slice(0, Math.max(0, reverted.length - REVERTED_MAX)),
  ];
}
