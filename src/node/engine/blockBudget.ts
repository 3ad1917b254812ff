import type { Clock } from "../../base/runtime/clock.ts";
import type { BlockLimits } from "../../protocol/ClusterConfig.ts";
import { LISTED_MAX } from "../../protocol/HandoverIndex.ts";
import { transactionCount } from "../../protocol/Payload.ts";
import type { OpenedPayload } from "../mempool/openPayload.ts";

/** A leader's initial budget. */
export const FIRST_BYTES = 512 * 1024;
/** The minimum budget. */
export const BUDGET_BYTES_MIN = 32 * 1024;
/** A block that becomes final within this time is never considered slow. */
export const FAST_MS = 500;
/** A block is slow if it takes this many times as long as the fastest one. */
const SLOW_FACTOR = 1.5;
/** LOAD-5: if a block can become final within this time, the members are so close that computing takes longer than messages do. */
export const NEARBY_MS = 60;
/** LOAD-2: the target time from accepting a transaction to finalizing it. */
export const RECENT_MS = 550;
/** How long to remember the time of the fastest block. */
export const BEST_TIME_MS = 10 * 60 * 1000;

/**
 * LOAD-1: the size limit for this leader's next block. The budget grows by 25 to 100 % after a full, fast block. It
 * shrinks by a fifth after a slow block, and by half after a failed one. Only this node's own blocks affect it, so a
 * bad leader cannot shrink other leaders' blocks.
 */
export class BlockBudget {
  readonly #clock: Clock;
  #bytesMax: number;
  #bytes: number;
  #best: { readonly ms: number; readonly atMs: number } | undefined;

  /** How far earlier blocks exceeded the budget. Later, smaller blocks pay this off. */
  #excessBytes = 0;

  /** Bytes from this node's users that became final in the current and the previous `RECENT_MS` period. */
  #recent = { period: 0, bytes: 0, before: 0 };

  constructor(clock: Clock, bytesMax: number) {
    this.#clock = clock;
    this.#bytesMax = bytesMax;
    this.#bytes = Math.min(FIRST_BYTES, bytesMax);
  }

  get bytes(): number {
    return this.#bytes;
  }

  get isCommitteeNearby(): boolean {
    return this.#best !== undefined && this.#best.ms <= NEARBY_MS;
  }

  /** UPGRADE-13: changes the size to which the budget can grow. */
  limitTo(bytesMax: number): void {
    this.#bytesMax = bytesMax;
    this.#bytes = Math.min(this.#bytes, bytesMax);
  }

  /** LOAD-4: whether the next block may contain a transaction larger than the budget. */
  get allowsOversized(): boolean {
    return this.#excessBytes === 0;
  }

  /** Called when this node has proposed a block of this size. */
  built(bytes: number): void {
    this.#excessBytes = Math.max(0, this.#excessBytes + bytes - this.#bytes);
  }

  /** LOAD-2: how many bytes from this node's users become final per `RECENT_MS`. */
  get recentBytes(): number {
    this.carried(0);
    return Math.max(this.#recent.bytes, this.#recent.before);
  }

  /** Called when any leader's block becomes final, with the number of bytes that came from this node's users. */
  carried(bytes: number): void {
    const period = Math.floor(this.#clock.monotonicMs() / RECENT_MS);
    const passed = period - this.#recent.period;
    if (passed > 0) this.#recent = { period, bytes: 0, before: passed === 1 ? this.#recent.bytes : 0 };
    this.#recent.bytes += bytes;
  }

  /** Called when one of this node's blocks becomes final. */
  finalized(tookMs: number, wasFull: boolean): void {
    const nowMs = this.#clock.monotonicMs();
    if (this.#best === undefined || tookMs <= this.#best.ms || nowMs - this.#best.atMs > BEST_TIME_MS) {
      this.#best = { ms: tookMs, atMs: nowMs };
    }
    const isSlow = tookMs > FAST_MS && tookMs > SLOW_FACTOR * this.#best.ms;
    if (isSlow) this.#scale(0.8);
    // A block that is k times as large takes at most k times as long, so a faster one allows a larger step.
    else if (wasFull) this.#scale(Math.min(2, Math.max(1.25, FAST_MS / tookMs)));
  }

  /** Called when one of this node's blocks fails to become final. */
  failed(): void {
    this.#scale(0.5);
  }

  #scale(factor: number): void {
    this.#bytes = Math.min(this.#bytesMax, Math.max(BUDGET_BYTES_MIN, Math.round(this.#bytes * factor)));
  }
}

/** A block is crowded if it has used this share of a limit. */
const CROWDED_SHARE = 0.8;

/** LOAD-2: whether a block may have been too full for other transactions. */
export function isCrowded({ bytes, namespaces, listed }: OpenedPayload, limits: BlockLimits): boolean {
  const transactions = transactionCount(namespaces);
  return (
    bytes.length >= CROWDED_SHARE * Math.min(BUDGET_BYTES_MIN, limits.payloadBytesMax) ||
    transactions >= CROWDED_SHARE * limits.transactionsMax ||
    listed.length >= CROWDED_SHARE * LISTED_MAX ||
    namespaces.length >= CROWDED_SHARE * limits.namespacesMax
  );
}
