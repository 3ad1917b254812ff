import type { Clock } from "./clock.ts";

export interface WaitOptions {
  readonly signal?: AbortSignal | undefined;
  readonly timeout?: { readonly clock: Pick<Clock, "setTimer">; readonly ms: number };
  /** A value of `count` from before the caller last looked. If there has been a notification since, the wait ends at once. */
  readonly since?: number;
}

/** Wakes up waiters when something changes. */
export class Notifier {
  readonly #waiting = new Set<() => void>();
  #count = 0;

  /** How many notifications there have been. */
  get count(): number {
    return this.#count;
  }

  notify(): void {
    this.#count++;
    for (const wake of [...this.#waiting]) wake();
  }

  /** Resolves to true at the next notification, or to false when the signal aborts or the time is up. */
  wait({ signal, timeout, since = this.#count }: WaitOptions = {}): Promise<boolean> {
    if (signal?.aborted === true) return Promise.resolve(false);
    if (since !== this.#count) return Promise.resolve(true);
    return new Promise((resolve) => {
      const end = (isNotified: boolean): void => {
        this.#waiting.delete(wake);
        signal?.removeEventListener("abort", giveUp);
        cancel?.();
        resolve(isNotified);
      };
      const wake = (): void => end(true);
      const giveUp = (): void => end(false);
      const cancel = timeout?.clock.setTimer(timeout.ms, giveUp);
      signal?.addEventListener("abort", giveUp, { once: true });
      this.#waiting.add(wake);
    });
  }
}
