import type { Header } from "../../protocol/Header.ts";
import { GENESIS_HEIGHT, type Height } from "../../protocol/scalars.ts";
import type { Client } from "../../sdk/client.ts";
import { SdkError } from "../../sdk/errors.ts";
import { apply, type Chain, type ConfirmedChain, type Outcome } from "./confirmedChain.ts";

/** CHAIN-7: a reader starts this long before the time of its first block, so that it knows the settings by then. */
export const LEAD_MS = 20 * 60_000;

export interface ReadStep {
  readonly state: ConfirmedChain;
  /** Undefined in the last step of each Crema block. */
  readonly outcome: Outcome | undefined;
  /** Header of the Crema block. */
  readonly header: Header;
  /** Whether the reader has caught up. */
  readonly isNewest: boolean;
}

export interface Start {
  readonly state: ConfirmedChain;
  /** The first Crema block to read. */
  readonly height: Height;
}

/**
 * Reads and verifies the chain's namespace, and yields each step. It never reads ahead of its consumer, which bounds its memory
 * use.
 */
export async function* readChain(
  client: Pick<Client, "follow">,
  chain: Chain,
  start: Start,
  signal: AbortSignal,
): AsyncGenerator<ReadStep, void, undefined> {
  let { state } = start;
  for await (const block of client.follow(chain.namespace, { from: start.height, signal, skipsEmpty: true })) {
    const { header, transactions, isNewest } = block;
    for (const { data } of transactions) {
      const step = apply(chain, state, data, header.timestamp);
      ({ state } = step);
      yield { state, outcome: step.outcome, header, isNewest: false };
    }
    yield { state, outcome: undefined, header, isNewest };
  }
}

/** Crema has pruned the blocks that a reader would have to start from. */
class TooOldError extends SdkError {
  override readonly name = "TooOldError";

  constructor(timestamp: bigint) {
    const time = new Date(Number(timestamp) * 1_000).toISOString();
    super(`Crema's history does not go back to ${time}; the chain's nodes must sync later blocks from L1 first`);
  }
}

/**
 * The height from which a reader has to start if its first block has this timestamp, in seconds. Throws `TooOldError` if the
 * endpoint no longer has that height: a reader that started later could mistake a repetition of old settings for the current ones
 * (CHAIN-7).
 */
export async function startHeight(
  client: Pick<Client, "follow" | "heightAt">,
  { namespace }: Pick<Chain, "namespace">,
  timestamp: bigint,
  signal: AbortSignal,
): Promise<Height> {
  const timeMs = timestamp * 1_000n - BigInt(LEAD_MS);
  const from = await client.heightAt(timeMs, { signal });
  if (from === GENESIS_HEIGHT) return from;
  for await (const { header } of client.follow(namespace, { from, signal })) {
    if (header.timestamp <= timeMs) return from;
    break;
  }
  throw new TooOldError(timestamp);
}
