import * as z from "zod";

import { sleep, systemClock } from "../../src/base/runtime/clock.ts";
import { messageOf } from "../../src/base/runtime/errors.ts";
import { retry } from "../../src/base/runtime/retry.ts";
import type { Client } from "../../src/sdk/client.ts";
import { SdkError } from "../../src/sdk/errors.ts";
import { accountProvider } from "../../src/sdk/l1/accountProvider.ts";
import { lightClientCheckpoints } from "../../src/sdk/l1/l1Checkpoints.ts";
import type { Eip1193Provider } from "../../src/sdk/l1/l1Provider.ts";
import type { Swap, SwapChain } from "../../src/sdk/swaps/contract.ts";
import { swapOutcome } from "../../src/sdk/swaps/outcome.ts";
import { endSwap, legState, quoteSwap } from "../../src/sdk/swaps/taker.ts";
import { fixedPause } from "../retries.ts";

/** A taker's settings for one chain. */
export const tradedChain = z.object({
  name: z.string(),
  chainId: z.int(),
  /** An RPC endpoint that serves only confirmed blocks. */
  rpcUrl: z.url(),
  token: z.string(),
  book: z.object({ swaps: z.string(), lightClient: z.string(), deployedAtBlock: z.int() }),
});
export type TradedChain = z.output<typeof tradedChain>;

/** A taker's account on one chain. */
export interface TakerChain extends SwapChain {
  readonly name: string;
  readonly token: string;
  readonly book: TradedChain["book"];
}

export interface Taker {
  readonly client: Client;
  readonly epochLength: bigint;
  /** The market maker's URL. */
  readonly marketMaker: string;
  /** Called with the reason before each retry. */
  readonly warn: (reason: string) => void;
}

/** How long the taker waits for the market maker to settle a decided swap before settling it itself. */
const OTHERS_MS = 10_000;
const POLL_MS = 250;
const RETRY_MS = 1_000;

export function takerChain(
  { name, chainId, rpcUrl, token, book }: TradedChain,
  { address, privateKey }: { readonly address: string; readonly privateKey: string },
): TakerChain {
  const provider = accountProvider({ url: rpcUrl, chainId: BigInt(chainId), key: privateKey });
  return { name, token, provider, chainId: BigInt(chainId), escrow: book.swaps, account: address, book };
}

/** Requests a one-to-one quote, and accepts a spread of up to 1%. */
export function quote(
  { client, marketMaker }: Pick<Taker, "client" | "marketMaker">,
  [pays, gets]: readonly [TakerChain, TakerChain],
  amount: bigint,
  signal: AbortSignal,
): Promise<Swap> {
  const sides = {
    pays: { chain: pays, token: pays.token, amount },
    gets: { chain: gets, token: gets.token, amount: (amount * 99n) / 100n },
  };
  return quoteSwap(client, marketMaker, sides, { signal });
}

/** Waits until a swap is decided, calls `onDecided`, and waits until both legs are settled. Rejects only if the signal aborts. */
export async function finish(
  taker: Taker,
  chains: readonly [TakerChain, TakerChain],
  swap: Swap,
  onDecided: (isPaid: boolean) => void,
  signal: AbortSignal,
): Promise<void> {
  const outcome = await persist(taker, () => swapOutcome(taker.client, taker, swap, { signal }), signal);
  onDecided(outcome.isPaid);
  const sinceMs = systemClock.monotonicMs();
  const end = async (chain: TakerChain, leg: 0 | 1): Promise<void> => {
    // A lock that was sent before a crash may still be pending.
    while ((await isSending(chain)) || (await legState(chain, swap, leg)) === "locked") {
      if (systemClock.monotonicMs() > sinceMs + OTHERS_MS) await endAlone(taker, chain, swap, signal);
      await sleep(systemClock, POLL_MS, signal);
      signal.throwIfAborted();
    }
  };
  await Promise.all(chains.map((chain, index) => persist(taker, () => end(chain, index === 0 ? 0 : 1), signal)));
}

/**
 * Settles a leg without the market maker. Falls back to a checkpoint proof if the light client has moved on to another
 * committee.
 */
async function endAlone(taker: Taker, chain: TakerChain, swap: Swap, signal: AbortSignal): Promise<void> {
  const checkpoints = lightClientCheckpoints({ provider: chain.provider, ...chain.book });
  try {
    await endSwap(chain, swap, await swapOutcome(taker.client, taker, swap, { signal }), { signal });
  } catch (error) {
    if (!(error instanceof SdkError)) throw error;
    await endSwap(chain, swap, await swapOutcome(taker.client, taker, swap, { signal, checkpoints }), { signal });
  }
}

async function isSending({ provider, account }: TakerChain): Promise<boolean> {
  const [mined, sent] = await Promise.all(["latest", "pending"].map((tag) => countOf(provider, account, tag)));
  return mined !== sent;
}

async function countOf(provider: Eip1193Provider, account: string, tag: string): Promise<string> {
  return String(await provider.request({ method: "eth_getTransactionCount", params: [account, tag] }));
}

/** Retries until `work` succeeds. Chains, nodes and the relayer can all be temporarily unavailable. */
function persist<T>({ warn }: Taker, work: () => Promise<T>, signal: AbortSignal): Promise<T> {
  const onFailure = (error: unknown): void => warn(messageOf(error));
  return retry({ clock: systemClock, backoff: fixedPause(RETRY_MS), signal, isTransient: () => true, onFailure }, work);
}
