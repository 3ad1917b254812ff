import type { IsPreferred } from "../../../../base/http/quota.ts";
import type { Clock } from "../../../../base/runtime/clock.ts";
import { ProblemError, RETRY_AFTER_MS } from "../errors/problem.ts";

/** An address may queue only as many requests as there are free slots, but it may always queue one. */
export const QUEUED_MAX = 4_096;
/** The time that an address gets in one turn. */
export const QUANTUM_MS = 4;
/** Every request is charged this much for parsing it and sending the response, which happen outside its turn. */
const REQUEST_MS = 0.5;
/** The part of `REQUEST_MS` that is spent before a request is queued or refused. */
const PARSE_MS = 0.1;
/** The body is read later, too, and is charged at this speed. */
const BODY_BYTES_PER_MS = 50_000;
/** An address whose queue is older than this may not add uploads to it. */
export const DELAY_MS_MAX = 200;
/** A preferred address may always queue this many requests. */
export const PREFERRED_QUEUED = 16;

interface Request {
  readonly bodyBytes: number;
  readonly queuedAtMs: number;
  readonly start: () => void;
}

interface Queue {
  readonly requests: Request[];
  /** Negative after a request that took longer than the address had left. */
  creditMs: number;
}

/**
 * API-15: shares the gateway's thread among addresses by deficit round robin (Shreedhar and Varghese, SIGCOMM 1995). As
 * in FQ-CoDel (RFC 8290), an address that had nothing queued does not wait for those with a backlog, and an address that
 * uses a lease waits for neither (API-16). The three kinds take turns, so none can starve the others.
 */
export class Turns {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #isPreferred: IsPreferred;
  readonly #preferred = new Map<string, Queue>();
  readonly #new = new Map<string, Queue>();
  readonly #backlogged = new Map<string, Queue>();
  #count = 0;
  #arrivals = 0;
  #isScheduled = false;

  constructor(clock: Pick<Clock, "monotonicMs">, isPreferred: IsPreferred) {
    this.#clock = clock;
    this.#isPreferred = isPreferred;
  }

  /**
   * Calls `start` when it is this address's turn. `start` must not throw. Throws `ProblemError` if the address has too
   * many requests queued, or if they have waited too long.
   */
  take(address: string, bodyBytes: number, start: () => void): void {
    this.#arrivals += 1;
    const queuedAtMs = this.#clock.monotonicMs();
    const isPreferred = this.#isPreferred(address);
    const line = [this.#preferred, this.#backlogged].find((each) => each.has(address)) ?? this.#new;
    const queue = line.get(address) ?? { requests: [], creditMs: 0 };
    const waiting = queue.requests.length;
    if (waiting >= Math.max(isPreferred ? PREFERRED_QUEUED : 1, QUEUED_MAX - this.#count)) {
      throw new ProblemError("rate-limited", "too many requests are queued", { waiting }, RETRY_AFTER_MS);
    }
    // The node cannot see this queue, so it would keep accepting transactions that are already late.
    if (bodyBytes > 0 && queuedAtMs - (queue.requests[0]?.queuedAtMs ?? queuedAtMs) > DELAY_MS_MAX) {
      throw new ProblemError(
        "overloaded",
        "the gateway is behind with your earlier requests",
        { waiting },
        RETRY_AFTER_MS,
      );
    }
    queue.requests.push({ bodyBytes, queuedAtMs, start });
    const next = isPreferred ? this.#preferred : line === this.#preferred ? this.#backlogged : line;
    if (next !== line) line.delete(address);
    next.set(address, queue);
    this.#count += 1;
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(() => void this.#serve());
  }

  /**
   * Node accepts only one connection in each iteration of the event loop, so long iterations lock out new clients. This
   * one stops early, unless parsing a flood of requests would then leave no time to answer any.
   */
  async #serve(): Promise<void> {
    let leftMs = QUANTUM_MS + this.#arrivals * PARSE_MS;
    this.#arrivals = 0;
    while (leftMs > 0 && this.#count > 0) {
      leftMs -= await this.#giveTurn(this.#preferred, this.#preferred);
      leftMs -= await this.#giveTurn(this.#new, this.#backlogged);
      leftMs -= await this.#giveTurn(this.#backlogged, this.#backlogged);
    }
    this.#isScheduled = this.#count > 0;
    if (this.#isScheduled) setImmediate(() => void this.#serve());
    // Debts matter only while others are waiting.
    else for (const line of [this.#preferred, this.#backlogged]) line.clear();
  }

  /** Serves the first address in `line`, moves it to the end of `next`, and returns its charge in milliseconds. */
  async #giveTurn(line: Map<string, Queue>, next: Map<string, Queue>): Promise<number> {
    const [first] = line;
    if (first === undefined) return 0;
    const [address, queue] = first;
    const grantedMs = (queue.creditMs += QUANTUM_MS);
    while (queue.creditMs > 0) {
      const request = queue.requests.shift();
      if (request === undefined) break;
      this.#count -= 1;
      queue.creditMs -= REQUEST_MS + request.bodyBytes / BODY_BYTES_PER_MS + (await timeOf(this.#clock, request.start));
    }
    line.delete(address);
    // An address cannot save up credit, and it is remembered until it has paid its debt.
    if (queue.requests.length > 0 || queue.creditMs < 0) next.set(address, queue);
    return grantedMs - queue.creditMs;
  }
}

/** Handlers are chains of promises. A tick that a microtask schedules runs only after all microtasks have finished. */
function timeOf(clock: Pick<Clock, "monotonicMs">, start: () => void): Promise<number> {
  const startedMs = clock.monotonicMs();
  start();
  return new Promise((resolve) => {
    queueMicrotask(() => {
      process.nextTick(() => {
        resolve(clock.monotonicMs() - startedMs);
      });
    });
  });
}
