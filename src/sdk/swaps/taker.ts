import { toQuantity, type Interface } from "ethers";
import * as z from "zod";

import * as Views from "../../api/views.ts";
import type { Hex } from "../../codec/hex.ts";
import { toHash, type Hash } from "../../crypto/hash.ts";
import { readBoundedText } from "../../http/boundedBody.ts";
import { requestTo, urlBelow, withoutSecrets } from "../../http/httpAddress.ts";
import type { CommitteeId } from "../../protocol/scalars.ts";
import { sleep, systemClock } from "../../runtime/clock.ts";
import { reasonOf } from "../../runtime/errors.ts";
import type { Client } from "../client.ts";
import { withDeadline } from "../deadline.ts";
import { EndpointsError, ProblemError, TimeoutError } from "../errors.ts";
import {
  addressOf,
  CLIENT_AGE_MAX,
  committeeAfter,
  describeRefusal,
  HANDOVER_MS_MAX,
  LEG_STATES,
  LIGHT_CLIENT_ABI,
  SwapError,
  swapId,
  SWAPS_ABI,
  TOKEN_ABI,
  withGasMargin,
  type LegState,
  type Swap,
  type SwapChain,
} from "./contract.ts";
import type { SwapOutcome } from "./outcome.ts";
import { parseSwap, quoteTypedData, type QuoteSide } from "./quote.ts";

/** One side of a requested swap. */
export interface SwapSide {
  readonly chain: SwapChain;
  readonly token: string;
  readonly amount: bigint;
}

export interface SwapRequest {
  /** The exact amount to pay. */
  readonly pays: SwapSide;
  /** The minimum amount to receive. */
  readonly gets: SwapSide;
}

export interface TakerOptions {
  readonly signal?: AbortSignal;
  /** The minimum number of Crema blocks left when you lock, so that the swap has time to complete. Defaults to 20. */
  readonly blocksMin?: number;
  /**
   * The maximum number of Crema blocks left, which limits how long the market maker can wait for a better price. Defaults
   * to 200.
   */
  readonly blocksMax?: number;
  /** The timeout for each transaction and for the market maker. Defaults to one minute. */
  readonly timeoutMs?: number;
  /** How often the chains are polled. Defaults to 200 ms. */
  readonly pollMs?: number;
}

const BLOCKS_MIN = 20;
/** The reference market maker asks for up to 179 blocks near a handover, and your node may be a few blocks behind its node. */
const BLOCKS_MAX = 200;
const TIMEOUT_MS = 60_000;
const POLL_MS = 200;
/** How often a leg is polled after a failed transaction, in case a competing one succeeded. */
const RACE_POLLS = 10;
const ANSWER_BYTES_MAX = 64 * 1024;
/** The latest Crema block must be at most this old, which leaves room for clock skew. */
const BLOCK_AGE_MS_MAX = 60_000;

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
  await Promise.all([pays, gets].map(({ chain }) => requireChain(chain)));
  const request = { pays: sideOf(pays), gets: sideOf(gets), time: systemClock.wallMs() };
  const signature = await pays.chain.provider.request({
    method: "eth_signTypedData_v4",
    params: [request.pays.account, quoteTypedData(request)],
  });
  const swap = await ask(marketMaker, { ...request, signature }, options);
  requireTerms(swap, { pays, gets });
  await requireTime(client, swap, options);
  try {
    await until(() => isLocked(gets.chain, swap, 1), "the market maker's lock", options);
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
  await Promise.all([requireChain(pays), requireChain(gets)]);
  if ((await legState(pays, swap, 0)) !== "none") return;
  const { escrow, token, amount } = swap.legs[0];
  const requireReady = async (): Promise<void> => {
    const committee = await requireTime(client, swap, options);
    const waited = await Promise.all([pays, gets].map((chain) => requireLightClient(chain, committee, options)));
    if (waited.includes(true)) await requireTime(client, swap, options);
    if (!(await isLocked(gets, swap, 1))) {
      throw new SwapError("not-locked", "the market maker's leg is not locked in a confirmed block");
    }
  };
  await requireReady();
  const approve = async (value: bigint): Promise<void> => {
    await send(pays, token, TOKEN_ABI, "approve", [escrow, value]);
    await until(async () => (await allowance(pays, token, escrow)) === value, "the approval", options);
  };
  const approved = await allowance(pays, token, escrow);
  const isApproving = approved < amount;
  if (isApproving) {
    // Some tokens require resetting an allowance to zero before changing it.
    if (approved > 0n) await approve(0n);
    await approve(amount);
  }
  try {
    if (isApproving) await requireReady();
    await transact(pays, swap, 0, "lock", [], options);
  } catch (error) {
    // Report the original error even if revoking the allowance fails.
    if (isApproving && !(await isLocked(pays, swap, 0))) await approve(0n).catch(() => undefined);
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
  await requireChain(chain);
  const escrow = addressOf(chain.escrow);
  for (const leg of [0, 1] as const) {
    const side = swap.legs[leg];
    if (side.chainId !== chain.chainId || side.escrow !== escrow) continue;
    if ((await legState(chain, swap, leg)) === "locked") await transact(chain, swap, leg, call, [proof], options);
  }
}

/** Returns the state of a leg in the latest confirmed block. */
export async function legState(chain: SwapChain, swap: Swap, leg: 0 | 1): Promise<LegState> {
  const [state] = await read(chain, SWAPS_ABI, swap.legs[leg].escrow, "stateOf", [swapId(swap), leg]);
  return LEG_STATES[Number(state)] ?? "none";
}

async function isLocked(chain: SwapChain, swap: Swap, leg: 0 | 1): Promise<boolean> {
  return (await legState(chain, swap, leg)) === "locked";
}

function sideOf({ chain, token, amount }: SwapSide): QuoteSide {
  return { chainId: chain.chainId, token: addressOf(token), amount, account: addressOf(chain.account) };
}

const answerSchema = z.object({ swap: z.unknown().transform(parseSwap) });
async function ask(
  marketMaker: string,
  request: object,
  { signal, timeoutMs = TIMEOUT_MS }: TakerOptions,
): Promise<Swap> {
  const deadline = AbortSignal.timeout(timeoutMs);
  const failed = (reason: string): EndpointsError => new EndpointsError([{ endpoint: marketMaker, reason }]);
  let response: Response;
  let text: string | undefined;
  try {
    const { url, headers } = requestTo(urlBelow(marketMaker, "/swaps"));
    response = await fetch(url, {
      method: "POST",
      headers: { "content-type": "application/json", ...headers },
      body: JSON.stringify(request, (_name, value: unknown) => (typeof value === "bigint" ? value.toString() : value)),
      signal: signal === undefined ? deadline : AbortSignal.any([signal, deadline]),
    });
    text = await readBoundedText(response, ANSWER_BYTES_MAX);
  } catch (error) {
    signal?.throwIfAborted();
    if (deadline.aborted) throw failed(`no response within ${String(timeoutMs)} ms`);
    throw failed(withoutSecrets(reasonOf(error), marketMaker));
  }
  const json = parseJson(text ?? "");
  const swap = response.ok ? answerSchema.safeParse(json).data?.swap : undefined;
  if (swap !== undefined) return swap;
  const problem = Views.problem.safeParse(json).data;
  if (problem === undefined) throw failed(`status ${String(response.status)} without a swap`);
  const { retryAfterMs } = problem.values;
  throw new ProblemError(
    marketMaker,
    problem,
    problem.values,
    Number(retryAfterMs) > 0 ? Number(retryAfterMs) : undefined,
  );
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

function requireTerms({ legs: [first, second] }: Swap, { pays, gets }: SwapRequest): void {
  const expected = [
    ...["chain on which you pay", first.chainId, pays.chain.chainId],
    ...["escrow that you pay to", first.escrow, addressOf(pays.chain.escrow)],
    ...["payer", first.payer, addressOf(pays.chain.account)],
    ...["token that you pay", first.token, addressOf(pays.token)],
    ...["amount that you pay", first.amount, pays.amount],
    ...["chain on which you are paid", second.chainId, gets.chain.chainId],
    ...["escrow that pays you", second.escrow, addressOf(gets.chain.escrow)],
    ...["payee", second.payee, addressOf(gets.chain.account)],
    ...["token that you get", second.token, addressOf(gets.token)],
  ];
  for (let at = 0; at < expected.length; at += 3) {
    const [what, given, wanted] = expected.slice(at, at + 3);
    if (given !== wanted) throw wrongTerms(`${String(what)} is ${String(given)}, not ${String(wanted)}`);
  }
  if (second.amount < gets.amount) {
    throw wrongTerms(`amount that you get is ${String(second.amount)}, less than ${String(gets.amount)}`);
  }
}

function wrongTerms(reason: string): SwapError {
  return new SwapError("wrong-terms", `the market maker's terms do not match the request: the ${reason}`);
}

/**
 * SWAP-6: the escrow's light client must accept this committee's certificates. Right after a handover, that takes a few
 * seconds. Returns whether it had to wait.
 */
async function requireLightClient(chain: SwapChain, committee: CommitteeId, options: TakerOptions): Promise<boolean> {
  const stale = (reason: string): SwapError =>
    new SwapError("stale", `the light client on chain ${String(chain.chainId)} ${reason}`);
  const [lightClient] = await read(chain, SWAPS_ABI, addressOf(chain.escrow), "LIGHT_CLIENT", []);
  const isCurrent = async (): Promise<boolean> => {
    const [[isLive], [, , installed]] = await Promise.all([
      read(chain, LIGHT_CLIENT_ABI, String(lightClient), "isLive", [CLIENT_AGE_MAX]),
      read(chain, LIGHT_CLIENT_ABI, String(lightClient), "state", []),
    ]);
    if (isLive !== true) throw stale("is stale or frozen");
    return BigInt(String(installed)) >= committee;
  };
  if (await isCurrent()) return false;
  const timeoutMs = Math.min(options.timeoutMs ?? TIMEOUT_MS, HANDOVER_MS_MAX);
  await until(isCurrent, "the handover", { ...options, timeoutMs }).catch((error: unknown) => {
    throw error instanceof TimeoutError ? stale(`lacks the current committee, ${String(committee)}`) : error;
  });
  return true;
}

/**
 * SWAP-7: the swap must leave enough time to publish the secret, but not so much that the market maker can wait for a better
 * price. Returns Crema's current committee.
 */
async function requireTime(
  client: Client,
  swap: Swap,
  { signal, blocksMin = BLOCKS_MIN, blocksMax = BLOCKS_MAX, timeoutMs = TIMEOUT_MS }: TakerOptions,
): Promise<CommitteeId> {
  return withDeadline(systemClock, "the latest block", { timeoutMs, ...(signal && { signal }) }, async (ending) => {
    const { height } = await client.status({ signal: ending });
    // The status is unverified. The block proves that the height exists, and its timestamp proves that it is recent.
    for await (const { header } of client.watch({ from: height, signal: ending })) {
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
    ending.throwIfAborted();
    throw new SwapError("stale", "the latest Crema block is not available");
  });
}

/** Users can switch chains in their wallet at any time. */
async function requireChain({ provider, chainId }: SwapChain): Promise<void> {
  const given = BigInt(String(await provider.request({ method: "eth_chainId", params: [] })));
  if (given === chainId) return;
  throw new SwapError("wrong-chain", `the provider is on chain ${String(given)}, not ${String(chainId)}`);
}

async function read(
  { provider, confirmed = "latest" }: SwapChain,
  abi: Interface,
  to: string,
  name: string,
  values: readonly unknown[],
): Promise<readonly unknown[]> {
  const call = { to, data: abi.encodeFunctionData(name, values) };
  const result = String(await provider.request({ method: "eth_call", params: [call, confirmed] }));
  if (result === "0x") throw new SwapError("refused", `no contract at ${to} implements ${name}`);
  const decoded: readonly unknown[] = abi.decodeFunctionResult(name, result);
  return decoded;
}

async function allowance(chain: SwapChain, token: Hex, escrow: Hex): Promise<bigint> {
  const [value] = await read(chain, TOKEN_ABI, token, "allowance", [chain.account, escrow]);
  return BigInt(String(value));
}

/** Simulates and sends an escrow call, and waits until the leg's state has changed in a confirmed block. */
async function transact(
  chain: SwapChain,
  swap: Swap,
  leg: 0 | 1,
  name: "lock" | "release" | "close",
  rest: readonly unknown[],
  options: TakerOptions,
): Promise<void> {
  const before = name === "lock" ? "none" : "locked";
  let hash: Hash;
  try {
    hash = await send(chain, swap.legs[leg].escrow, SWAPS_ABI, name, [swap, leg, ...rest]);
  } catch (error) {
    // Another transaction may have made the same call first, possibly in a block that is not confirmed yet.
    if (await changesSoon(chain, swap, leg, before, options)) return;
    throw error;
  }
  const hasChanged = async (): Promise<boolean> => {
    if ((await legState(chain, swap, leg)) !== before) return true;
    const receipt = await chain.provider.request({ method: "eth_getTransactionReceipt", params: [hash] });
    const isFailed = typeof receipt === "object" && receipt !== null && "status" in receipt && receipt.status === "0x0";
    if (!isFailed) return false;
    if (await changesSoon(chain, swap, leg, before, options)) return true;
    throw new SwapError("refused", `transaction ${hash} failed: ${name} reverted`);
  };
  await until(hasChanged, `transaction ${hash}`, options);
}

async function changesSoon(
  chain: SwapChain,
  swap: Swap,
  leg: 0 | 1,
  before: LegState,
  { signal, pollMs = POLL_MS }: TakerOptions,
): Promise<boolean> {
  for (let poll = 0; poll < RACE_POLLS && signal?.aborted !== true; poll++) {
    if ((await legState(chain, swap, leg)) !== before) return true;
    await sleep(systemClock, pollMs, signal);
  }
  return false;
}

async function send(
  { provider, chainId, account }: SwapChain,
  to: Hex,
  abi: Interface,
  name: string,
  values: readonly unknown[],
): Promise<Hash> {
  const call = { from: account, to, data: abi.encodeFunctionData(name, values) };
  let gas: bigint;
  try {
    gas = withGasMargin(BigInt(String(await provider.request({ method: "eth_estimateGas", params: [call] }))));
  } catch (error) {
    throw new SwapError("refused", `${name} would fail: ${describeRefusal(error)}`);
  }
  // The chain id makes the wallet reject the transaction if the user has switched chains.
  const transaction = { ...call, gas: toQuantity(gas), chainId: toQuantity(chainId) };
  return toHash(String(await provider.request({ method: "eth_sendTransaction", params: [transaction] })));
}

/** Polls until `check` returns true. Throws `TimeoutError`. */
function until(
  check: () => Promise<boolean>,
  what: string,
  { signal, timeoutMs = TIMEOUT_MS, pollMs = POLL_MS }: TakerOptions,
): Promise<void> {
  return withDeadline(systemClock, what, { timeoutMs, ...(signal && { signal }) }, async (ending) => {
    while (!(await check()) && !ending.aborted) await sleep(systemClock, pollMs, ending);
  });
}
