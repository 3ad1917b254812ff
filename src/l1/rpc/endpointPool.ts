import { endpointName } from "../../base/http/endpointNames.ts";
import type { CancelTimer, Clock } from "../../base/runtime/clock.ts";
import { quorumOf } from "./agreement.ts";
import { Endpoint, type Check, type EndpointHealth, type EndpointOptions } from "./endpoint.ts";
import { L1UnavailableError, type EndpointFailure } from "./l1Errors.ts";
import { isEndpointFault } from "./rpcErrors.ts";
import { EndpointFault, type RpcAnswer } from "./rpcRequest.ts";

export interface Answered {
  readonly endpoint: Endpoint;
  readonly answer: RpcAnswer;
}

/** EP-6: how long to wait for the remaining endpoints once enough have responded. */
const LATE_MS = 1_000;

/**
 * Decides which endpoints get a request, and how long to wait for them.
 *
 * ETH-4: a request fails over to the next endpoint on an HTTP error, a JSON-RPC error or an invalid response.
 * EP-3: an endpoint that has failed is tried last for a while.
 * EP-4: an endpoint that rate limits us receives no requests for a while, even if it is the only one.
 */
export class EndpointPool {
  readonly #endpoints: readonly Endpoint[];
  readonly #quorum: number;
  readonly #clock: Clock;

  /** `quorum` is the number of matching responses that the caller needs. */
  constructor(urls: readonly string[], quorum: number, options: EndpointOptions) {
    this.#endpoints = urls.map((address, index) => new Endpoint(address, endpointName(address, index, urls), options));
    this.#quorum = quorum;
    this.#clock = options.clock;
  }

  health(): readonly EndpointHealth[] {
    return this.#endpoints.map((endpoint) => endpoint.health());
  }

  /** When the first rate limit that was in force after `since` ends. Undefined if there was none. */
  limitEnd(since: number): number | undefined {
    const ends = this.#endpoints.flatMap(({ limitedUntil }) => (limitedUntil > since ? [limitedUntil] : []));
    return ends.length === 0 ? undefined : Math.min(...ends);
  }

  /** Asks one endpoint after another, until an answer settles the request. */
  async askInOrder(method: string, params: readonly unknown[], check: Check): Promise<RpcAnswer> {
    const failures: EndpointFailure[] = [];
    let weak: RpcAnswer | undefined;
    for (const endpoint of this.#allowed()) {
      const answer = await endpoint.ask(method, params, check);
      if ("reason" in answer) failures.push(answer);
      else if (isDecisive(answer, method)) return answer;
      else weak ??= answer;
    }
    if (weak !== undefined) return weak;
    throw this.unavailable(method, failures);
  }

  /** Asks all endpoints at once. Rejects only if none of them answers. */
  async askEach(
    method: string,
    params: readonly unknown[],
    check: Check = () => undefined,
    isEnough = (given: readonly Answered[]): boolean => given.length >= quorumOf(this.#endpoints.length),
  ): Promise<{ readonly answers: readonly Answered[]; readonly failures: readonly EndpointFailure[] }> {
    const allowed = this.#allowed();
    const now = this.#clock.monotonicMs();
    const ready = allowed.filter(({ backoffUntil }) => backoffUntil <= now);
    const failures: EndpointFailure[] = [];
    const answers: Answered[] = [];
    const ask = async (endpoint: Endpoint): Promise<void> => {
      const answer = await endpoint.ask(method, params, check);
      if ("reason" in answer) failures.push(answer);
      else answers.push({ endpoint, answer });
    };
    await this.#inTime(ready, ask, () => isEnough(answers));
    // If there are too few responses, also try the endpoints that failed recently.
    const isShort = this.#quorum === 1 ? answers.length === 0 : !isEnough(answers);
    if (isShort) await Promise.all(allowed.filter((each) => !ready.includes(each)).map(ask));
    // Return copies, because late responses may still be appended.
    if (answers.length > 0) return { answers: [...answers], failures: [...failures] };
    throw this.unavailable(method, failures);
  }

  /** The error for a request that got no usable answer. Without failures, every endpoint was rate limiting us. */
  unavailable(method: string, failures: readonly EndpointFailure[]): Error {
    const [wrongChain] = this.#endpoints.map((endpoint) => endpoint.wrongChain);
    if (wrongChain !== undefined && this.#endpoints.every((endpoint) => endpoint.wrongChain)) return wrongChain;
    const rateLimited = this.health().map(({ url, lastError = "" }) => {
      return { endpoint: url, reason: `backing off: ${lastError}`, fault: "rate" } as const;
    });
    return new L1UnavailableError(method, failures.length === 0 ? rateLimited : failures);
  }

  /** EP-6: an endpoint that is much slower than the others is marked as failed and is not awaited. */
  async #inTime(
    endpoints: readonly Endpoint[],
    ask: (endpoint: Endpoint) => Promise<void>,
    isEnough: () => boolean,
  ): Promise<void> {
    const clock = this.#clock;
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
    for (const endpoint of open) endpoint.failed(late, clock.monotonicMs());
  }

  /** The endpoints that are not rate limiting us, in the order in which they are tried. */
  #allowed(): readonly Endpoint[] {
    const now = this.#clock.monotonicMs();
    const rank = ({ backoffUntil, lags }: Endpoint): number => (backoffUntil > now ? 2 : 0) + (lags ? 1 : 0);
    return this.#endpoints.filter(({ limitedUntil }) => limitedUntil <= now).sort((a, b) => rank(a) - rank(b));
  }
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
