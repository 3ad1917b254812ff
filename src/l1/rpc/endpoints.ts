import { endpointName } from "../../http/endpointNames.ts";
import type { CancelTimer } from "../../runtime/clock.ts";
import type { Logger } from "../../runtime/logger.ts";
import { agreedValue, quorumOf } from "./agreement.ts";
import { L1DataError, L1UnavailableError, L1WrongChainError, type EndpointFailure } from "./l1Errors.ts";
import { Repeater, type RepeaterOptions } from "./repeater.ts";
import { isEndpointFault } from "./rpcErrors.ts";
import { EndpointFault, requestRpc, type RpcAnswer } from "./rpcRequest.ts";

/** The number of endpoints is limited because a request may go to all of them. */
export const ENDPOINTS_MAX = 8;

export interface EndpointsOptions extends RepeaterOptions {
  /** HTTP JSON-RPC URLs, in order of preference. */
  readonly urls: readonly string[];
  readonly chainId: bigint;
  readonly logger?: Pick<Logger, "info" | "warn">;
  /** EP-1: with three or more endpoints, require a majority to agree. Otherwise the first response is used. */
  readonly agreement?: boolean;
}

export interface EndpointHealth {
  readonly url: string;
  readonly healthy: boolean;
  /** Whether the endpoint is rate limiting us. It then receives no requests for a while. */
  readonly limited: boolean;
  readonly head: number | undefined;
  readonly failures: number;
  readonly lastError: string | undefined;
}

/** Throws `L1DataError` for an invalid result, so that the next endpoint is tried. */
export type Check = (result: unknown) => unknown;

interface Endpoint {
  readonly address: string;
  readonly url: string;
  /** Whether its chain id was checked since it last failed. */
  isChecked: boolean;
  wrongChain: L1WrongChainError | undefined;
  failures: number;
  /** When it last failed. Responses to earlier requests do not mark it healthy again. */
  failedAt: number;
  backoffUntil: number;
  /** When a failure was last logged, and whether the recovery is still to be logged. */
  loggedAt: number;
  isLogged: boolean;
  /** The number of consecutive rate-limit responses. */
  limits: number;
  limitedUntil: number;
  /** Whether it is far behind the others. */
  lags: boolean;
  head: number | undefined;
  lastError: string | undefined;
}

interface Answered {
  readonly endpoint: Endpoint;
  readonly answer: RpcAnswer;
}

const BACKOFF_FIRST_MS = 1_000;
const BACKOFF_MAX_MS = 30_000;
/** The cap on `Retry-After`. Maintenance pages often ask for an hour but are gone after a minute. */
const RETRY_AFTER_MAX_MS = 60_000;
/** An endpoint that fails now and then is logged this often, unless it fails `FAILURES_LOGGED` times in a row. */
const LOG_INTERVAL_MS = 60_000;
const FAILURES_LOGGED = 5;
/** EP-6: how long to wait for the remaining endpoints once enough have responded. */
const LATE_MS = 1_000;
/** An endpoint is unhealthy after more consecutive rate limits than this, which takes about half a minute. */
const LIMITS_HEALTHY_MAX = 5;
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

/**
 * Combines several L1 endpoints into one.
 *
 * ETH-4: a request fails over to the next endpoint on an HTTP error, a JSON-RPC error or an invalid response.
 * EP-3: an endpoint that has failed is tried last for a while.
 * EP-4: an endpoint that rate limits us receives no requests for a while, even if it is the only one.
 * EP-7: a request that fails on every endpoint is repeated.
 */
export class Endpoints {
  readonly #options: EndpointsOptions;
  readonly #endpoints: readonly Endpoint[];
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
    this.#repeater = new Repeater(options, (since) => {
      const ends = this.#endpoints.flatMap(({ limitedUntil }) => (limitedUntil > since ? [limitedUntil] : []));
      return ends.length === 0 ? undefined : Math.min(...ends);
    });
    this.#endpoints = urls.map((address, index) => ({
      address,
      url: endpointName(address, index, urls),
      isChecked: false,
      wrongChain: undefined,
      failures: 0,
      failedAt: Number.NEGATIVE_INFINITY,
      backoffUntil: 0,
      loggedAt: Number.NEGATIVE_INFINITY,
      isLogged: false,
      limits: 0,
      limitedUntil: 0,
      lags: false,
      head: undefined,
      lastError: undefined,
    }));
  }

  get quorum(): number {
    return this.#quorum;
  }

  health(): readonly EndpointHealth[] {
    const now = this.#options.clock.monotonicMs();
    return this.#endpoints.map(({ url, failures, limits, limitedUntil, lags, head, lastError }) => {
      const healthy = failures === 0 && !lags && limits <= LIMITS_HEALTHY_MAX;
      return { url, healthy, limited: limitedUntil > now, head, failures, lastError };
    });
  }

  /** Sends a request. An error in the response is caused by the request itself, never by an endpoint. */
  ask(method: string, params: readonly unknown[], check: Check = () => undefined): Promise<RpcAnswer> {
    return this.#repeater.run({ method, params }, async () => {
      const isPinned = this.#options.agreement === true && this.#endpoints.length > 1;
      const asked = isPinned ? await this.#atHead(method, params) : params;
      return this.#quorum === 1 ? this.#askInOrder(method, asked, check) : this.#askForAgreement(method, asked, check);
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
    const { answers } = await this.#repeater.run({ method, params }, () => this.#askEach(method, params));
    return answers.map(({ answer }) => answer);
  }

  /** EP-2: the highest block that enough endpoints have reached. Undefined if there is none yet. */
  newest(method: string, params: readonly unknown[], heightOf: (result: unknown) => bigint): Promise<unknown> {
    return this.#repeater.run({ method, params }, () => this.#newest(method, params, heightOf));
  }

  async #newest(method: string, params: readonly unknown[], heightOf: (result: unknown) => bigint): Promise<unknown> {
    const check: Check = (result) => result === null || heightOf(result);
    const { answers, failures } = await this.#askEach(method, params, check);
    const given = answers.filter(({ answer }) => answer.error === undefined);
    const found = given.flatMap(({ endpoint, answer: { result } }) => {
      return result === null ? [] : [{ endpoint, result, height: heightOf(result) }];
    });
    const agreed = this.reached(found.sort((a, b) => (a.height > b.height ? -1 : 1)));
    if (agreed === undefined) {
      if (given.length >= this.#quorum && found.length === 0) return undefined;
      const refused = answers.map(({ endpoint: { url }, answer }) => {
        return { endpoint: url, reason: answer.error?.message ?? "no result", fault: "lacks" } as const;
      });
      throw this.#unavailable(method, [...failures, ...refused]);
    }
    for (const { endpoint, height } of found) {
      endpoint.lags = height + LAG_MAX_BLOCKS < agreed.height;
      if (method === "eth_blockNumber") endpoint.head = Number(height);
    }
    return agreed.result;
  }

  /** Returns the highest value that enough endpoints have reached. `values` must be sorted in descending order. */
  reached<T>(values: readonly T[]): T | undefined {
    const needed = quorumOf(this.#endpoints.length);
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

  async #askInOrder(method: string, params: readonly unknown[], check: Check): Promise<RpcAnswer> {
    const failures: EndpointFailure[] = [];
    let weak: RpcAnswer | undefined;
    for (const endpoint of this.#allowed()) {
      const answer = await this.#askOne(endpoint, method, params, check);
      if ("reason" in answer) failures.push(answer);
      else if (isDecisive(answer, method)) return answer;
      else weak ??= answer;
    }
    if (weak !== undefined) return weak;
    throw this.#unavailable(method, failures);
  }

  async #askForAgreement(method: string, params: readonly unknown[], check: Check): Promise<RpcAnswer> {
    const agreedOn = (given: readonly Answered[]): number | undefined =>
      agreedValue(
        given.map(({ answer }) => comparisonKey(answer)),
        this.#quorum,
      );
    const isEnough = (given: readonly Answered[]): boolean => agreedOn(given) !== undefined;
    const { answers, failures } = await this.#askEach(method, params, check, isEnough);
    const given = answers.map(({ answer }) => answer);
    const agreed = given[agreedOn(answers) ?? -1];
    if (agreed === undefined) throw this.#unavailable(method, [...failures, DISAGREEMENT]);
    // Some providers omit revert data.
    const isBare = agreed.error !== undefined && agreed.error.data === undefined;
    return (isBare ? given.find(({ error }) => error?.data !== undefined) : undefined) ?? agreed;
  }

  async #askEach(
    method: string,
    params: readonly unknown[],
    check: Check = () => undefined,
    isEnough = (given: readonly Answered[]): boolean => given.length >= quorumOf(this.#endpoints.length),
  ): Promise<{ readonly answers: readonly Answered[]; readonly failures: readonly EndpointFailure[] }> {
    const allowed = this.#allowed();
    const now = this.#options.clock.monotonicMs();
    const ready = allowed.filter(({ backoffUntil }) => backoffUntil <= now);
    const failures: EndpointFailure[] = [];
    const answers: Answered[] = [];
    const ask = async (endpoint: Endpoint): Promise<void> => {
      const answer = await this.#askOne(endpoint, method, params, check);
      if ("reason" in answer) failures.push(answer);
      else answers.push({ endpoint, answer });
    };
    await this.#inTime(ready, ask, () => isEnough(answers));
    // If there are too few responses, also try the endpoints that failed recently.
    const isShort = this.#quorum === 1 ? answers.length === 0 : !isEnough(answers);
    if (isShort) await Promise.all(allowed.filter((each) => !ready.includes(each)).map(ask));
    // Return copies, because late responses may still be appended.
    if (answers.length > 0) return { answers: [...answers], failures: [...failures] };
    throw this.#unavailable(method, failures);
  }

  /** EP-6: an endpoint that is much slower than the others is marked as failed and is not awaited. */
  async #inTime(
    endpoints: readonly Endpoint[],
    ask: (endpoint: Endpoint) => Promise<void>,
    isEnough: () => boolean,
  ): Promise<void> {
    const { clock } = this.#options;
    const open = new Set(endpoints);
    let cancel: CancelTimer | undefined;
    await new Promise<void>((resolve, reject) => {
      const asked = endpoints.map(async (endpoint) => {
        await ask(endpoint);
        open.delete(endpoint);
        // Use two timers, so that responses that arrived while the event loop was blocked are read before the deadline.
        if (isEnough()) cancel ??= clock.setTimer(LATE_MS / 2, () => (cancel = clock.setTimer(LATE_MS / 2, resolve)));
      });
      Promise.all(asked).then(() => {
        resolve();
      }, reject);
    });
    cancel?.();
    const late = new EndpointFault("slow", `${String(LATE_MS)} ms later than others`);
    for (const endpoint of open) this.#failed(endpoint, late, clock.monotonicMs());
  }

  async #askOne(
    endpoint: Endpoint,
    method: string,
    params: readonly unknown[],
    check: Check,
  ): Promise<RpcAnswer | EndpointFailure> {
    const { address, url } = endpoint;
    const { timeoutMs, clock } = this.#options;
    const askedAt = clock.monotonicMs();
    try {
      if (!endpoint.isChecked) await this.#checkChain(endpoint);
      const answer = await requestRpc(address, method, params, timeoutMs);
      this.#recovered(endpoint, askedAt);
      if (answer.error === undefined) check(answer.result);
      return answer;
    } catch (error) {
      const isWrong = error instanceof L1DataError || error instanceof L1WrongChainError;
      const fault = isWrong ? new EndpointFault("lacks", error.message) : error;
      if (!(fault instanceof EndpointFault)) throw error;
      this.#failed(endpoint, fault, askedAt);
      return { endpoint: url, reason: fault.message, fault: fault.fault };
    }
  }

  /** ETH-3: rejects an endpoint that serves a different chain. */
  async #checkChain(endpoint: Endpoint): Promise<void> {
    const { chainId, timeoutMs } = this.#options;
    const { result } = await requestRpc(endpoint.address, "eth_chainId", [], timeoutMs);
    const actual = toHeight(result);
    endpoint.wrongChain = actual === chainId ? undefined : new L1WrongChainError(chainId, actual, endpoint.url);
    if (endpoint.wrongChain !== undefined) throw endpoint.wrongChain;
    endpoint.isChecked = true;
  }

  /** The endpoints that are not rate limiting us, in the order in which they are tried. */
  #allowed(): readonly Endpoint[] {
    const now = this.#options.clock.monotonicMs();
    const rank = ({ backoffUntil, lags }: Endpoint): number => (backoffUntil > now ? 2 : 0) + (lags ? 1 : 0);
    return this.#endpoints.filter(({ limitedUntil }) => limitedUntil <= now).sort((a, b) => rank(a) - rank(b));
  }

  #unavailable(method: string, failures: readonly EndpointFailure[]): Error {
    const [wrongChain] = this.#endpoints.map((endpoint) => endpoint.wrongChain);
    if (wrongChain !== undefined && this.#endpoints.every((endpoint) => endpoint.wrongChain)) return wrongChain;
    const rateLimited = this.#endpoints.map(({ url, lastError = "" }) => {
      return { endpoint: url, reason: `backing off: ${lastError}`, fault: "rate" } as const;
    });
    return new L1UnavailableError(method, failures.length === 0 ? rateLimited : failures);
  }

  #recovered(endpoint: Endpoint, askedAt: number): void {
    if (endpoint.failedAt > askedAt) return;
    if (endpoint.isLogged) this.#options.logger?.info("L1 endpoint recovered", { endpoint: endpoint.url });
    endpoint.isLogged = false;
    [endpoint.failures, endpoint.backoffUntil, endpoint.limits, endpoint.lastError] = [0, 0, 0, undefined];
  }

  #failed(endpoint: Endpoint, { fault, message, retryAfterMs }: EndpointFault, askedAt: number): void {
    // The endpoint can still serve other requests.
    if ((fault === "lacks" || fault === "range") && endpoint.isChecked) return;
    const { clock, logger } = this.#options;
    const now = clock.monotonicMs();
    const fields = { endpoint: endpoint.url, reason: message };
    endpoint.lastError = message;
    if (fault !== "rate") {
      // Concurrent requests fail together, so count them as one failure.
      if (endpoint.failedAt > askedAt) return;
      endpoint.failedAt = now;
      endpoint.isChecked = false;
      endpoint.failures += 1;
      endpoint.backoffUntil = now + backoffMs(endpoint.failures);
      if (endpoint.isLogged || (endpoint.failures < FAILURES_LOGGED && now - endpoint.loggedAt < LOG_INTERVAL_MS))
        return;
      [endpoint.loggedAt, endpoint.isLogged] = [now, true];
      logger?.warn("L1 endpoint failed", fields);
    } else if (endpoint.limitedUntil <= now) {
      // Concurrent requests are rate limited together, so count them once.
      endpoint.limits += 1;
      const asked = Math.min(retryAfterMs, RETRY_AFTER_MAX_MS);
      endpoint.limitedUntil = now + Math.max(backoffMs(endpoint.limits), asked);
      if (endpoint.limits === 1) logger?.warn("L1 endpoint is rate limiting requests", fields);
    }
  }
}

const DISAGREEMENT: EndpointFailure = { endpoint: "quorum", reason: "endpoints do not agree", fault: "lacks" };

function backoffMs(times: number): number {
  return Math.min(BACKOFF_MAX_MS, BACKOFF_FIRST_MS * 2 ** Math.min(times - 1, 10));
}

function toHeight(result: unknown): bigint {
  if (typeof result === "string" && /^0x[0-9a-fA-F]{1,16}$/.test(result)) return BigInt(result);
  throw new L1DataError("expected a number in the response");
}

/**
 * Whether there is no point in trying another endpoint. A lagging endpoint lacks the newest data, some omit revert
 * data, and they differ in which parameters they accept.
 */
function isDecisive({ result, error }: RpcAnswer, method: string): boolean {
  if (error !== undefined)
    return error.data !== undefined || !(error.fault === "request" || isEndpointFault(error.fault));
  return result !== null || !method.startsWith("eth_get");
}

/** Normalizes a response for comparison, because nodes add different fields and word their errors differently. */
function comparisonKey({ result, error }: RpcAnswer): string {
  if (error !== undefined) return `error ${error.data ?? ""}`;
  return JSON.stringify(result, (_name, value: unknown) => {
    if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
    const fields = new Map<string, unknown>(Object.entries(value));
    const names = IDENTITY.filter((name) => fields.has(name));
    return (names.length === 0 ? [...fields.keys()].sort() : names).map((name) => [name, fields.get(name)]);
  });
}

/** The fields that identify a block, a transaction, a receipt or a log. */
const IDENTITY = ["hash", "blockHash", "transactionHash", "logIndex", "status", "data"] as const;
