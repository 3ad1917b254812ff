import { systemClock } from "../../base/runtime/clock.ts";

/** A pending call is shared for at most this long, because it may hang. */
const SHARED_MS = 1_000;

interface Running<V> {
  readonly answer: Promise<V>;
  readonly sinceMs: number;
}

/** Deduplicates concurrent calls with the same key, so that the same signatures are not verified twice. */
export class InFlight<K, V> {
  readonly #running = new Map<K, Running<V>>();

  share(key: K, run: () => Promise<V>): Promise<V> {
    const nowMs = systemClock.monotonicMs();
    const known = this.#running.get(key);
    if (known !== undefined && nowMs - known.sinceMs < SHARED_MS) return known.answer;
    const answer = run().finally(() => {
      if (this.#running.get(key)?.answer === answer) this.#running.delete(key);
    });
    this.#running.set(key, { answer, sinceMs: nowMs });
    return answer;
  }
}
