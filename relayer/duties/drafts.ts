import { intentId, type Intent } from "../tx/intent.ts";

/** The order in which intents are sent. Those that others depend on come first. */
export const PRIORITY = {
  note: 0,
  learn: 0,
  install: 0,
  handover: 1,
  freeze: 2,
  adopt: 2,
  evidence: 3,
  resume: 4,
  advance: 5,
  rotate: 6,
  outage: 7,
  settle: 8,
  totals: 8,
  pay: 9,
  unseat: 10,
} as const;

/** A draft without a bound of its own. `withinBlock` replaces it. */
const ANY_GAS = BigInt(Number.MAX_SAFE_INTEGER);

const NOW_MS = 0;
const NEVER_MS = Number.MAX_SAFE_INTEGER;

/** An intent without its id. */
export type Draft = Omit<Intent, "id">;

export function toIntent(chainId: bigint, draft: Draft): Intent {
  return { ...draft, id: intentId(chainId, draft.label, draft.to, draft.data) };
}

/** No transaction may have more gas than a block. How much less it may have depends on the fork, and is left to L1. */
export function withinBlock(draft: Draft, blockGasLimit: bigint): Draft {
  return draft.gasMax > blockGasLimit ? { ...draft, gasMax: blockGasLimit } : draft;
}

/**
 * Drafts an intent that is never superseded. FEE-4: `resume` and every kind with a higher priority use the urgent fee ceiling
 * immediately, and the others never do.
 */
export function standalone(label: string, to: string, data: string, kind: keyof typeof PRIORITY): Draft {
  const priority = PRIORITY[kind];
  const urgentAtMs = priority <= PRIORITY.resume ? NOW_MS : NEVER_MS;
  return { label, group: "", rank: 0n, priority, to, data, gasMax: ANY_GAS, urgentAtMs };
}
