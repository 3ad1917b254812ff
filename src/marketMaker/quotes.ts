import type { Hex } from "../base/codec/hex.ts";
import { keccakHash, type Hash } from "../base/crypto/hash.ts";
import { expectPresent } from "../base/runtime/assert.ts";
import type { Clock } from "../base/runtime/clock.ts";
import type { Logger } from "../base/runtime/logger.ts";
import type { Random } from "../base/runtime/random.ts";
import { Height } from "../protocol/scalars.ts";
import { describeRefusal, swapId, type Swap } from "../sdk/swaps/contract.ts";
import { isSignedByPayer, quoteHash, type QuoteSide, type SignedQuoteRequest } from "../sdk/swaps/quote.ts";
import { isAtRisk, type Book, type Entry, type LegChains } from "./book.ts";
import type { MarketMakerConfig, PairConfig } from "./config.ts";
import type { Epochs } from "./epochs.ts";
import type { EscrowChain } from "./escrowChain.ts";
import { notReady, RefusalError, type Limits } from "./limits.ts";
import type { Observer } from "./observer.ts";
import { amountFor, type PriceFeed } from "./prices.ts";

export interface QuotesPorts {
  readonly book: Book;
  readonly epochs: Epochs;
  readonly limits: Limits;
  readonly chains: ReadonlyMap<string, EscrowChain>;
  readonly prices: Pick<PriceFeed, "priceOf">;
  readonly account: Hex;
  readonly epochLength: bigint;
  readonly lastHeight?: () => Height | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly observer: Observer;
}

export type QuoteSettings = Pick<MarketMakerConfig, "pairs" | "blocks">;

/** A requested swap that has no record yet. */
interface Inquiry {
  readonly taker: Hex;
  readonly pair: PairConfig;
  readonly amount: bigint;
}

/** The tolerated skew of a taker's clock. */
const CLOCK_DIFFERENCE_MS = 60_000;
/** How long a repeated request receives the same response. */
const ANSWER_AGE_MS = 2 * CLOCK_DIFFERENCE_MS;
/** The maximum number of stored swaps, including recently settled ones. */
export const RECORDS_MAX = 20_000;
const LIQUIDITY_RETRY_MS = 30_000;
export const ENDING = "this deployment of Crema is ending";

/** Decides whether to accept a taker's request, sets the terms, and locks the market maker's leg. */
export class Quotes {
  readonly #ports: QuotesPorts;
  readonly #settings: QuoteSettings;
  readonly #inquiries = new Set<Inquiry>();
  readonly #answers = new Map<Hash, { readonly atMs: number; readonly swap: Promise<Swap> }>();

  constructor(ports: QuotesPorts, settings: QuoteSettings) {
    this.#ports = ports;
    this.#settings = settings;
  }

  /**
   * Locks the market maker's leg of a new swap, and returns the terms without waiting for the transaction. Repeating a
   * request returns the same swap. Throws `RefusalError`.
   */
  async offer(request: SignedQuoteRequest): Promise<Swap> {
    const { clock, observer } = this.#ports;
    const nowMs = clock.wallMs();
    for (const [hash, { atMs }] of this.#answers) {
      if (nowMs - atMs < ANSWER_AGE_MS) break;
      this.#answers.delete(hash);
    }
    try {
      if (!isSignedByPayer(request)) {
        throw new RefusalError("wrong-signature", "the request is not signed by the paying account");
      }
      if (Math.abs(nowMs - request.time) > CLOCK_DIFFERENCE_MS) {
        throw new RefusalError("wrong-time", "the request is too old, or the clock is wrong", { time: nowMs });
      }
      const hash = quoteHash(request);
      const known = this.#answers.get(hash);
      if (known !== undefined) return await known.swap;
      const swap = this.#quote(request);
      this.#answers.set(hash, { atMs: nowMs, swap });
      // Rejections are not cached, because the same request may succeed later.
      swap.catch(() => this.#answers.delete(hash));
      return await swap;
    } catch (error) {
      observer.refused(error instanceof RefusalError ? error.code : "not-ready");
      throw error;
    }
  }

  /** END-5: whether a new swap's window would reach beyond the deployment's last block. */
  get isTooLate(): boolean {
    const { epochs, epochLength, lastHeight } = this.#ports;
    const last = lastHeight?.();
    return last !== undefined && endFrom(epochs.height, epochLength, BigInt(this.#settings.blocks)) > last;
  }

  async #quote({ pays, gets }: SignedQuoteRequest): Promise<Swap> {
    const { pair, chains } = this.#pairFor(pays, gets);
    const amount = this.#amountFor(pair, chains, pays.amount);
    if (amount < gets.amount || amount === 0n) {
      throw new RefusalError("price", `you would get ${String(amount)}`, { amount: String(amount) });
    }
    const inquiry: Inquiry = { taker: pays.account, pair, amount };
    this.#admit(inquiry, chains);
    this.#inquiries.add(inquiry);
    try {
      if ((await chains[0].holdingOf(pays.token, pays.account)) < pays.amount) {
        throw new RefusalError("no-tokens", "your token balance is too low");
      }
      // The chain has moved on while the balance was read.
      if (this.isTooLate) throw notReady(ENDING);
      const { swap, secret } = this.#termsOf(pays, { ...gets, amount }, chains);
      await this.#lock(swap, secret, chains[1]);
      return swap;
    } finally {
      this.#inquiries.delete(inquiry);
    }
  }

  #pairFor(pays: QuoteSide, gets: QuoteSide): { pair: PairConfig; chains: LegChains } {
    for (const pair of this.#settings.pairs) {
      const chains = [pair.paysChain, pair.getsChain].map((name) =>
        expectPresent(this.#ports.chains.get(name), "a chain of a pair"),
      );
      const [from, to] = chains;
      if (from?.chainId !== pays.chainId || to?.chainId !== gets.chainId) continue;
      if (pair.paysToken === pays.token && pair.getsToken === gets.token) return { pair, chains: [from, to] };
    }
    throw new RefusalError("unknown-pair", "this market maker does not swap these tokens between these chains");
  }

  #amountFor(pair: PairConfig, [from, to]: LegChains, paid: bigint): bigint {
    const price = this.#ports.prices.priceOf(pair);
    if (price === undefined) throw notReady("no current price is available");
    const decimals = { paid: from.decimalsOf(pair.paysToken), got: to.decimalsOf(pair.getsToken) };
    return amountFor(paid, price, pair.spreadBasisPoints, decimals);
  }

  /** Throws `RefusalError` unless the market maker can take on this swap now. */
  #admit(inquiry: Inquiry, chains: LegChains): void {
    const { book, limits, clock } = this.#ports;
    requireSize(inquiry, chains[1]);
    // A token can reject transfers to a taker forever, so swaps that only wait for such a transfer must not use up the limits.
    const atRisk = book.open.filter(isAtRisk);
    const takers = [
      ...atRisk.map(({ record }) => record.swap.legs[0].payer),
      ...[...this.#inquiries].map((each) => each.taker),
    ];
    limits.check(inquiry.taker, takers, clock.monotonicMs());
    this.#requireReady(chains);
    this.#requireLiquidity(inquiry, chains[1], atRisk);
  }

  #requireReady(chains: LegChains): void {
    const { book, epochs } = this.#ports;
    if (book.size + this.#inquiries.size >= RECORDS_MAX) throw notReady("too many recent swaps are stored");
    if (this.isTooLate) throw notReady(ENDING);
    if (!epochs.isCurrent) throw notReady("no recent Crema block is available");
    if (!chains.every(({ isAlive }) => isAlive)) throw notReady("one of the chains is stalled");
    if (!chains.every((each) => epochs.isClientReady(each))) throw notReady("a light client is stale or frozen");
    if (!chains.every(({ hasGas }) => hasGas)) throw notReady("the market maker is low on ether for gas");
  }

  #requireLiquidity({ pair, amount }: Inquiry, chain: EscrowChain, atRisk: readonly Entry[]): void {
    const own = atRisk.filter(
      ({ chains, record }) => chains[1] === chain && record.swap.legs[1].token === pair.getsToken,
    );
    const amountsOf = (entries: readonly Entry[]): bigint[] => entries.map(({ record }) => record.swap.legs[1].amount);
    const asked = sum([...this.#inquiries].filter((each) => each.pair === pair).map((each) => each.amount));
    // Tokens that a taker has received still count until the market maker is paid.
    const locked = sum(amountsOf(own.filter(({ record }) => record.swap.legs[0].token === pair.paysToken)));
    // The balance still includes the tokens of pending locks.
    const coming = sum(amountsOf(own.filter(({ legs }) => legs[1] === undefined || legs[1] === "none")));
    const lockedMax = inUnits(pair.lockedMax, pair, chain);
    if (locked + asked + amount > lockedMax || coming + asked + amount > chain.balanceOf(pair.getsToken)) {
      throw new RefusalError("too-much", "not enough liquidity is available", {}, LIQUIDITY_RETRY_MS);
    }
  }

  #termsOf(
    pays: QuoteSide,
    gets: QuoteSide,
    [from, to]: LegChains,
  ): { readonly swap: Swap; readonly secret: Uint8Array } {
    const { account, random, epochs, epochLength } = this.#ports;
    const secret = random.bytes(32);
    const sideOf = ({ chainId, token, amount }: QuoteSide, { escrow }: EscrowChain, payer: Hex, payee: Hex) => {
      return { chainId, escrow, payer, payee, token, amount };
    };
    const legs = [sideOf(pays, from, pays.account, account), sideOf(gets, to, account, gets.account)] as const;
    const until = endFrom(epochs.height, epochLength, BigInt(this.#settings.blocks));
    return { swap: { legs, key: keccakHash(secret), until }, secret };
  }

  /** SWAP-4: the secret and the terms are on disk before the lock is sent. */
  async #lock(swap: Swap, secret: Uint8Array, chain: EscrowChain): Promise<void> {
    const { book, epochs, observer, logger, clock } = this.#ports;
    const id = swapId(swap);
    const call = await chain.sender.estimate(chain.callFor(swap, 1, "lock")).catch((error: unknown) => {
      throw notReady(`the market maker cannot lock: ${describeRefusal(error)}`);
    });
    const nonce = chain.sender.reserve(`${id}:1`);
    if (nonce === undefined) throw notReady("the market maker has just started");
    await book.add({ id, swap, secret, nonce, quotedAtMs: clock.wallMs() });
    observer.offered();
    logger.debug("swap offered", { swap: id, taker: swap.legs[0].payer, until: swap.until });
    // The sender retries in the background until the swap expires.
    void chain.sender.send(nonce, call, () => epochs.height < swap.until);
  }
}

function requireSize({ pair, amount }: Inquiry, chain: EscrowChain): void {
  const [least, most] = [inUnits(pair.amountMin, pair, chain), inUnits(pair.amountMax, pair, chain)];
  if (amount < least) {
    throw new RefusalError("too-little", `the minimum per swap is ${String(least)}`, { amount: String(least) });
  }
  if (amount > most) {
    throw new RefusalError("too-much", `the maximum per swap is ${String(most)}`, { amount: String(most) });
  }
}

/** Converts an amount from the settings, which has 18 decimals, to units of the token that the market maker pays. */
function inUnits(tokens: bigint, { getsToken }: PairConfig, chain: EscrowChain): bigint {
  return (tokens * 10n ** BigInt(chain.decimalsOf(getsToken))) / 10n ** 18n;
}

function sum(amounts: readonly bigint[]): bigint {
  return amounts.reduce((total, each) => total + each, 0n);
}

/**
 * Chooses `until` for a new swap. A secret is valid only after the last handover below `until`, so the window must not
 * span a handover. It is cut short at the next handover or, if that leaves too little time, moved into the next epoch.
 */
export function endFrom(height: Height, epochLength: bigint, blocks: bigint): Height {
  const handover = (height / epochLength + 1n) * epochLength;
  const left = handover - height;
  if (left >= blocks) return Height(height + blocks);
  return Height(left >= blocks / 2n ? handover : handover + blocks);
}
