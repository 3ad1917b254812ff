import type { Clock } from "./clock.ts";

/** A total that starts again from zero with each second of the clock. */
export class PerSecond {
  readonly #clock: Pick<Clock, "monotonicMs">;
  #second = 0;
  #total = 0;

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  /** Returns this second's total, including `amount`. */
  add(amount = 1): number {
    const second = Math.floor(this.#clock.monotonicMs() / 1_000);
    this.#total = (second === this.#second ? this.#total : 0) + amount;
    this.#second = second;
    return this.#total;
  }
}
