import type { Hex } from "../../base/codec/hex.ts";
import { systemClock } from "../../base/runtime/clock.ts";
import type { CommitteeId } from "../../protocol/scalars.ts";
import type { Client } from "../client.ts";
import { withDeadline } from "../deadline.ts";
import { TimeoutError } from "../errors.ts";
import {
  addressOf,
  CLIENT_AGE_MAX,
  committeeAfter,
  HANDOVER_MS_MAX,
  LIGHT_CLIENT_ABI,
  SwapError,
  SWAPS_ABI,
  type Swap,
} from "./contract.ts";
import type { SwapRequest } from "./requestQuote.ts";
import type { TakerAccount } from "./takerAccount.ts";
import { pollUntil, type TakerSettings } from "./takerOptions.ts";

/** What a taker checks before it locks its tokens. Each function throws `SwapError`. */

/** The latest Crema block must be at most this old, which leaves room for clock skew. */
const BLOCK_AGE_MS_MAX = 60_000;

/** The terms must match the request, at the same price or a better one. */
export function requireTerms({ legs: [first, second] }: Swap, { pays, gets }: SwapRequest): void {
  requireTerm("chain on which you pay", first.chainId, pays.chain.chainId);
  requireTerm("escrow that you pay to", first.escrow, addressOf(pays.chain.escrow));
  requireTerm("payer", first.payer, addressOf(pays.chain.account));
  requireTerm("token that you pay", first.token, addressOf(pays.token));
  requireTerm("amount that you pay", first.amount, pays.amount);
  requireTerm("chain on which you are paid", second.chainId, gets.chain.chainId);
  requireTerm("escrow that pays you", second.escrow, addressOf(gets.chain.escrow));
  requireTerm("payee", second.payee, addressOf(gets.chain.account));
  requireTerm("token that you get", second.token, addressOf(gets.token));
  if (second.amount < gets.amount) {
    throw wrongTerms(`amount that you get is ${String(second.amount)}, less than ${String(gets.amount)}`);
  }
}

function requireTerm<T extends Hex | bigint>(what: string, given: T, wanted: T): void {
  if (given !== wanted) throw wrongTerms(`${what} is ${String(given)}, not ${String(wanted)}`);
}

function wrongTerms(reason: string): SwapError {
  return new SwapError("wrong-terms", `the market maker's terms do not match the request: the ${reason}`);
}

/**
 * SWAP-6: the escrow's light client must accept this committee's certificates. Right after a handover, that takes a few
 * seconds. Returns whether it had to wait.
 */
export async function requireLightClient(
  account: TakerAccount,
  committee: CommitteeId,
  settings: TakerSettings,
): Promise<boolean> {
  const { chain } = account;
  const stale = (reason: string): SwapError =>
    new SwapError("stale", `the light client on chain ${String(chain.chainId)} ${reason}`);
  const [lightClient] = await account.read(addressOf(chain.escrow), SWAPS_ABI, "LIGHT_CLIENT", []);
  const isCurrent = async (): Promise<boolean> => {
    const [[isLive], [, , installed]] = await Promise.all([
      account.read(String(lightClient), LIGHT_CLIENT_ABI, "isLive", [CLIENT_AGE_MAX]),
      account.read(String(lightClient), LIGHT_CLIENT_ABI, "state", []),
    ]);
    if (isLive !== true) throw stale("is stale or frozen");
    return BigInt(String(installed)) >= committee;
  };
  if (await isCurrent()) return false;
  const timeoutMs = Math.min(settings.timeoutMs, HANDOVER_MS_MAX);
  await pollUntil(isCurrent, "the handover", { ...settings, timeoutMs }).catch((error: unknown) => {
    throw error instanceof TimeoutError ? stale(`lacks the current committee, ${String(committee)}`) : error;
  });
  return true;
}

/**
 * SWAP-7: the swap must leave enough time to publish the secret, but not so much that the market maker can wait for a better
 * price. Returns Crema's current committee.
 */
export function requireTime(client: Client, swap: Swap, settings: TakerSettings): Promise<CommitteeId> {
  const { blocksMin, blocksMax } = settings;
  return withDeadline(systemClock, "the latest block", settings, async (signal) => {
    const { height } = await client.status({ signal });
    // The status is unverified. The block proves that the height exists, and its timestamp proves that it is recent.
    for await (const { header } of client.watch({ from: height, signal })) {
      const ageMs = systemClock.wallMs() - Number(header.timestamp);
      if (ageMs > BLOCK_AGE_MS_MAX) throw new SwapError("stale", `the latest Crema block is ${String(ageMs)} ms old`);
      const left = swap.until - header.height;
      if (left > blocksMax) throw wrongTerms(`expiry is ${String(left)} blocks away, more than ${String(blocksMax)}`);
      if (left >= blocksMin) return committeeAfter(header);
      throw new SwapError(
        "too-late",
        `the swap expires in ${String(left)} blocks, but ${String(blocksMin)} are required`,
      );
    }
    signal.throwIfAborted();
    throw new SwapError("stale", "the latest Crema block is not available");
  });
}
