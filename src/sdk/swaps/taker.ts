import type { Client } from "../client.ts";
import { TimeoutError } from "../errors.ts";
import { addressOf, SwapError, type LegState, type Swap, type SwapChain } from "./contract.ts";
import type { SwapOutcome } from "./outcome.ts";
import { requestQuote, type SwapRequest } from "./requestQuote.ts";
import { TakerAccount } from "./takerAccount.ts";
import { requireLightClient, requireTerms, requireTime } from "./takerChecks.ts";
import { pollUntil, settingsOf, type TakerOptions } from "./takerOptions.ts";

/**
 * Requests a quote, and waits until the market maker's leg is locked in a confirmed block. The market maker is not
 * trusted: its terms must match the request, at the same price or a better one. Your paying account signs the request,
 * which is free and does not commit you to the swap.
 */
export async function quoteSwap(
  client: Client,
  marketMaker: string,
  { pays, gets }: SwapRequest,
  options: TakerOptions = {},
): Promise<Swap> {
  const settings = settingsOf(options);
  const payer = new TakerAccount(pays.chain, settings);
  const payee = new TakerAccount(gets.chain, settings);
  await Promise.all([payer.requireChain(), payee.requireChain()]);
  const swap = await requestQuote(marketMaker, { pays, gets }, settings);
  requireTerms(swap, { pays, gets });
  await requireTime(client, swap, settings);
  try {
    await pollUntil(() => payee.isLocked(swap, 1), "the market maker's lock", settings);
  } catch (error) {
    if (!(error instanceof TimeoutError)) throw error;
    throw new SwapError("not-locked", "the market maker did not lock its leg in time");
  }
  return swap;
}

/**
 * Locks your tokens, and waits until the lock is in a confirmed block. Does nothing if you have already locked them. Pass
 * the chain on which you pay first. If the escrow's allowance is too low, this first approves the exact amount; to save
 * that time, approve it before you request the quote.
 *
 * Save the terms before you call this, because the swap cannot be settled without them. Keep them even if this throws: the
 * transaction may still be mined.
 */
export async function lockSwap(
  client: Client,
  [pays, gets]: readonly [SwapChain, SwapChain],
  swap: Swap,
  options: TakerOptions = {},
): Promise<void> {
  const settings = settingsOf(options);
  const payer = new TakerAccount(pays, settings);
  const payee = new TakerAccount(gets, settings);
  await Promise.all([payer.requireChain(), payee.requireChain()]);
  if ((await payer.legState(swap, 0)) !== "none") return;
  const { escrow, token, amount } = swap.legs[0];
  const requireReady = async (): Promise<void> => {
    const committee = await requireTime(client, swap, settings);
    const waited = await Promise.all([payer, payee].map((account) => requireLightClient(account, committee, settings)));
    if (waited.includes(true)) await requireTime(client, swap, settings);
    if (!(await payee.isLocked(swap, 1))) {
      throw new SwapError("not-locked", "the market maker's leg is not locked in a confirmed block");
    }
  };
  await requireReady();
  const approved = await payer.allowance(token, escrow);
  const isApproving = approved < amount;
  if (isApproving) {
    // Some tokens require resetting an allowance to zero before changing it.
    if (approved > 0n) await payer.approve(token, escrow, 0n);
    await payer.approve(token, escrow, amount);
  }
  try {
    if (isApproving) await requireReady();
    await payer.transact(swap, 0, "lock", []);
  } catch (error) {
    // Report the original error even if revoking the allowance fails.
    if (isApproving && !(await payer.isLocked(swap, 0))) await payer.approve(token, escrow, 0n).catch(() => undefined);
    throw error;
  }
}

/**
 * Settles the leg on this chain with the proof from `swapOutcome`, and waits for a confirmed block. Anyone can call this,
 * and it does nothing unless the leg is locked. Call it as soon as the outcome is known.
 */
export async function endSwap(
  chain: SwapChain,
  swap: Swap,
  { call, proof }: SwapOutcome,
  options: TakerOptions = {},
): Promise<void> {
  const account = new TakerAccount(chain, settingsOf(options));
  await account.requireChain();
  const escrow = addressOf(chain.escrow);
  for (const leg of [0, 1] as const) {
    const side = swap.legs[leg];
    if (side.chainId !== chain.chainId || side.escrow !== escrow) continue;
    if (await account.isLocked(swap, leg)) await account.transact(swap, leg, call, [proof]);
  }
}

/** Returns the state of a leg in the latest confirmed block. */
export function legState(chain: SwapChain, swap: Swap, leg: 0 | 1): Promise<LegState> {
  return new TakerAccount(chain, settingsOf({})).legState(swap, leg);
}
