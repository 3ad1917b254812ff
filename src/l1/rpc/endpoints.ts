import { agreedValue, comparisonKey, quorumOf } from "./agreement.ts";
import { toHeight, type Check, type EndpointHealth, type EndpointOptions } from "./endpoint.ts";
import { EndpointPool, type Answered } from "./endpointPool.ts";
import { L1DataError, type EndpointFailure } from "./l1Errors.ts";
import { Repeater, type RepeaterOptions } from "./repeater.ts";
import type { RpcAnswer } from "./rpcRequest.ts";

/** The number of endpoints is limited because a request may go to all of them. */
export const ENDPOINTS_MAX = 8;

export interface EndpointsOptions extends EndpointOptions, RepeaterOptions {
  /** HTTP JSON-RPC URLs, in order of preference. */
  readonly urls: readonly string[];
  /** EP-1: with three or more endpoints, require a majority to agree. Otherwise the first response is used. */
  readonly agreement?: boolean;
}

/** An endpoint is lagging if it is more than two L1 epochs behind. */
const LAG_MAX_BLOCKS = 64n;
/** How long the newest block number is cached. */
const HEAD_AGE_MS = 250;
/**
 * Methods that take a block, with the index of that parameter. `latest` is replaced by the number of the newest block that enough
 * endpoints have, so endpoints that are one block apart give the same answer.
 */
const AT_BLOCK: ReadonlyMap<string, number> = new Map([
  ["eth_getBlockByNumber", 0],
  ["eth_call", 1],
  ["eth_getTransactionCount", 1],
  ["eth_getBalance", 1],
  ["eth_getCode", 1],
  ["eth_estimateGas", 1],
]);
const DISAGREEMENT: EndpointFailure = { endpoint: "quorum", reason: "endpoints do not agree", fault: "lacks" };

/**
 * Combines several L1 endpoints into one, and decides which of their answers to believe.
 * EP-7: a request that fails on every endpoint is repeated.
 */
export class Endpoints {
  readonly #options: EndpointsOptions;
  readonly #pool: EndpointPool;
  /** The number of matching responses required. */
  readonly #quorum: number;
  readonly #repeater: Repeater;
  #headReadAt = Number.NEGATIVE_INFINITY;
  #head: Promise<number> | undefined;

  constructor(options: EndpointsOptions) {
    const { urls, agreement = false } = options;
    if (urls.length === 0 || urls.length > ENDPOINTS_MAX) {
      throw new RangeError(
        `between 1 and ${String(ENDPOINTS_MAX)} L1 endpoints are needed, got ${String(urls.length)}`,
      );
    }
    this.#options = options;
    this.#quorum = agreement ? quorumOf(urls.length) : 1;
    this.#pool = new EndpointPool(urls, this.#quorum, options);
    this.#repeater = new Repeater(options, (since) => this.#pool.limitEnd(since));
  }

  get quorum(): number {
    return this.#quorum;
  }

  health(): readonly EndpointHealth[] {
    return this.#pool.health();
  }

  /** Sends a request. An error in the response is caused by the request itself, never by an endpoint. */
  ask(method: string, params: readonly unknown[], check: Check = () => undefined): Promise<RpcAnswer> {
    return this.#repeater.run({ method, params }, async () => {
      const isPinned = this.#options.agreement === true && this.#options.urls.length > 1;
      const asked = isPinned ? await this.#atHead(method, params) : params;
      return this.#quorum === 1
        ? this.#pool.askInOrder(method, asked, check)
        : this.#askForAgreement(method, asked, check);
    });
  }

  /** Sends a request and parses the result. If `parse` throws `L1DataError`, the next endpoint is tried. */
  async read<T>(method: string, params: readonly unknown[], parse: (result: unknown) => T): Promise<T> {
    const { result, error } = await this.ask(method, params, parse);
    if (error !== undefined) throw new L1DataError(`${method}: ${error.message}`);
    return parse(result);
  }

  /** Sends a request to every endpoint and returns the responses. */
  async askAll(method: string, params: readonly unknown[]): Promise<readonly RpcAnswer[]> {
    const { answers } = await this.#repeater.run({ method, params }, () => this.#pool.askEach(method, params));
    return answers.map(({ answer }) => answer);
  }

  /** EP-2: the highest block that enough endpoints have reached. Undefined if there is none yet. */
  newest(method: string, params: readonly unknown[], heightOf: (result: unknown) => bigint): Promise<unknown> {
    return this.#repeater.run({ method, params }, () => this.#newest(method, params, heightOf));
  }

  async #newest(method: string, params: readonly unknown[], heightOf: (result: unknown) => bigint): Promise<unknown> {
    const check: Check = (result) => result === null || heightOf(result);
    const { answers, failures } = await this.#pool.askEach(method, params, check);
    const given = answers.filter(({ answer }) => answer.error === undefined);
    const found = given.flatMap(({ endpoint, answer: { result } }) => {
      return result === null ? [] : [{ endpoint, result, height: heightOf(result) }];
    });
    const agreed = this.reached(found.sort((a, b) => (a.height > b.height ? -1 : 1)));
    if (agreed === undefined) {
      if (given.length >= this.#quorum && found.length === 0) return undefined;
      const refused = answers.map(({ endpoint, answer }) => {
        return { endpoint: endpoint.name, reason: answer.error?.message ?? "no result", fault: "lacks" } as const;
      });
      throw this.#pool.unavailable(method, [...failures, ...refused]);
    }
    for (const { endpoint, height } of found) {
      endpoint.lags = height + LAG_MAX_BLOCKS < agreed.height;
      if (method === "eth_blockNumber") endpoint.head = Number(height);
    }
    return agreed.result;
  }

  /** Returns the highest value that enough endpoints have reached. `values` must be sorted in descending order. */
  reached<T>(values: readonly T[]): T | undefined {
    const needed = quorumOf(this.#options.urls.length);
    return values[(this.#options.agreement === true ? needed : Math.min(needed, values.length)) - 1];
  }

  /** The number of the newest block. A `recent` one may be up to `HEAD_AGE_MS` old. */
  head(age: "fresh" | "recent" = "recent"): Promise<number> {
    const now = this.#options.clock.monotonicMs();
    if (age === "fresh" || this.#head === undefined || now - this.#headReadAt > HEAD_AGE_MS) {
      this.#headReadAt = now;
      this.#head = this.newest("eth_blockNumber", [], toHeight).then((result) => Number(toHeight(result)));
      this.#head.catch(() => (this.#head = undefined));
    }
    return this.#head;
  }

  async #atHead(method: string, params: readonly unknown[]): Promise<readonly unknown[]> {
    const place = AT_BLOCK.get(method) ?? -1;
    const block = params[place];
    return block === "latest" || block === "pending"
      ? params.with(place, `0x${(await this.head()).toString(16)}`)
      : params;
  }

  async #askForAgreement(method: string, params: readonly unknown[], check: Check): Promise<RpcAnswer> {
    const agreedOn = (given: readonly Answered[]): number | undefined =>
      agreedValue(
        given.map(({ answer }) => comparisonKey(answer)),
        this.#quorum,
      );
    const isEnough = (given: readonly Answered[]): boolean => agreedOn(given) !== undefined;
    const { answers, failures } = await this.#pool.askEach(method, params, check, isEnough);
    const given = answers.map(({ answer }) => answer);
    const agreed = given[agreedOn(answers) ?? -1];
    if (agreed === undefined) throw this.#pool.unavailable(method, [...failures, DISAGREEMENT]);
    // Some providers omit revert data.
    const isBare = agreed.error !== undefined && agreed.error.data === undefined;
    return (isBare ? given.find(({ error }) => error?.data !== undefined) : undefined) ?? agreed;
  }
}
