import { quantityPattern } from "../../base/codec/schemas.ts";
import { RpcEndpoint } from "../../base/http/rpcEndpoint.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { backoffMs, type Backoff } from "../../base/runtime/retry.ts";
import { L1DataError, L1WrongChainError, type EndpointFailure } from "./l1Errors.ts";
import { EndpointFault, requestRpc, type RpcAnswer } from "./rpcRequest.ts";

export interface EndpointOptions {
  readonly chainId: bigint;
  /** The timeout for one request. */
  readonly timeoutMs: number;
  readonly clock: Clock;
  readonly logger?: Pick<Logger, "info" | "warn">;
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

const BACKOFF: Backoff = { firstMs: 1_000, maxMs: 30_000 };
/** The cap on `Retry-After`. Maintenance pages often ask for an hour but are gone after a minute. */
const RETRY_AFTER_MAX_MS = 60_000;
/** An endpoint that fails now and then is logged this often, unless it fails `FAILURES_LOGGED` times in a row. */
const LOG_INTERVAL_MS = 60_000;
const FAILURES_LOGGED = 5;
/** An endpoint is unhealthy after more consecutive rate limits than this, which takes about half a minute. */
const LIMITS_HEALTHY_MAX = 5;
const HEIGHT = quantityPattern(64);

/** One L1 endpoint, and the record of how it has behaved. */
export class Endpoint {
  /** Its name in logs and errors, which has no secrets. */
  readonly name: string;
  /** Whether it is far behind the others. */
  lags = false;
  head: number | undefined;
  readonly #rpc: RpcEndpoint;
  readonly #options: EndpointOptions;
  /** Whether its chain id was checked since it last failed. */
  #isChecked = false;
  #wrongChain: L1WrongChainError | undefined;
  #failures = 0;
  /** When it last failed. Responses to earlier requests do not mark it healthy again. */
  #failedAt = Number.NEGATIVE_INFINITY;
  #backoffUntil = 0;
  /** When a failure was last logged, and whether the recovery is still to be logged. */
  #loggedAt = Number.NEGATIVE_INFINITY;
  #isLogged = false;
  /** The number of consecutive rate-limit responses. */
  #limits = 0;
  #limitedUntil = 0;
  #lastError: string | undefined;

  constructor(address: string, name: string, options: EndpointOptions) {
    this.#rpc = new RpcEndpoint({ url: address, timeoutMs: options.timeoutMs });
    this.name = name;
    this.#options = options;
  }

  /** EP-3: until then, it is tried last. */
  get backoffUntil(): number {
    return this.#backoffUntil;
  }

  /** EP-4: until then, it receives no requests. */
  get limitedUntil(): number {
    return this.#limitedUntil;
  }

  /** Set if it served a different chain when it was last checked. */
  get wrongChain(): L1WrongChainError | undefined {
    return this.#wrongChain;
  }

  health(): EndpointHealth {
    return {
      url: this.name,
      healthy: this.#failures === 0 && !this.lags && this.#limits <= LIMITS_HEALTHY_MAX,
      limited: this.#limitedUntil > this.#options.clock.monotonicMs(),
      head: this.head,
      failures: this.#failures,
      lastError: this.#lastError,
    };
  }

  /** Sends a request, and records how it went. */
  async ask(method: string, params: readonly unknown[], check: Check): Promise<RpcAnswer | EndpointFailure> {
    const askedAt = this.#options.clock.monotonicMs();
    try {
      if (!this.#isChecked) await this.#checkChain();
      const answer = await requestRpc(this.#rpc, method, params);
      this.#recovered(askedAt);
      if (answer.error === undefined) check(answer.result);
      return answer;
    } catch (error) {
      const isWrong = error instanceof L1DataError || error instanceof L1WrongChainError;
      const fault = isWrong ? new EndpointFault("lacks", error.message) : error;
      if (!(fault instanceof EndpointFault)) throw error;
      this.failed(fault, askedAt);
      return { endpoint: this.name, reason: fault.message, fault: fault.fault };
    }
  }

  /** Records the failure of a request that was sent at `askedAt`. */
  failed({ fault, message, retryAfterMs }: EndpointFault, askedAt: number): void {
    // The endpoint can still serve other requests.
    if ((fault === "lacks" || fault === "range") && this.#isChecked) return;
    this.#lastError = message;
    if (fault === "rate") this.#rest(message, retryAfterMs);
    else this.#backOff(message, askedAt);
  }

  /** ETH-3: rejects an endpoint that serves a different chain. */
  async #checkChain(): Promise<void> {
    const { chainId } = this.#options;
    const { result } = await requestRpc(this.#rpc, "eth_chainId", []);
    const actual = toHeight(result);
    this.#wrongChain = actual === chainId ? undefined : new L1WrongChainError(chainId, actual, this.name);
    if (this.#wrongChain !== undefined) throw this.#wrongChain;
    this.#isChecked = true;
  }

  #recovered(askedAt: number): void {
    if (this.#failedAt > askedAt) return;
    if (this.#isLogged) this.#options.logger?.info("L1 endpoint recovered", { endpoint: this.name });
    this.#isLogged = false;
    this.#failures = 0;
    this.#backoffUntil = 0;
    this.#limits = 0;
    this.#lastError = undefined;
  }

  #backOff(reason: string, askedAt: number): void {
    // Concurrent requests fail together, so count them as one failure.
    if (this.#failedAt > askedAt) return;
    const { clock, logger } = this.#options;
    const now = clock.monotonicMs();
    this.#failedAt = now;
    this.#isChecked = false;
    this.#failures += 1;
    this.#backoffUntil = now + backoffMs(BACKOFF, this.#failures);
    if (this.#isLogged || (this.#failures < FAILURES_LOGGED && now - this.#loggedAt < LOG_INTERVAL_MS)) return;
    this.#loggedAt = now;
    this.#isLogged = true;
    logger?.warn("L1 endpoint failed", { endpoint: this.name, reason });
  }

  #rest(reason: string, retryAfterMs: number): void {
    const { clock, logger } = this.#options;
    const now = clock.monotonicMs();
    // Concurrent requests are rate limited together, so count them once.
    if (this.#limitedUntil > now) return;
    this.#limits += 1;
    this.#limitedUntil = now + Math.max(backoffMs(BACKOFF, this.#limits), Math.min(retryAfterMs, RETRY_AFTER_MAX_MS));
    if (this.#limits === 1) logger?.warn("L1 endpoint is rate limiting requests", { endpoint: this.name, reason });
  }
}

/** Parses a block number or a chain id. */
export function toHeight(result: unknown): bigint {
  if (typeof result === "string" && HEIGHT.test(result)) return BigInt(result);
  throw new L1DataError("expected a number in the response");
}
