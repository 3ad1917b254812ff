import { readFile } from "node:fs/promises";

import * as z from "zod";

import { decodeText } from "../base/codec/text.ts";
import { sendRequest } from "../base/http/request.ts";
import type { Problems } from "../base/program/problems.ts";
import { sleep, type Clock } from "../base/runtime/clock.ts";
import { reasonOf } from "../base/runtime/errors.ts";
import { isAborted } from "../base/runtime/timeLimit.ts";
import { decimal, PRICE_DECIMALS, type PairConfig } from "./config.ts";

/** Basis points in 100%. */
const BASIS_POINTS = 10_000n;

/** Returns the amount that a taker receives for `paid`, rounded down in the market maker's favour. */
export function amountFor(
  paid: bigint,
  price: bigint,
  spreadBasisPoints: number,
  decimals: { readonly paid: number; readonly got: number },
): bigint {
  const share = BASIS_POINTS - BigInt(spreadBasisPoints);
  const above = paid * price * share * 10n ** BigInt(decimals.got);
  return above / (BASIS_POINTS * 10n ** BigInt(decimals.paid + PRICE_DECIMALS));
}

const feedSchema = z.object({
  time: z.iso.datetime({ offset: true }).transform((text) => Date.parse(text)),
  prices: z.record(z.string(), z.union([z.string(), z.number().transform(String)]).transform(decimal)),
});

export interface PriceFeedOptions {
  /** A file or a URL, or null if all prices are fixed. */
  readonly source: string | null;
  readonly ageMaxMs: number;
  readonly clock: Clock;
  readonly problems: Problems;
}

const FEED = "the price feed (priceFeed)";
const POLLS_PER_AGE = 4;
const POLL_MS_MIN = 100;
const TIMEOUT_MS = 5_000;
const FEED_BYTES_MAX = 1024 * 1024;

/** Polls the prices that the operator publishes. */
export class PriceFeed {
  readonly #options: PriceFeedOptions;
  #known: z.output<typeof feedSchema> | undefined;

  constructor(options: PriceFeedOptions) {
    this.#options = options;
  }

  /** Returns undefined if the price is missing, stale, or dated too far in the future. */
  priceOf({ name, price }: Pick<PairConfig, "name" | "price">): bigint | undefined {
    if (price !== null) return price;
    const { clock, ageMaxMs } = this.#options;
    if (this.#known === undefined || Math.abs(clock.wallMs() - this.#known.time) > ageMaxMs) return undefined;
    return this.#known.prices[name];
  }

  /** Throws if a pair has no price, for example because nobody updates the feed. */
  #check(pairs: readonly Pick<PairConfig, "name" | "price">[]): void {
    const names = pairs.filter((pair) => this.priceOf(pair) === undefined).map(({ name }) => name);
    if (names.length === 0) return;
    const time = new Date(this.#known?.time ?? 0).toISOString();
    throw new Error(`it has no current price for ${names.join(", ")}; its time is ${time}`);
  }

  /** Polls the source until the signal aborts. */
  async run(pairs: readonly Pick<PairConfig, "name" | "price">[], signal: AbortSignal): Promise<void> {
    const { source, ageMaxMs, clock, problems } = this.#options;
    if (source === null) return;
    while (!signal.aborted) {
      try {
        this.#known = feedSchema.parse(JSON.parse(await readSource(source, clock, signal)));
        this.#check(pairs);
        problems.worked(FEED);
      } catch (error) {
        if (!isAborted(signal)) problems.failed(FEED, reasonOf(error));
      }
      await sleep(clock, Math.max(POLL_MS_MIN, ageMaxMs / POLLS_PER_AGE), signal);
    }
  }
}

async function readSource(source: string, clock: Clock, signal: AbortSignal): Promise<string> {
  if (!/^https?:\/\//i.test(source)) return decodeText(await readFile(source));
  const response = await sendRequest({
    url: source,
    timeoutMs: TIMEOUT_MS,
    responseBytesMax: FEED_BYTES_MAX,
    signal,
    clock,
  });
  if (response.isOk) return response.text();
  throw new Error(`the price feed returned status ${String(response.status)}`);
}
