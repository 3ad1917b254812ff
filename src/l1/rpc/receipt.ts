import type { Provider, TransactionReceipt, TransactionResponse } from "ethers";

import { sleep, type Clock } from "../../base/runtime/clock.ts";
import { backoffMs, type Backoff } from "../../base/runtime/retry.ts";
import { isL1Unavailable } from "./l1Errors.ts";

/** A transaction that a node has accepted. */
export type Sent = Pick<TransactionResponse, "provider" | "hash" | "from" | "nonce" | "to" | "data" | "value">;

/** The transaction that used the nonce, which may have reverted. */
export interface Outcome {
  /** A wallet can speed up a transaction by resending it with a higher fee. That still counts as `mined`. */
  readonly kind: "mined" | "replaced";
  readonly receipt: TransactionReceipt;
}

export interface ReceiptOptions {
  readonly clock: Clock;
  /** Unlimited by default. */
  readonly patienceMs?: number;
  readonly signal?: AbortSignal | undefined;
}

/** Development chains mine at once, so the pause starts short and doubles. */
const POLL: Backoff = { firstMs: 25, maxMs: 1_000 };
/** A replacement may have been mined this many blocks before the wait began. */
const BLOCKS_BEFORE = 32;

/**
 * Waits until the nonce of a transaction is used, and keeps polling while L1 is unreachable. Returns undefined if the wait
 * ends first. Use this instead of ethers' `wait()`, whose listeners leave a rejection unhandled if L1 goes down.
 */
export async function awaitReceipt(sent: Sent, options: ReceiptOptions): Promise<Outcome | undefined> {
  const { clock, signal, patienceMs = Infinity } = options;
  const deadlineMs = clock.monotonicMs() + patienceMs;
  const look = watch(sent);
  for (let looks = 1; signal?.aborted !== true; looks++) {
    try {
      const outcome = await look();
      if (outcome !== undefined) return outcome;
    } catch (error) {
      if (!isL1Unavailable(error)) throw error;
    }
    if (clock.monotonicMs() >= deadlineMs) break;
    await sleep(clock, backoffMs(POLL, looks), signal);
  }
  return undefined;
}

/** Returns a function that looks once, and remembers which blocks it has searched. */
function watch(sent: Sent): () => Promise<Outcome | undefined> {
  const { provider } = sent;
  let next: number | undefined;
  return async () => {
    const own = await provider.getTransactionReceipt(sent.hash);
    if (own !== null) return { kind: "mined", receipt: own };
    const head = await provider.getBlockNumber();
    const isUsed = (await provider.getTransactionCount(sent.from, "latest")) > sent.nonce;
    if (next === undefined || !isUsed) next = Math.max(0, head - BLOCKS_BEFORE);
    if (!isUsed) return undefined;
    // The transaction was most likely mined between these requests, which is cheaper to see than a replacement.
    const late = await provider.getTransactionReceipt(sent.hash);
    if (late !== null) return { kind: "mined", receipt: late };
    for (; next <= head; next++) {
      const block = await provider.getBlock(next, true);
      if (block === null) return undefined;
      const found = block.prefetchedTransactions.find(({ from, nonce }) => from === sent.from && nonce === sent.nonce);
      if (found !== undefined) return outcomeOf(provider, sent, found);
    }
    return undefined;
  };
}

async function outcomeOf(provider: Provider, sent: Sent, found: Sent): Promise<Outcome | undefined> {
  const receipt = await provider.getTransactionReceipt(found.hash);
  const isSame = found.to === sent.to && found.data === sent.data && found.value === sent.value;
  return receipt === null ? undefined : { kind: isSame ? "mined" : "replaced", receipt };
}
