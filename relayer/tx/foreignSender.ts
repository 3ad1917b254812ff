import { sleep, type Clock } from "../../src/base/runtime/clock.ts";
import type { Logger } from "../../src/base/runtime/logger.ts";
import type { Chain } from "./chain.ts";
import { KeyInUseError } from "./levelStore.ts";
import type { Outbox } from "./outbox.ts";

/** No mempool holds more transactions than this for one account. */
const NONCES_MAX = 1_024;

export interface ForeignSenderCheck {
  readonly chain: Chain;
  readonly address: string;
  readonly outbox: Pick<Outbox, "slots">;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly pollMs: number;
  /** The key is considered free after this long without a new transaction. */
  readonly patienceMs: number;
  readonly stopped: () => boolean;
}

/**
 * KEY-1: two senders must never share a key. Locks only exclude senders on this machine or this Redis. Any other sender
 * shows up as pending transactions that are not in our outbox, so the relayer watches those before it starts sending.
 * If more appear, another sender is active, and this throws `KeyInUseError`. If they get mined, or no new ones appear
 * for `patienceMs`, they were left by a relayer that died and lost its disk, and the key is safe to use. Resolves with
 * false if the check was stopped.
 */
export async function refuseForeignSender(check: ForeignSenderCheck): Promise<boolean> {
  const { clock, logger, address } = check;
  const startedAt = clock.monotonicMs();
  let firstSeen: number | undefined;
  while (!check.stopped()) {
    const foreign = await foreignNonces(check);
    const last = foreign?.at(-1);
    if (foreign !== undefined && last === undefined) return true;
    if (last !== undefined) {
      if (firstSeen !== undefined && last > firstSeen) {
        throw new KeyInUseError(
          `another sender is using the key of ${address}: its nonce ${String(last)} is not ours; give each sender a key`,
        );
      }
      if (firstSeen === undefined)
        logger.warn("the key has pending transactions that this relayer did not send", { nonces: foreign });
      firstSeen ??= last;
      if (clock.monotonicMs() - startedAt >= check.patienceMs) {
        logger.warn("no new transactions from another sender: taking over the key", { nonces: foreign });
        return true;
      }
    }
    await sleep(clock, check.pollMs);
  }
  return false;
}

/** Pending nonces of the key that are not in the outbox; undefined while L1 is unavailable. */
async function foreignNonces({
  chain,
  address,
  outbox,
  logger,
}: ForeignSenderCheck): Promise<readonly number[] | undefined> {
  try {
    const [{ latestNonce }, pendingNonce] = await Promise.all([chain.status(address), chain.pendingNonce(address)]);
    const ours = new Set(outbox.slots().map(({ nonce }) => nonce));
    const count = Math.min(Math.max(0, pendingNonce - latestNonce), NONCES_MAX);
    return Array.from({ length: count }, (_, index) => latestNonce + index).filter((nonce) => !ours.has(nonce));
  } catch (error) {
    logger.warn("cannot read the key's pending transactions from L1", { error });
    return undefined;
  }
}
