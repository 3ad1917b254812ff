import type { IsPreferred } from "../../../../base/http/quota.ts";
import { ProblemError, RETRY_AFTER_MS } from "../errors/problem.ts";

/** The maximum number of requests queued to read payloads. */
export const PAYLOAD_READERS_MAX = 64;

/**
 * API-9: reads payloads for one request at a time, serving addresses round-robin. An address may queue only as many
 * requests as there are free slots, so a flood from one address leaves half of the slots for others. Preferred
 * addresses have twice as many slots.
 */
export class PayloadQueue {
  /** One queue per address, in the order in which they will be served. */
  readonly #waiting = new Map<string, (() => Promise<void>)[]>();
  #count = 0;
  #isBusy = false;
  readonly #isPreferred: IsPreferred;

  constructor(isPreferred: IsPreferred) {
    this.#isPreferred = isPreferred;
  }

  take<T>(address: string, work: () => Promise<T>): Promise<T> {
    const own = this.#waiting.get(address) ?? [];
    const slots = this.#isPreferred(address) ? 2 * PAYLOAD_READERS_MAX : PAYLOAD_READERS_MAX;
    if (own.length >= slots - this.#count) {
      throw new ProblemError(
        "rate-limited",
        "too many payload requests are queued",
        { waiting: own.length },
        RETRY_AFTER_MS,
      );
    }
    this.#count += 1;
    this.#waiting.set(address, own);
    return new Promise((resolve, reject) => {
      own.push(() => work().then(resolve, reject));
      if (!this.#isBusy) void this.#serve();
    });
  }

  async #serve(): Promise<void> {
    this.#isBusy = true;
    for (const [address, own] of this.#waiting) {
      this.#waiting.delete(address);
      const next = own.shift();
      // This moves the address to the end, where the loop reaches it again.
      if (own.length > 0) this.#waiting.set(address, own);
      await next?.();
      this.#count -= 1;
    }
    this.#isBusy = false;
  }
}
