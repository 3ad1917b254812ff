import { WorkQueue, type Thread } from "../../runtime/workQueue.ts";
import { ProblemError } from "./problem.ts";

/** An address may queue only as many requests as there are free slots, but it may always queue one. */
export const QUEUED_MAX = 4_096;
/** Every request is charged this much for parsing it and sending the response, which happen outside its turn. */
const REQUEST_MS = 1;
/** The body is read later, too, and is charged at this speed. */
const BODY_BYTES_PER_MS = 50_000;
const RETRY_MS = 1_000;

/** `REQUEST_MS` fills a whole slice of the queue, so every request starts in its own turn of the event loop. */
const oneAtATime: Thread = {
  run: (_, work) => {
    work();
    return REQUEST_MS;
  },
  whenFree: (next) => void setImmediate(next),
};

/**
 * API-15: shares the gateway's thread fairly among addresses. The address that has used the least time goes next, so a
 * flood of expensive requests delays another client by one request, not by all of them.
 */
export class Turns {
  readonly #queue: WorkQueue<string>;
  readonly #queued = new Map<string, number>();
  #count = 0;

  constructor(onFault: (error: unknown) => void) {
    this.#queue = new WorkQueue({
      thread: oneAtATime,
      bytesPerPayerMax: Infinity,
      onFault: (_, error) => {
        onFault(error);
      },
    });
  }

  /** Calls `start` when it is this address's turn. Throws `ProblemError` if the address has too many requests queued. */
  take(address: string, bodyBytes: number, start: () => void): void {
    const own = this.#queued.get(address) ?? 0;
    if (own > 0 && own >= QUEUED_MAX - this.#count) {
      throw new ProblemError("rate-limited", "too many requests are queued", { waiting: own }, RETRY_MS);
    }
    this.#change(address, 1);
    this.#queue.offer(address, "block", 0, () => {
      this.#change(address, -1);
      const startedMs = performance.now();
      const charge = (): void => {
        this.#queue.charge(address, performance.now() - startedMs + bodyBytes / BODY_BYTES_PER_MS);
      };
      // Handlers are chains of promises. A tick that a microtask schedules runs only after all microtasks have finished.
      queueMicrotask(() => {
        process.nextTick(charge);
      });
      start();
    });
  }

  #change(address: string, by: number): void {
    const own = (this.#queued.get(address) ?? 0) + by;
    if (own === 0) this.#queued.delete(address);
    else this.#queued.set(address, own);
    this.#count += by;
  }
}
