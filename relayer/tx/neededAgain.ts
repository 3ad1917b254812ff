import type { Hash } from "../../src/base/crypto/hash.ts";
import { intentId, type Intent } from "./intent.ts";
import type { Outbox } from "./outbox.ts";
import { minedIn } from "./transitions.ts";

/** A call is repeated only this often, so that one that succeeds without any effect cannot drain the account. */
export const REPEATS_MAX = 3;

type View = Pick<Outbox, "intent" | "slots">;

/**
 * TX-14: returns the intent to queue for a call that a duty needs at block `head`. If the same call is final by then,
 * it has not done its job: an endpoint made up the receipt, or a reorg let a `rotate` take the place of the one before.
 * The outbox would never send it again, so it gets a new id. Like any intent, it is simulated before it is sent.
 */
export function neededAgain(outbox: View, chainId: bigint, intent: Intent, head: bigint): Intent {
  let { id } = intent;
  for (let repeat = 1; repeat <= REPEATS_MAX && isFinalAt(outbox, id, head); repeat++) {
    id = intentId(chainId, `${intent.label}#${String(repeat)}`, intent.to, intent.data);
  }
  return { ...intent, id };
}

function isFinalAt(outbox: View, id: Hash, head: bigint): boolean {
  if (outbox.intent(id)?.state !== "final") return false;
  const mined = outbox.slots().findLast((slot) => minedIn(slot) === id)?.mined;
  return BigInt(mined?.blockNumber ?? 0) <= head;
}
