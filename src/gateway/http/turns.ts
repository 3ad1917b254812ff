import { ProblemError } from "./problem.ts";

/** An address may queue only as many requests as there are free slots, but it may always queue one. */
export const QUEUED_MAX = 4_096;
/** The time that each address gets in a round. */
export const QUANTUM_MS = 4;
/** Every request is charged this much for parsing it and sending the response, which happen outside its turn. */
const REQUEST_MS = 0.5;
/** The body is read later, too, and is charged at this speed. */
const BODY_BYTES_PER_MS = 50_000;
const RETRY_MS = 1_000;

interface Queue {
  readonly requests: { readonly bodyBytes: number; readonly start: () => void }[];
  /** Negative after a request that took longer than the address had left. */
  creditMs: number;
}

/**
 * API-15: shares the gateway's thread among addresses by deficit round robin (Shreedhar and Varghese, SIGCOMM 1995),
 * with one round in each turn of the event loop. An address that floods the gateway with expensive requests therefore
 * delays another client by one of them, not by all.
 */
export class Turns {
  readonly #queues = new Map<string, Queue>();
  #count = 0;
  #isScheduled = false;

  /**
   * Calls `start` when it is this address's turn. `start` must not throw. Throws `ProblemError` if the address has too
   * many requests queued.
   */
  take(address: string, bodyBytes: number, start: () => void): void {
    const queue = this.#queues.get(address) ?? { requests: [], creditMs: 0 };
    const waiting = queue.requests.length;
    if (waiting > 0 && waiting >= QUEUED_MAX - this.#count) {
      throw new ProblemError("rate-limited", "too many requests are queued", { waiting }, RETRY_MS);
    }
    queue.requests.push({ bodyBytes, start });
    this.#queues.set(address, queue);
    this.#count += 1;
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(() => void this.#round());
  }

  async #round(): Promise<void> {
    for (const [address, queue] of [...this.#queues]) {
      queue.creditMs += QUANTUM_MS;
      while (queue.creditMs > 0) {
        const request = queue.requests.shift();
        if (request === undefined) break;
        this.#count -= 1;
        queue.creditMs -= REQUEST_MS + request.bodyBytes / BODY_BYTES_PER_MS + (await timeOf(request.start));
      }
      // An address cannot save up credit, and it is remembered until it has paid its debt.
      if (queue.requests.length === 0 && queue.creditMs >= 0) this.#queues.delete(address);
    }
    this.#isScheduled = this.#count > 0;
    if (this.#isScheduled) setImmediate(() => void this.#round());
    // Debts matter only while others are waiting.
    else this.#queues.clear();
  }
}

/** Handlers are chains of promises. A tick that a microtask schedules runs only after all microtasks have finished. */
function timeOf(start: () => void): Promise<number> {
  const startedMs = performance.now();
  start();
  return new Promise((resolve) => {
    queueMicrotask(() => {
      process.nextTick(() => {
        resolve(performance.now() - startedMs);
      });
    });
  });
}
