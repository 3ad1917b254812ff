import type { CancelTimer, Clock } from "../../base/runtime/clock.ts";
import { BusyError, hasCode, isBusy, type ProblemError } from "../errors.ts";

/** The backoff if a busy endpoint does not request one. */
const BACKOFF_MS = 500;
/** Without this limit, one dishonest endpoint could block submissions to all others permanently. */
export const BACKOFF_MS_MAX = 10_000;
/** While submissions are being held back, the limit grows by `GROWTH` this often. */
export const GROWTH_MS = 250;
const GROWTH = 1.125;
/** The limit is lifted once it has not held back any submission for this long. */
export const CALM_MS = 5_000;

interface Congestion {
  readonly refusal: ProblemError;
  limit: number;
  growsAtMs: number;
}

/**
 * SDK-13: limits the submissions in flight once an endpoint is busy, as TCP's congestion window does (Jacobson,
 * "Congestion Avoidance and Control", 1988). A plain backoff would leave the chain idle, and then flood the endpoint
 * with requests that it must refuse.
 */
export class SubmissionWindow {
  readonly #clock: Clock;
  /** In order of arrival. */
  readonly #waiting = new Set<() => void>();
  #inFlight = 0;
  #congestion: Congestion | undefined;
  #cancelGrowth: CancelTimer = () => undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls `send` once there is room. Throws `BusyError` if there is none by `deadlineMs`, on the monotonic clock. */
  async run<T>(send: () => Promise<T>, deadlineMs: number, signal: AbortSignal): Promise<T> {
    await this.#enter(deadlineMs, signal);
    try {
      return await send();
    } catch (error) {
      if (isBusy(error)) this.#refused(error);
      throw error;
    } finally {
      this.#inFlight -= 1;
      this.#admit();
    }
  }

  /** A full queue has room again for each transaction that leaves it, but a rate limit does not. */
  #refused(refusal: ProblemError): void {
    const nowMs = this.#clock.monotonicMs();
    const known = this.#congestion;
    const limit = hasCode(refusal, ["overloaded"]) ? this.#inFlight - 1 : 0;
    const growsAtMs = nowMs + Math.min(refusal.retryAfterMs ?? BACKOFF_MS, BACKOFF_MS_MAX);
    this.#congestion =
      known === undefined || known.growsAtMs <= nowMs
        ? { refusal, limit, growsAtMs }
        : { refusal, limit: Math.min(limit, known.limit), growsAtMs: Math.max(growsAtMs, known.growsAtMs) };
  }

  /** Returns what holds back the next submission, if anything does. */
  #obstacle(): Congestion | undefined {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= (this.#congestion?.growsAtMs ?? Infinity) + CALM_MS) this.#congestion = undefined;
    const congestion = this.#congestion;
    if (congestion === undefined || this.#inFlight < congestion.limit) return undefined;
    if (nowMs < congestion.growsAtMs) return congestion;
    congestion.limit = Math.floor(GROWTH * congestion.limit) + 1;
    congestion.growsAtMs = nowMs + GROWTH_MS;
    return this.#inFlight < congestion.limit ? undefined : congestion;
  }

  #enter(deadlineMs: number, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    this.#admit();
    const obstacle = this.#obstacle();
    if (obstacle === undefined) {
      this.#inFlight += 1;
      return Promise.resolve();
    }
    const busy = (): BusyError => {
      const { refusal, growsAtMs } = this.#congestion ?? obstacle;
      return new BusyError(refusal, Math.max(1, Math.ceil(growsAtMs - this.#clock.monotonicMs())));
    };
    if (obstacle.growsAtMs > deadlineMs) throw busy();
    return new Promise((resolve, reject) => {
      const leave = (): void => {
        this.#waiting.delete(enter);
        signal.removeEventListener("abort", giveUp);
        cancel();
        if (this.#waiting.size === 0) this.#cancelGrowth();
      };
      const enter = (): void => {
        leave();
        this.#inFlight += 1;
        resolve();
      };
      const giveUp = (): void => {
        leave();
        reject(busy());
      };
      const cancel = this.#clock.setTimer(deadlineMs - this.#clock.monotonicMs(), giveUp);
      signal.addEventListener("abort", giveUp);
      this.#waiting.add(enter);
      this.#admit();
    });
  }

  /** Lets waiting submissions in while there is room. */
  #admit(): void {
    for (const enter of this.#waiting) {
      const obstacle = this.#obstacle();
      if (obstacle === undefined) {
        enter();
        continue;
      }
      this.#cancelGrowth();
      this.#cancelGrowth = this.#clock.setTimer(obstacle.growsAtMs - this.#clock.monotonicMs(), () => {
        this.#admit();
      });
      return;
    }
  }
}
