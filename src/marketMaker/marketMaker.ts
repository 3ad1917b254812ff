import type { Hex } from "../codec/hex.ts";
import { keccakHash, type Hash } from "../crypto/hash.ts";
import type { Confirmation } from "../lightclient/confirmation.ts";
import * as HandoverIndex from "../protocol/HandoverIndex.ts";
import { Height } from "../protocol/scalars.ts";
import { expectPresent } from "../runtime/assert.ts";
import { sleep, type Clock } from "../runtime/clock.ts";
import { ConfigError } from "../runtime/configError.ts";
import { messageOf } from "../runtime/errors.ts";
import type { Logger } from "../runtime/logger.ts";
import type { Random } from "../runtime/random.ts";
import { withoutRepeats } from "../runtime/withoutRepeats.ts";
import type { Client } from "../sdk/client.ts";
import { staleCrema } from "../sdk/service/cremaProblems.ts";
import { describeRefusal, HANDOVER_MS_MAX, swapId, type LegState, type Swap } from "../sdk/swaps/contract.ts";
import { EpochReader, NO_SIGNER } from "../sdk/swaps/epochReader.ts";
import { lastHandoverBefore, proveClosed, provePublished, type SwapOutcome } from "../sdk/swaps/outcome.ts";
import { isSignedByPayer, quoteHash, swapToJson, type QuoteSide, type SignedQuoteRequest } from "../sdk/swaps/quote.ts";
import type { MarketMakerConfig, PairConfig } from "./config.ts";
import type { EscrowChain, Side } from "./escrowChain.ts";
import { Limits, RefusalError } from "./limits.ts";
import { isSettled, nextSteps, type Sight, type Step } from "./nextSteps.ts";
import { amountFor, type PriceFeed } from "./prices.ts";
import type { SwapRecord, SwapRecords } from "./records.ts";

export interface MarketMakerPorts {
  readonly client: Pick<Client, "status" | "follow" | "submit" | "waitForFinality" | "proveTransaction">;
  readonly epochLength: bigint;
  /** The chains, by name. */
  readonly chains: ReadonlyMap<string, EscrowChain>;
  readonly account: Hex;
  readonly records: SwapRecords;
  readonly prices: Pick<PriceFeed, "priceOf">;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly observer: Observer;
}

/** Receives events for the metrics. */
export interface Observer {
  offered(): void;
  refused(code: string): void;
  ended(result: SwapResult): void;
  failed(step: string): void;
}

/** `unequal` means that only one leg was paid. This takes a fork, a resume, or a taker who returns its payment. */
export type SwapResult = "paid" | "refunded" | "abandoned" | "unequal";

type Settings = Pick<
  MarketMakerConfig,
  "pairs" | "blocks" | "quoteAgeMaxMs" | "takers" | "openMax" | "openPerStrangerMax" | "abandonedPerHourMax"
>;

/** A swap that has a record on disk. */
interface Entry {
  readonly record: SwapRecord;
  readonly chains: readonly [EscrowChain, EscrowChain];
  /** The states in the latest confirmed blocks, or undefined until they are read. */
  readonly legs: [LegState | undefined, LegState | undefined];
  /** The cached confirmation of the secret. */
  confirmed: Confirmation | undefined;
  /** When the swap was settled. It is checked once more before its record is deleted. */
  overAtMs: number | undefined;
  isLastLook: boolean;
  readonly proofs: Map<string, Promise<SwapOutcome>>;
  /** The steps in flight. */
  readonly busy: Set<string>;
  readonly failures: Map<string, { readonly count: number; readonly retryAtMs: number }>;
}

/** A requested swap that has no record yet. */
interface Inquiry {
  readonly taker: Hex;
  readonly pair: PairConfig;
  readonly amount: bigint;
}

const BEHIND_MS_MAX = 10_000;
/** The tolerated skew of a taker's clock. */
const CLOCK_DIFFERENCE_MS = 60_000;
/** How long a repeated request receives the same response. */
const ANSWER_AGE_MS = 2 * CLOCK_DIFFERENCE_MS;
/** The maximum number of stored swaps, including recently settled ones. */
export const RECORDS_MAX = 20_000;
/** How long a settled swap is kept in case a chain loses a confirmed block. */
const KEEP_MS = 600_000;
const SUBMIT_TIMEOUT_MS = 20_000;
const RETRY_MS = 500;
const RETRY_MS_MAX = 30_000;
/** Minimum time between two downloads of a completed epoch. */
const REREAD_MS = 60_000;
/** How long the market maker retries a transfer to a taker once its own tokens are safe. Anyone can still settle the leg later. */
const GIVE_UP_MS = 30 * 86_400_000;

/**
 * Quotes and settles swaps. Each swap is saved before any tokens move, and `nextSteps` derives all further actions from
 * the chains.
 */
export class MarketMaker {
  readonly #ports: MarketMakerPorts;
  readonly #settings: Settings;
  readonly #limits: Limits;
  readonly #entries = new Map<Hash, Entry>();
  readonly #inquiries = new Set<Inquiry>();
  readonly #answers = new Map<Hash, { readonly atMs: number; readonly swap: Promise<Swap> }>();
  readonly #readers = new Map<Height, EpochReader>();
  readonly #readAtMs = new WeakMap<EpochReader, number>();
  /** Why a reader's last attempt failed, until it makes progress again. */
  readonly #readFailures = new WeakMap<EpochReader, string>();
  readonly #retryLogger: Logger;
  /** The latest final block that has been read. */
  #newest = { height: Height(0n), timestamp: 0, signer: NO_SIGNER };
  readonly #stopping = new AbortController();

  constructor(ports: MarketMakerPorts, settings: Settings) {
    this.#ports = ports;
    this.#settings = settings;
    this.#retryLogger = withoutRepeats(ports.logger, ports.clock);
    this.#limits = new Limits(settings);
  }

  /** Resumes the swaps that are stored on disk. Throws `ConfigError` if one of them is on a chain that is not configured. */
  async start(): Promise<void> {
    const { client, records, epochLength, logger } = this.#ports;
    for (const record of await records.all()) this.#add(record).chains[1].sender.recover(record.nonce);
    const { height } = await client.status();
    this.#read(Height((height / epochLength) * epochLength));
    if (this.#entries.size > 0) logger.info("resuming stored swaps", { swaps: this.#entries.size });
  }

  stop(): void {
    this.#stopping.abort();
  }

  /** The swaps that are not settled yet. */
  get open(): readonly { readonly swap: Swap; readonly legs: readonly (LegState | undefined)[] }[] {
    return [...this.#entries.values()]
      .filter(({ overAtMs }) => overAtMs === undefined)
      .map(({ record, legs }) => ({ swap: record.swap, legs }));
  }

  get height(): Height {
    return this.#newest.height;
  }

  /** Whether the latest known Crema block is recent. If it is not, the time that a swap has left is unknown. */
  get isCurrent(): boolean {
    return Math.abs(this.#ports.clock.wallMs() - this.#newest.timestamp) < BEHIND_MS_MAX;
  }

  /** What keeps the market maker from quoting or settling, with the causes. */
  get problems(): readonly string[] {
    const { chains, clock } = this.#ports;
    const { timestamp } = this.#newest;
    const problems = timestamp === 0 ? [] : [...staleCrema(clock.wallMs() - timestamp, BEHIND_MS_MAX)];
    if (timestamp - clock.wallMs() >= BEHIND_MS_MAX) problems.push("this machine's clock is behind Crema's");
    for (const reader of this.#readers.values()) {
      const reason = this.#readFailures.get(reader);
      if (reason !== undefined) problems.push(`Crema's blocks above ${String(reader.above)} cannot be read: ${reason}`);
    }
    for (const chain of chains.values()) {
      const { name, blockNumber } = chain;
      if (!chain.isAlive) problems.push(`the endpoint of ${name} has no new block after ${String(blockNumber)}`);
      const { fault } = chain.sender;
      if (fault !== undefined) problems.push(`the endpoint of ${name} does not accept transactions (${fault})`);
      if (!chain.hasGas) problems.push(`the account is low on ether on ${name}`);
      if (!this.isClientReady(chain)) problems.push(`the light client on ${name} is stale, frozen or behind`);
    }
    return problems;
  }

  /** SWAP-6: whether the chain's light client can settle new swaps, or may still be waiting for a recent handover. */
  isClientReady(chain: EscrowChain): boolean {
    const isHandingOver = this.#ports.clock.wallMs() - this.#newest.signer.sinceMs < HANDOVER_MS_MAX;
    return this.#canSettle(chain) || (chain.isClientLive && isHandingOver);
  }

  #canSettle({ isClientLive, committee }: EscrowChain): boolean {
    return isClientLive && committee >= this.#newest.signer.committee;
  }

  /** Polls a chain, and advances the open swaps if it has a new confirmed block. */
  async look(chain: EscrowChain): Promise<void> {
    const sides = [...this.#entries.values()].flatMap((entry) =>
      ([0, 1] as const).flatMap((leg): (Side & { readonly entry: Entry })[] => {
        const state = entry.legs[leg];
        const hasEnded = state === "released" || state === "refunded";
        return entry.chains[leg] === chain && !hasEnded ? [{ id: entry.record.id, leg, entry }] : [];
      }),
    );
    const states = await chain.look(sides);
    if (states === undefined) return;
    for (const side of sides) {
      const { entry, leg } = side;
      entry.legs[leg] = states.get(side);
      // A late lock reopens a swap that seemed to be over.
      if (entry.legs[leg] === "locked") entry.overAtMs = undefined;
      // Every refund counts as abandoned, because a taker who locks too late costs as much as one who never locks.
      if (leg === 1 && entry.legs[1] === "refunded" && !entry.isLastLook) {
        this.#limits.abandoned(entry.record.swap.legs[0].payer, this.#ports.clock.monotonicMs());
      }
    }
    this.step();
  }

  /** Starts the next steps of all open swaps. */
  step(): void {
    if (this.#stopping.signal.aborted) return;
    const nowMs = this.#ports.clock.monotonicMs();
    for (const entry of this.#entries.values()) {
      if (entry.overAtMs === undefined) for (const next of this.#nextSteps(entry)) this.#perform(entry, next, nowMs);
      else if (nowMs - entry.overAtMs >= KEEP_MS) this.#lookAgain(entry);
    }
    this.#forgetReaders();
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
      const swap = this.#offer(request);
      this.#answers.set(hash, { atMs: nowMs, swap });
      // Rejections are not cached, because the same request may succeed later.
      swap.catch(() => this.#answers.delete(hash));
      return await swap;
    } catch (error) {
      observer.refused(error instanceof RefusalError ? error.code : "not-ready");
      throw error;
    }
  }

  async #offer({ pays, gets }: SignedQuoteRequest): Promise<Swap> {
    const { pair, chains } = this.#pairFor(pays, gets);
    const amount = this.#amountFor(pair, chains, pays.amount);
    if (amount < gets.amount || amount === 0n) {
      throw new RefusalError("price", `you would get ${String(amount)}`, { amount: String(amount) });
    }
    const inquiry: Inquiry = { taker: pays.account, pair, amount };
    this.#requireRoom(inquiry, chains);
    this.#inquiries.add(inquiry);
    try {
      if ((await chains[0].holdingOf(pays.token, pays.account)) < pays.amount) {
        throw new RefusalError("no-tokens", "your token balance is too low");
      }
      const { swap, secret } = this.#termsOf(pays, { ...gets, amount }, chains);
      await this.#lock(swap, secret, chains[1]);
      return swap;
    } finally {
      this.#inquiries.delete(inquiry);
    }
  }

  #pairFor(pays: QuoteSide, gets: QuoteSide): { pair: PairConfig; chains: readonly [EscrowChain, EscrowChain] } {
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

  #amountFor(pair: PairConfig, [from, to]: readonly [EscrowChain, EscrowChain], paid: bigint): bigint {
    const price = this.#ports.prices.priceOf(pair);
    if (price === undefined) throw notReady("no current price is available");
    const decimals = { paid: from.decimalsOf(pair.paysToken), got: to.decimalsOf(pair.getsToken) };
    return amountFor(paid, price, pair.spreadBasisPoints, decimals);
  }

  #requireRoom(inquiry: Inquiry, chains: readonly [EscrowChain, EscrowChain]): void {
    const [, chain] = chains;
    const { taker, pair, amount } = inquiry;
    const unit = (tokens: bigint): bigint => (tokens * 10n ** BigInt(chain.decimalsOf(pair.getsToken))) / 10n ** 18n;
    const [least, most] = [unit(pair.amountMin), unit(pair.amountMax)];
    if (amount < least) {
      throw new RefusalError("too-little", `the minimum per swap is ${String(least)}`, { amount: String(least) });
    }
    if (amount > most) {
      throw new RefusalError("too-much", `the maximum per swap is ${String(most)}`, { amount: String(most) });
    }
    const active = [...this.#entries.values()].filter(({ overAtMs }) => overAtMs === undefined);
    // A token can reject transfers to a taker forever, so swaps that only wait for such a transfer must not use up the limits.
    const atRisk = active.filter(isAtRisk);
    const takers = [
      ...atRisk.map(({ record }) => record.swap.legs[0].payer),
      ...[...this.#inquiries].map((each) => each.taker),
    ];
    this.#limits.check(taker, takers, this.#ports.clock.monotonicMs());
    if (this.#entries.size + this.#inquiries.size >= RECORDS_MAX) throw notReady("too many recent swaps are stored");
    if (!this.isCurrent) throw notReady("no recent Crema block is available");
    if (!chains.every(({ isAlive }) => isAlive)) throw notReady("one of the chains is stalled");
    if (!chains.every((each) => this.isClientReady(each))) throw notReady("a light client is stale or frozen");
    if (!chains.every(({ hasGas }) => hasGas)) throw notReady("the market maker is low on ether for gas");

    const sum = (amounts: readonly bigint[]): bigint => amounts.reduce((total, each) => total + each, 0n);
    const own = atRisk.filter(
      ({ chains, record }) => chains[1] === chain && record.swap.legs[1].token === pair.getsToken,
    );
    const amountsOf = (entries: readonly Entry[]): bigint[] => entries.map(({ record }) => record.swap.legs[1].amount);
    const asked = sum([...this.#inquiries].filter((each) => each.pair === pair).map((each) => each.amount));
    // Tokens that a taker has received still count until the market maker is paid.
    const locked = sum(amountsOf(own.filter(({ record }) => record.swap.legs[0].token === pair.paysToken)));
    // The balance still includes the tokens of pending locks.
    const coming = sum(amountsOf(own.filter(({ legs }) => legs[1] === undefined || legs[1] === "none")));
    if (locked + asked + amount > unit(pair.lockedMax) || coming + asked + amount > chain.balanceOf(pair.getsToken)) {
      throw new RefusalError("too-much", "not enough liquidity is available", {}, RETRY_MS_MAX);
    }
  }

  #termsOf(
    pays: QuoteSide,
    gets: QuoteSide,
    [from, to]: readonly [EscrowChain, EscrowChain],
  ): { readonly swap: Swap; readonly secret: Uint8Array } {
    const { account, random, epochLength } = this.#ports;
    const secret = random.bytes(32);
    const sideOf = ({ chainId, token, amount }: QuoteSide, { escrow }: EscrowChain, payer: Hex, payee: Hex) => {
      return { chainId, escrow, payer, payee, token, amount };
    };
    const legs = [sideOf(pays, from, pays.account, account), sideOf(gets, to, account, gets.account)] as const;
    const until = endFrom(this.height, epochLength, BigInt(this.#settings.blocks));
    return { swap: { legs, key: keccakHash(secret), until }, secret };
  }

  /** SWAP-4: the secret and the terms are on disk before the lock is sent. */
  async #lock(swap: Swap, secret: Uint8Array, chain: EscrowChain): Promise<void> {
    const { records, observer, logger, clock } = this.#ports;
    const id = swapId(swap);
    const call = await chain.sender.estimate(chain.callFor(swap, 1, "lock")).catch((error: unknown) => {
      throw notReady(`the market maker cannot lock: ${describeRefusal(error)}`);
    });
    const nonce = chain.sender.reserve(`${id}:1`);
    if (nonce === undefined) throw notReady("the market maker has just started");
    const record = { id, swap, secret, nonce, quotedAtMs: clock.wallMs() };
    await records.put(record);
    const entry = this.#add(record);
    entry.legs[0] = entry.legs[1] = "none";
    observer.offered();
    logger.debug("swap offered", { swap: id, taker: swap.legs[0].payer, until: swap.until });
    // The sender retries in the background until the swap expires.
    void chain.sender.send(nonce, call, () => this.height < swap.until);
  }

  #add(record: SwapRecord): Entry {
    const { epochLength, chains } = this.#ports;
    const { swap, id } = record;
    const [from, to] = swap.legs.map((leg) => {
      const chain = [...chains.values()].find(
        ({ chainId, escrow }) => chainId === leg.chainId && escrow === leg.escrow,
      );
      if (chain !== undefined) return chain;
      const missing = `chain ${String(leg.chainId)} with the escrow ${leg.escrow}`;
      throw new ConfigError([
        `chains: the stored swap ${id} needs ${missing}; keep it listed until its swaps are deleted`,
      ]);
    });
    const entry: Entry = {
      record,
      legs: [undefined, undefined],
      isLastLook: false,
      chains: [expectPresent(from, "a chain"), expectPresent(to, "a chain")],
      confirmed: undefined,
      overAtMs: undefined,
      proofs: new Map(),
      busy: new Set(),
      failures: new Map(),
    };
    this.#entries.set(id, entry);
    this.#read(lastHandoverBefore(swap.until, epochLength));
    return entry;
  }

  #read(above: Height): EpochReader {
    const { client, epochLength } = this.#ports;
    const known = this.#readers.get(above);
    if (known !== undefined) return known;
    const reader = new EpochReader(client, above, epochLength);
    this.#readers.set(above, reader);
    this.#readAtMs.set(reader, this.#ports.clock.monotonicMs());
    reader.onProgress(() => {
      const { height, timestamp, signer, handover } = reader;
      this.#readFailures.delete(reader);
      if (timestamp >= this.#newest.timestamp) this.#newest = { height, timestamp, signer };
      // Follow the chain into the next epoch.
      if (height === handover && height === this.height) this.#read(handover);
      this.step();
    });
    void this.#readOn(reader);
    return reader;
  }

  async #readOn(reader: EpochReader): Promise<void> {
    const { clock } = this.#ports;
    const { signal } = this.#stopping;
    while (!signal.aborted && !reader.isWhole) {
      try {
        await reader.read(signal);
      } catch (error) {
        this.#readFailures.set(reader, messageOf(error));
        this.#retryLogger.warn("failed to read namespace 0; retrying", { above: reader.above, error });
        await sleep(clock, RETRY_MS_MAX / 10, signal);
      }
    }
  }

  /** Keeps only the current epoch and the epochs of open swaps in memory. */
  #forgetReaders(): void {
    const { epochLength } = this.#ports;
    const needed = new Set(
      [...this.#entries.values()]
        .filter(({ overAtMs }) => overAtMs === undefined)
        .map(({ record }) => lastHandoverBefore(record.swap.until, epochLength)),
    );
    for (const [above, reader] of this.#readers) {
      if (!needed.has(above) && reader.isWhole) this.#readers.delete(above);
    }
  }

  #nextSteps({ record, legs, chains }: Entry): readonly Step[] {
    // Avoid downloading an old epoch if the legs alone determine the result.
    if (legs.includes(undefined)) return [];
    if (isSettled(legs)) return [{ kind: "over" }];
    const { epochLength } = this.#ports;
    const reader = this.#read(lastHandoverBefore(record.swap.until, epochLength));
    const sight: Sight = {
      legs,
      height: reader.height,
      // Only the first occurrence matters, and the response to a submission may refer to a later one.
      secretAt: reader.published(record.swap.key)?.height,
      canBeLocked: chains[1].sender.isUnused(record.nonce),
    };
    return nextSteps(record.swap, sight, epochLength);
  }

  #perform(entry: Entry, next: Step, nowMs: number): void {
    if (next.kind !== "over") entry.isLastLook = false;
    switch (next.kind) {
      case "publish":
        if (this.#mayPublish(entry)) void this.#attempt(entry, "publish", nowMs, () => this.#publish(entry));
        return;
      case "end":
        if (this.#shouldGiveUp(entry)) {
          const terms = JSON.stringify(swapToJson(entry.record.swap));
          this.#ports.logger.warn("giving up on a transfer to a taker", { swap: entry.record.id, terms });
          this.#forget(entry);
          return;
        }
        void this.#attempt(entry, `${next.call} ${String(next.leg)}`, nowMs, (failures) =>
          this.#end(entry, next.leg, next.call, failures),
        );
        return;
      case "over":
        this.#over(entry, nowMs);
    }
  }

  #mayPublish({ record, legs, chains, confirmed }: Entry): boolean {
    if (!this.isCurrent || this.height >= record.swap.until) return false;
    // The secret is already final, and the reader is about to reach it.
    if (confirmed !== undefined && confirmed.header.height > this.height) return false;
    if (legs.includes("released")) return true;
    // `until` is a height, so without an age limit a stall of Crema would give the taker a free option on the price.
    const isFresh = this.#ports.clock.wallMs() - record.quotedAtMs <= this.#settings.quoteAgeMaxMs;
    return isFresh && chains.every((chain) => this.#canSettle(chain));
  }

  #shouldGiveUp(entry: Entry): boolean {
    const ageMs = this.#ports.clock.wallMs() - entry.record.quotedAtMs;
    return !isAtRisk(entry) && entry.failures.size > 0 && ageMs > GIVE_UP_MS;
  }

  /** Runs one attempt of a step at a time, with exponential backoff after failures. */
  async #attempt(entry: Entry, name: string, nowMs: number, work: (failures: number) => Promise<void>): Promise<void> {
    const { clock, logger, observer } = this.#ports;
    const { busy, failures, record } = entry;
    const { count = 0, retryAtMs = 0 } = failures.get(name) ?? {};
    if (busy.has(name) || nowMs < retryAtMs) return;
    busy.add(name);
    try {
      await work(count);
      failures.delete(name);
    } catch (error) {
      const pauseMs = Math.min(RETRY_MS * 2 ** count, RETRY_MS_MAX);
      failures.set(name, { count: count + 1, retryAtMs: clock.monotonicMs() + pauseMs });
      observer.failed(name.replace(/ .*/, ""));
      logger.warn("a swap step failed; retrying", {
        swap: record.id,
        step: name,
        attempt: count + 1,
        reason: describeRefusal(error),
      });
    } finally {
      busy.delete(name);
    }
  }

  /** SWAP-3: called only once both legs are locked in confirmed blocks. A secret that arrives late pays neither leg. */
  async #publish(entry: Entry): Promise<void> {
    const { client } = this.#ports;
    const { confirmation } = await client.submit(HandoverIndex.LISTED, entry.record.secret, {
      timeoutMs: SUBMIT_TIMEOUT_MS,
    });
    entry.confirmed = confirmation;
    this.step();
  }

  async #end(entry: Entry, leg: 0 | 1, call: "release" | "close" | "giveBack", failures: number): Promise<void> {
    const { record, chains, legs } = entry;
    const chain = chains[leg];
    const key = `${record.id}:${String(leg)}`;
    if (chain.sender.isPending(key)) return;
    const reader = this.#read(lastHandoverBefore(record.swap.until, this.#ports.epochLength));
    // Retries cycle through the available proofs. A checkpoint works if the light client has moved on to another committee, and
    // `close` works if the nodes do not return a usable confirmation of the secret.
    const isByCheckpoint = failures % 2 === 1;
    const name = call === "release" && reader.isWhole && failures % 4 >= 2 ? "close" : call;
    try {
      const rest =
        name === "giveBack" ? [] : [(await this.#prove(entry, name, isByCheckpoint ? chain : undefined)).proof];
      await chain.transact(key, chain.callFor(record.swap, leg, name, rest), () => legs[leg] === "locked");
    } catch (error) {
      // A resume may have replaced the cached blocks, and a reader that has finished its epoch would never notice.
      entry.confirmed = undefined;
      const ageMs = this.#ports.clock.monotonicMs() - (this.#readAtMs.get(reader) ?? 0);
      const isCached = reader.isWhole && this.#readers.get(reader.above) === reader;
      if (isCached && failures % 4 === 3 && ageMs >= REREAD_MS && isAtRisk(entry)) this.#readers.delete(reader.above);
      throw error;
    }
  }

  /** Both legs share one proof, unless it depends on one chain's checkpoints. */
  #prove(entry: Entry, call: "release" | "close", chain: EscrowChain | undefined): Promise<SwapOutcome> {
    const { client, epochLength } = this.#ports;
    const { record, proofs } = entry;
    const { swap } = record;
    const name = `${call} ${chain?.name ?? ""}`;
    const known = proofs.get(name);
    if (known !== undefined) return known;
    const options = chain === undefined ? {} : { checkpoints: chain.checkpoints };
    const reader = this.#read(lastHandoverBefore(swap.until, epochLength));
    const prove = async (): Promise<SwapOutcome> => {
      if (call === "close") return proveClosed(client, reader.tree, swap, options);
      const published = reader.published(swap.key);
      entry.confirmed ??= await client.waitForFinality(
        HandoverIndex.LISTED,
        expectPresent(published, "the published secret").hash,
        { timeoutMs: SUBMIT_TIMEOUT_MS },
      );
      return provePublished(client, entry.confirmed, options);
    };
    // Proofs go stale, so the next retry builds a new one.
    const proof = prove().finally(() => {
      this.#ports.clock.setTimer(RETRY_MS / 2, () => proofs.delete(name));
    });
    proofs.set(name, proof);
    return proof;
  }

  #over(entry: Entry, nowMs: number): void {
    const { logger, observer } = this.#ports;
    const { record, legs } = entry;
    if (entry.isLastLook) {
      this.#forget(entry);
      return;
    }
    entry.overAtMs = nowMs;
    const result = resultOf(legs);
    observer.ended(result);
    if (result === "unequal")
      logger.error("only one leg of a swap was paid", { swap: record.id, legs: legs.join(", ") });
    else logger.info(`swap ${result}`, { swap: record.id });
  }

  #forget({ record: { id } }: Entry): void {
    const { records, logger } = this.#ports;
    this.#entries.delete(id);
    records.delete(id).catch((error: unknown) => {
      logger.warn("failed to delete a swap record", { swap: id, error });
    });
  }

  /** Reads both legs again, in case a chain has lost a block since the swap was settled. */
  #lookAgain(entry: Entry): void {
    [entry.overAtMs, entry.isLastLook] = [undefined, true];
    entry.legs.fill(undefined);
  }
}

function notReady(message: string): RefusalError {
  return new RefusalError("not-ready", message, {}, 1_000);
}

/** Whether the market maker has neither been paid nor refunded yet. */
function isAtRisk({ legs: [taker, own] }: Entry): boolean {
  return taker !== "released" && own !== "refunded";
}

function resultOf([taker, own]: readonly (LegState | undefined)[]): SwapResult {
  if (taker === "released" && own === "released") return "paid";
  if (taker === "released" || own === "released") return "unequal";
  return taker === "none" ? "abandoned" : "refunded";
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
