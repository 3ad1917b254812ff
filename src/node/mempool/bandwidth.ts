import type { Clock } from "../../base/runtime/clock.ts";
import { setNewest } from "../../base/runtime/keepNewest.ts";
import { TokenBucket } from "../../base/runtime/tokenBucket.ts";
import { SEATS_MAX } from "../../protocol/Committee.ts";
import type { Lease } from "../../protocol/Lease.ts";
import { transactionCount } from "../../protocol/Payload.ts";
import type { Transaction } from "../../protocol/Transaction.ts";
import { ENTRY_BYTES } from "./mempool.ts";
import type { OpenedPayload } from "./openPayload.ts";

/** The free lane and each lease can save up this much of their rate. */
const BURST_MS = 1_000;
/** The part of the free lane's rate that is reserved for the members, in equal shares. */
const RESERVED_SHARE = 0.5;
/** How much of its rate a reserve can save up. A sender's usage fades with the same time constant. */
export const RESERVE_MS = 10_000;
/** Limits how long the free lane stays closed after a dishonest member has stopped filling blocks. */
export const DEBT_MS_MAX = 10 * 60 * 1_000;
/** The maximum number of tracked senders, and of tracked leases. */
const REMEMBERED_MAX = 10_000;

/** A submission that is about to enter the mempool. */
export interface Demand {
  /** The user's address, or the key of the node that relays it. */
  readonly sender: string;
  /** The length of the envelope. */
  readonly bytes: number;
  /** The lease whose submitter has signed it. */
  readonly lease: Lease | undefined;
  /** What is pending in its queue, as `Mempool.waitingBytes` counts it. */
  readonly waitingBytes: number;
}

/**
 * FREE-1 to FREE-3: decides whether the network has bandwidth for a user's transaction. The limit applies before a
 * transaction is accepted, so no accepted transaction has to wait for it.
 */
export class Bandwidth {
  readonly #clock: Clock;
  /** Drained by the free traffic in final blocks, whichever member accepted it. */
  readonly #free: TokenBucket;
  /** Drained by what this node accepts while the free lane is closed. */
  readonly #reserve: TokenBucket;
  /** Drained by what this node accepts under each lease. */
  readonly #leases = new Map<bigint, TokenBucket>();
  readonly #senders = new Map<string, { readonly bytes: number; readonly atMs: number }>();

  constructor(clock: Clock, freeBytesPerSecond: number) {
    this.#clock = clock;
    this.#free = new TokenBucket(freeBytesPerSecond, BURST_MS);
    this.#reserve = new TokenBucket(0, RESERVE_MS);
    this.shareAmong(SEATS_MAX);
  }

  /** UPGRADE-13: changes the free lane's rate. The reserve follows when this node takes its seat. */
  setRate(freeBytesPerSecond: number): void {
    this.#free.take(0, this.#clock.monotonicMs());
    this.#free.perSecond = freeBytesPerSecond;
  }

  /** Called with the size of each committee that this node serves in. */
  shareAmong(members: number): void {
    this.#reserve.perSecond = (RESERVED_SHARE * this.#free.perSecond) / members;
  }

  /** Called for each final block. `paid` are its transactions that were charged to a lease. */
  finalized({ bytes: payload, namespaces }: OpenedPayload, paid: readonly Transaction[]): void {
    const transactions = transactionCount(namespaces) - paid.length;
    const bytes = payload.length - paid.reduce((sum, { envelope }) => sum + envelope.length, 0);
    const lowest = (-DEBT_MS_MAX * this.#free.perSecond) / 1_000;
    this.#free.take(bytes + transactions * ENTRY_BYTES, this.#clock.monotonicMs(), lowest);
  }

  /** Returns a function to call once the transaction is accepted, or undefined if there is no bandwidth for it. */
  find({ sender, bytes, lease, waitingBytes }: Demand): (() => void) | undefined {
    const nowMs = this.#clock.monotonicMs();
    if (lease !== undefined) {
      const bucket = this.#leases.get(lease.id) ?? new TokenBucket(lease.bytesPerSecond, BURST_MS);
      if (bucket.level(nowMs) > 0) {
        return () => {
          bucket.take(bytes, nowMs);
          setNewest(this.#leases, lease.id, bucket, REMEMBERED_MAX);
        };
      }
    }
    const cost = bytes + ENTRY_BYTES;
    const before = this.#senders.get(sender);
    const usage = cost + (before === undefined ? 0 : before.bytes * Math.exp((before.atMs - nowMs) / RESERVE_MS));
    const isOpen = this.#free.level(nowMs) > waitingBytes;
    // As the reserve drains, the heaviest senders are refused first (the dynamic threshold of MEM-3).
    if (!isOpen && usage > this.#reserve.level(nowMs)) return undefined;
    return () => {
      if (!isOpen) this.#reserve.take(cost, nowMs);
      setNewest(this.#senders, sender, { bytes: usage, atMs: nowMs }, REMEMBERED_MAX);
    };
  }
}
