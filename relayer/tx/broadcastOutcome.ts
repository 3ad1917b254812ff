import type { TransactionFault } from "../../src/l1/rpc/rpcErrors.ts";

/** The best response from any L1 node to a signed transaction. */
export type BroadcastOutcome = "accepted" | TransactionFault | "unreached";

/** Ordered from best to worst. */
const OUTCOMES: readonly BroadcastOutcome[] = [
  ...(["accepted", "known", "nonce-used", "fee-too-low", "pool-full"] as const),
  ...(["fee-too-high", "unfunded", "invalid"] as const),
];

/** TX-5: returns the best of the endpoints' responses, because one endpoint accepting the transaction is enough. */
export function bestOutcome(said: readonly (string | undefined)[]): BroadcastOutcome {
  return OUTCOMES.find((outcome) => said.includes(outcome)) ?? "unreached";
}
