import * as Argument from "../../base/codec/arguments.ts";
import { address, amount, optional, record, uint256, uint64 } from "../../base/codec/arguments.ts";
import type { BytesLike, IntegerLike, Like } from "../../base/codec/arguments.ts";
import { keccakHash, type Hash } from "../../base/crypto/hash.ts";
import { checkpointSource, eip1193Provider, epochLength } from "../arguments/options.ts";
import { hash, height, signal, url } from "../arguments/values.ts";
import type { Client, Network } from "../client.ts";
import * as Contract from "../swaps/contract.ts";
import type { LegState, Swap, SwapChain, SwapEnd, SwapLeg } from "../swaps/contract.ts";
import * as Outcome from "../swaps/outcome.ts";
import type { SwapOptions, SwapOutcome } from "../swaps/outcome.ts";
import * as Quote from "../swaps/quote.ts";
import type { SwapRequest, SwapSide } from "../swaps/requestQuote.ts";
import * as Taker from "../swaps/taker.ts";
import type { TakerOptions } from "../swaps/takerOptions.ts";

type Epochs = Pick<Network, "epochLength">;

const CLIENT = "a client, as createClient returns it";
const statusReader = Argument.withMethods<Client>(CLIENT, "status");
const follower = Argument.withMethods<Client>(CLIENT, "follow");

const epochs = record<Epochs>({ epochLength }, "an object such as { epochLength }");
const end = record<SwapEnd>({ key: hash, until: height }, "a swap");
const leg = record<SwapLeg>({
  chainId: uint64,
  escrow: address,
  payer: address,
  payee: address,
  token: address,
  amount: uint256,
});
const terms = record<Swap>({ legs: Argument.pair(leg), key: hash, until: height }, "a swap, as quoteSwap returns it");
const swapChain = record<SwapChain>({
  provider: eip1193Provider,
  chainId: uint64,
  escrow: address,
  account: address,
  confirmed: optional(Argument.oneOf("latest", "safe", "finalized")),
});
const side = record<SwapSide>({ chain: swapChain, token: address, amount: uint256 });
const swapRequest = record<SwapRequest>({ pays: side, gets: side }, "an object such as { pays, gets }");
const takerOptions = record<TakerOptions>({
  signal: optional(signal),
  blocksMin: optional(amount),
  blocksMax: optional(amount),
  timeoutMs: optional(amount),
  pollMs: optional(amount),
});
const swapOptions = record<SwapOptions>({ signal: optional(signal), checkpoints: optional(checkpointSource) });
const settlement = record<Pick<SwapOutcome, "call"> & { readonly proof: object }>(
  { call: Argument.oneOf("release", "close"), proof: record({}) },
  "the result of swapOutcome",
);

/**
 * Requests a quote, and waits until the market maker's leg is locked in a confirmed block. The market maker is not trusted: its
 * terms must match the request, at the same price or a better one. Your paying account signs the request, which is free and does
 * not commit you to the swap.
 */
export async function quoteSwap(
  client: Client,
  marketMaker: string | URL,
  request: Like<SwapRequest>,
  options: TakerOptions = {},
): Promise<Swap> {
  return Taker.quoteSwap(
    statusReader(client, "client"),
    url(marketMaker, "marketMaker"),
    swapRequest(request, "request"),
    takerOptions(options, "options"),
  );
}

/**
 * Locks your tokens, and waits until the lock is in a confirmed block. Does nothing if you have already locked them. Pass the chain
 * on which you pay first. If the escrow's allowance is too low, this first approves the exact amount.
 *
 * Save the terms before you call this, because the swap cannot be settled without them. Keep them even if this throws: the
 * transaction may still be mined.
 */
export async function lockSwap(
  client: Client,
  chains: readonly [Like<SwapChain>, Like<SwapChain>],
  swap: Like<Swap>,
  options: TakerOptions = {},
): Promise<void> {
  return Taker.lockSwap(
    statusReader(client, "client"),
    Argument.pair(swapChain)(chains, "chains"),
    terms(swap, "swap"),
    takerOptions(options, "options"),
  );
}

/**
 * Settles the leg on this chain with the proof from `swapOutcome`, and waits for a confirmed block. Anyone can call this, and it
 * does nothing unless the leg is locked. Call it as soon as the outcome is known.
 */
export async function endSwap(
  chain: Like<SwapChain>,
  swap: Like<Swap>,
  outcome: SwapOutcome,
  options: TakerOptions = {},
): Promise<void> {
  settlement(outcome, "outcome");
  return Taker.endSwap(swapChain(chain, "chain"), terms(swap, "swap"), outcome, takerOptions(options, "options"));
}

/** Returns the state of leg 0 or 1 in the latest confirmed block. */
export async function legState(chain: Like<SwapChain>, swap: Like<Swap>, leg: IntegerLike): Promise<LegState> {
  const index = Argument.oneOf(0, 1)(Argument.count(leg, "leg"), "leg");
  return Taker.legState(swapChain(chain, "chain"), terms(swap, "swap"), index);
}

/**
 * Publishes the secret of a swap. Call this only once both legs are locked, and never reuse a secret. Returns true if the secret
 * was confirmed in time. False does not rule out an earlier copy, so check `swapOutcome` before you refund the taker.
 */
export async function publishSecret(
  client: Client,
  network: Like<Epochs>,
  swap: Like<SwapEnd>,
  secret: BytesLike,
  options: Pick<SwapOptions, "signal"> = {},
): Promise<boolean> {
  const [checked, bytes] = [end(swap, "swap"), Argument.bytes(secret, "secret")];
  if (keccakHash(bytes) !== checked.key) throw new TypeError("the swap's key must be the hash of the secret");
  return Outcome.publishSecret(
    statusReader(client, "client"),
    epochs(network, "network"),
    checked,
    bytes,
    swapOptions(options, "options"),
  );
}

/** Waits until a swap is decided, and returns a proof of the outcome. All responses are verified, as in `Client.follow`. */
export async function swapOutcome(
  client: Client,
  network: Like<Epochs>,
  swap: Like<SwapEnd>,
  options: SwapOptions = {},
): Promise<SwapOutcome> {
  return Outcome.swapOutcome(
    follower(client, "client"),
    epochs(network, "network"),
    end(swap, "swap"),
    swapOptions(options, "options"),
  );
}

/** Returns the id under which the escrows store a swap: keccak256(abi.encode(swap)). */
export function swapId(swap: Like<Swap>): Hash {
  return Contract.swapId(terms(swap, "swap"));
}

/** Converts a swap into a value that `JSON.stringify` accepts, for sending or storing. */
export function swapToJson(swap: Like<Swap>): object {
  return Quote.swapToJson(terms(swap, "swap"));
}

/** Parses the output of `swapToJson`, or a swap in any other form that the SDK accepts. Returns undefined if it is invalid. */
export function parseSwap(value: unknown): Swap | undefined {
  try {
    return Quote.parseSwap(Quote.swapToJson(terms(value, "swap")));
  } catch {
    return Quote.parseSwap(value);
  }
}
