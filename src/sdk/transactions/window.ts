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
/** Refusals share one error while its retry time is no further off than this. */
const BUSY_REUSE_MS = 10;

interface Congestion {
  readonly refusal: ProblemError;
  limit: number;
  growsAtMs: number;
  busy?: BusyError;
}

/**
 * SDK-13: limits the submissions in flight once an endpoint is busy, as TCP's congestion window does (Jacobson,
 * "Congestion Avoidance and Control", 1988). A plain backoff would leave the chain idle, and then flood the endpoint
 * with requests that it must refuse.
 */
export class SubmissionWindow {
  readonly #clock: Clock;
  readonly #grown: (limit: number) => number;
  /** In order of arrival. */
  readonly #waiting = new Set<() => void>();
  #inFlight = 0;
  #congestion: Congestion | undefined;
  #cancelGrowth: CancelTimer = () => undefined;

  constructor(clock: Clock, grown = (limit: number): number => Math.floor(GROWTH * limit) + 1) {
    this.#grown = grown;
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

  /** How many submissions a batch may have now. A sender of batches uses this and the next three methods, not `run`. */
  room(): number {
    return this.#obstacle() === undefined ? (this.#congestion?.limit ?? Infinity) - this.#inFlight : 0;
  }

  /** Counts submissions that were sent or, if negative, answered. */
  count(change: number): void {
    this.#inFlight += change;
  }

  /** Called once the refused submissions are no longer counted. */
  refusedBatch(refusal: ProblemError): void {
    this.#refused(refusal, this.#inFlight);
  }

  /** The error for a submission that cannot wait for room. Undefined unless an endpoint was busy recently. */
  busy(): BusyError | undefined {
    const congestion = this.#congestion;
    if (congestion === undefined) return undefined;
    const waitMs = Math.ceil(congestion.growsAtMs - this.#clock.monotonicMs());
    if (waitMs <= -CALM_MS) return undefined;
    // Creating an error costs more than everything else that happens to a refused submission.
    if (congestion.busy === undefined || Math.abs(congestion.busy.retryAfterMs - Math.max(1, waitMs)) > BUSY_REUSE_MS) {
      congestion.busy = new BusyError(congestion.refusal, Math.max(1, waitMs));
    }
    return congestion.busy;
  }

  /** A full queue has room again for each transaction that leaves it, but a rate limit does not. */
  #refused(refusal: ProblemError, others = this.#inFlight - 1): void {
    const nowMs = this.#clock.monotonicMs();
    const known = this.#congestion;
    const limit = hasCode(refusal, ["overloaded"]) ? others : 0;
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
    congestion.limit = this.#grown(congestion.limit);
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
