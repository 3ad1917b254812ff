import type { Hex } from "../base/codec/hex.ts";
import type { Clock } from "../base/runtime/clock.ts";
import type { Logger } from "../base/runtime/logger.ts";
import type { Random } from "../base/runtime/random.ts";
import type { Height } from "../protocol/scalars.ts";
import type { Client } from "../sdk/client.ts";
import type { LegState, Swap } from "../sdk/swaps/contract.ts";
import type { SignedQuoteRequest } from "../sdk/swaps/quote.ts";
import { Book } from "./book.ts";
import type { MarketMakerConfig } from "./config.ts";
import { Epochs } from "./epochs.ts";
import type { EscrowChain } from "./escrowChain.ts";
import { Limits, type LimitSettings } from "./limits.ts";
import type { Observer } from "./observer.ts";
import type { PriceFeed } from "./prices.ts";
import { ENDING, Quotes, type QuoteSettings } from "./quotes.ts";
import type { SwapRecords } from "./records.ts";
import { Settlement } from "./settlement.ts";

export interface MarketMakerPorts {
  readonly client: Pick<Client, "status" | "follow" | "submit" | "waitForFinality" | "proveTransaction">;
  readonly epochLength: bigint;
  /** The height at which the deployment ends, if L1 has set one. */
  readonly lastHeight?: () => Height | undefined;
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

type Settings = QuoteSettings & LimitSettings & Pick<MarketMakerConfig, "quoteAgeMaxMs">;

/**
 * Quotes and settles swaps. Each swap is saved before any tokens move, and `nextSteps` derives all further actions from
 * the chains.
 */
export class MarketMaker {
  readonly epochs: Epochs;
  readonly #ports: MarketMakerPorts;
  readonly #book: Book;
  readonly #quotes: Quotes;
  readonly #settlement: Settlement;
  readonly #stopping = new AbortController();

  constructor(ports: MarketMakerPorts, settings: Settings) {
    const { signal } = this.#stopping;
    const { quoteAgeMaxMs } = settings;
    const epochs = new Epochs({ ...ports, signal, onProgress: () => this.#settlement.step() });
    const book = new Book({ ...ports, epochs });
    const limits = new Limits(settings);
    this.epochs = epochs;
    this.#ports = ports;
    this.#book = book;
    this.#quotes = new Quotes({ ...ports, book, epochs, limits }, settings);
    this.#settlement = new Settlement({ ...ports, book, epochs, limits, quoteAgeMaxMs, signal });
  }

  /** Resumes the swaps that are stored on disk. Throws `ConfigError` if one of them is on a chain that is not configured. */
  async start(): Promise<void> {
    await this.#book.load();
    await this.epochs.start();
    if (this.#book.size > 0) this.#ports.logger.info("resuming stored swaps", { swaps: this.#book.size });
  }

  stop(): void {
    this.#stopping.abort();
  }

  /** The swaps that are not settled yet. */
  get open(): readonly { readonly swap: Swap; readonly legs: readonly (LegState | undefined)[] }[] {
    return this.#book.open.map(({ record, legs }) => ({ swap: record.swap, legs }));
  }

  /** What keeps the market maker from quoting or settling, with the causes. */
  get problems(): readonly string[] {
    const problems = [...(this.#quotes.isTooLate ? [ENDING] : []), ...this.epochs.problems];
    for (const chain of this.#ports.chains.values()) {
      const { name, blockNumber } = chain;
      if (!chain.isAlive) problems.push(`the endpoint of ${name} has no new block after ${String(blockNumber)}`);
      const { fault } = chain.sender;
      if (fault !== undefined) problems.push(`the endpoint of ${name} does not accept transactions (${fault})`);
      if (!chain.hasGas) problems.push(`the account is low on ether on ${name}`);
      if (!this.epochs.isClientReady(chain)) problems.push(`the light client on ${name} is stale, frozen or behind`);
    }
    return problems;
  }

  /** Answers a taker's request with the terms of a new swap. Throws `RefusalError`. */
  offer(request: SignedQuoteRequest): Promise<Swap> {
    return this.#quotes.offer(request);
  }

  /** Polls a chain, and advances the open swaps if it has a new confirmed block. */
  look(chain: EscrowChain): Promise<void> {
    return this.#settlement.look(chain);
  }
}
