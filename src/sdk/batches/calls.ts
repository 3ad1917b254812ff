import { TransitMap } from "../../base/runtime/transitMap.ts";
import type { NamespaceId } from "../../protocol/scalars.ts";
import type { CallOptions } from "../deadline.ts";
import { TimeoutError } from "../errors.ts";
import type { Submission } from "../transactions/submit.ts";
import type { Sealed } from "./connection.ts";

/** One call of `submit`. Times are on the monotonic clock. */
export interface Call {
  /** Unique within one client. */
  readonly id: number;
  readonly namespace: NamespaceId;
  readonly data: Uint8Array;
  readonly options: CallOptions & { readonly timeoutMs: number };
  readonly startedAtMs: number;
  readonly resolve: (submission: Submission) => void;
  readonly reject: (error: unknown) => void;
  sealed: Sealed | undefined;
  sentAtMs: number;
  /** Whether a node may have accepted it, so that it must not be signed again or reported as refused. */
  mayBeHeld: boolean;
  /** Whether a gateway has said that it holds the transaction. An outage then no longer ends the call (SDK-8). */
  isTaken: boolean;
  /** How many connections have ended without answering it. */
  losses: number;
  /** Set once HTTP requests work on it. */
  requests: AbortController | undefined;
}

/** The calls that have not settled. They share one listener for each signal, and their owner's timer. */
export class Calls {
  readonly #open = new TransitMap<number, Call>();
  readonly #signals = new Map<AbortSignal, { readonly calls: Set<Call>; readonly abort: () => void }>();
  /** No call times out before this. */
  #earliestEndMs = Infinity;

  get size(): number {
    return this.#open.size;
  }

  has(call: Call): boolean {
    return this.#open.has(call.id);
  }

  add(call: Call): void {
    this.#open.set(call.id, call);
    this.#earliestEndMs = Math.min(this.#earliestEndMs, call.startedAtMs + call.options.timeoutMs);
    const { signal } = call.options;
    if (signal === undefined) return;
    const known = this.#signals.get(signal);
    if (known !== undefined) {
      known.calls.add(call);
      return;
    }
    const calls = new Set([call]);
    const abort = (): void => {
      for (const each of calls) this.reject(each, signal.reason);
    };
    this.#signals.set(signal, { calls, abort });
    signal.addEventListener("abort", abort);
  }

  resolve(call: Call, submission: Submission): void {
    if (this.#remove(call)) call.resolve(submission);
  }

  reject(call: Call, error: unknown): void {
    if (this.#remove(call)) call.reject(error);
  }

  expire(nowMs: number): void {
    if (nowMs < this.#earliestEndMs) return;
    this.#earliestEndMs = Infinity;
    for (const call of this.#open.values()) {
      const { timeoutMs } = call.options;
      const endMs = call.startedAtMs + timeoutMs;
      if (nowMs >= endMs) this.reject(call, new TimeoutError("finality of the submission", timeoutMs));
      else this.#earliestEndMs = Math.min(this.#earliestEndMs, endMs);
    }
  }

  #remove(call: Call): boolean {
    if (!this.#open.delete(call.id)) return false;
    call.requests?.abort();
    const { signal } = call.options;
    const shared = signal && this.#signals.get(signal);
    shared?.calls.delete(call);
    if (signal !== undefined && shared?.calls.size === 0) {
      signal.removeEventListener("abort", shared.abort);
      this.#signals.delete(signal);
    }
    return true;
  }
}
