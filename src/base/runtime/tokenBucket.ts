/**
 * A token bucket that starts full, and whose level may be negative. The time is an argument, because some buckets run
 * on the timestamps of final blocks rather than on a clock.
 */
export class TokenBucket {
  perSecond: number;
  readonly #burstMs: number;
  #level = Infinity;
  #atMs = 0;

  /** The bucket holds `burstMs` worth of its rate. */
  constructor(perSecond: number, burstMs: number) {
    this.perSecond = perSecond;
    this.#burstMs = burstMs;
  }

  level(nowMs: number): number {
    const capacity = (this.perSecond * this.#burstMs) / 1_000;
    return Math.min(capacity, this.#level + (this.perSecond * (nowMs - this.#atMs)) / 1_000);
  }

  /** Takes the tokens even if there are too few. `lowest` limits the debt. */
  take(tokens: number, nowMs: number, lowest = -Infinity): void {
    this.#level = Math.max(lowest, this.level(nowMs) - tokens);
    this.#atMs = nowMs;
  }
}
