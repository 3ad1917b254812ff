import { sleep, type Clock } from "../../base/runtime/clock.ts";
import { saysDropped } from "./history.ts";
import { L1UnavailableError, type EndpointFailure } from "./l1Errors.ts";
import { mayBeRange } from "./rpcErrors.ts";

/** The pause before each repeat. If a fifth of all requests fail, fewer than one in ten thousand fails every time. */
export const REPEAT_DELAYS_MS: readonly number[] = [0, 10, 20, 40, 80, 160, 320, 640];

export interface RepeaterOptions {
  readonly clock: Clock;
  /** The timeout for one request to one endpoint. */
  readonly timeoutMs: number;
  /** How long a request may wait while all endpoints are rate limiting us. */
  readonly patienceMs?: number;
  /** EP-7: the pause before each repeat of a request that failed on every endpoint. There are none by default. */
  readonly repeatDelaysMs?: readonly number[];
}

export interface Request {
  readonly method: string;
  readonly params: readonly unknown[];
}

/** Decides whether a request that no endpoint answered is sent again, and when. */
export class Repeater {
  readonly #options: RepeaterOptions;
  readonly #limitEnd: (since: number) => number | undefined;
  /** Set from a request that failed every time until the next success, so that an outage does not multiply the load. */
  #isDown = false;

  /** `limitEnd` returns when the first rate limit that was in force after `since` ends. */
  constructor(options: RepeaterOptions, limitEnd: (since: number) => number | undefined) {
    this.#options = options;
    this.#limitEnd = limitEnd;
  }

  async run<T>(request: Request, send: () => Promise<T>): Promise<T> {
    const { clock, timeoutMs, patienceMs = 0, repeatDelaysMs = [] } = this.#options;
    const firstAt = clock.monotonicMs();
    for (let repeats = 0; ;) {
      const sentAt = clock.monotonicMs();
      try {
        const answer = await send();
        this.#isDown = false;
        return answer;
      } catch (error) {
        if (!(error instanceof L1UnavailableError)) throw error;
        const limitEnd = this.#limitEnd(sentAt);
        if (limitEnd !== undefined && limitEnd <= firstAt + patienceMs) {
          await sleep(clock, limitEnd - clock.monotonicMs());
          continue;
        }
        if (!isRepeatable(request) || !error.failures.some((failure) => mayPass(failure, request))) throw error;
        const delayMs = repeatDelaysMs[repeats++];
        // This allows one repeat after a timeout.
        this.#isDown ||= delayMs === undefined || clock.monotonicMs() - firstAt >= 2 * timeoutMs;
        if (this.#isDown) throw error;
        await sleep(clock, delayMs ?? 0);
      }
    }
  }
}

/** A request may have had its effect although the response was lost. A signed transaction can take effect only once. */
function isRepeatable({ method }: Request): boolean {
  return /^(eth|net|debug)_/.test(method) && method !== "eth_sendTransaction";
}

function mayPass({ fault, reason }: EndpointFailure, { method, params: [filter] }: Request): boolean {
  // The caller asks for fewer blocks instead.
  if (method === "eth_getLogs" && mayBeRange(fault) && spansBlocks(filter)) return false;
  // Behind a load balancer, the next node may have the block. None will have a missing method or dropped history.
  if (fault === "lacks") return !saysDropped(reason) && !/\bmethod\b/i.test(reason);
  return fault === "endpoint" || fault === "slow" || fault === "unknown";
}

function spansBlocks(filter: unknown): boolean {
  const fields = new Map<string, unknown>(Object.entries(filter ?? {}));
  return fields.get("fromBlock") !== fields.get("toBlock");
}
