import { assert } from "../../../base/runtime/assert.ts";
import type { Clock } from "../../../base/runtime/clock.ts";
import * as Transaction from "../../../protocol/Transaction.ts";
import * as Mempool from "../../mempool/mempool.ts";
import type { Mesh } from "../../mesh/mesh.ts";
import { TRANSACTIONS_BYTES_MAX, TRANSACTIONS_MAX } from "../../mesh/message.ts";
import type { PeerId } from "../../network/transport.ts";

/** How many leaders get a transaction at once. */
const LEADERS = 2;
/** How many views it takes to learn that a block is final. */
const VIEWS_TO_FINALITY = 1n;
/** The value of `until` for a transaction that no leader has yet. It is sent when the first view begins. */
const NO_VIEW = -VIEWS_TO_FINALITY;
/** The maximum number of transactions that are forwarded again at the start of a view. */
export const REPEATED_MAX = 1_024;

export interface Leader {
  readonly seat: number;
  readonly view: bigint;
}

/** The leaders of the current epoch. */
export interface Schedule {
  readonly seat: number;
  readonly peers: readonly PeerId[];
  readonly view: bigint;
  /** The next leaders, excluding silent ones. The current leader comes first until it has proposed. */
  readonly upcoming: () => readonly Leader[];
}

export interface ForwardingPorts {
  readonly clock: Clock;
  readonly mempool: Mempool.Mempool;
  readonly mesh: Pick<Mesh, "send">;
}

interface Own {
  readonly transaction: Transaction.Transaction;
  /** The seats of the leaders that it was sent to. */
  readonly given: Set<number>;
  /** The last view led by any of those leaders. */
  until: bigint;
}

/**
 * GOSSIP-1: sends the transactions of this node's users to the next two leaders. If neither includes a transaction, the
 * next two leaders get it, and so on (GOSSIP-2).
 */
export class Forwarding {
  readonly #ports: ForwardingPorts;
  /** Keyed by `keyOf`, and sorted by `until`. */
  readonly #own = new Map<string, Own>();
  /** Undefined between epochs, while transactions have to wait. */
  #schedule: Schedule | undefined;
  #leaders: readonly Leader[] = [];
  readonly #outgoing = new Map<number, Transaction.Transaction[]>();

  constructor(ports: ForwardingPorts) {
    this.#ports = ports;
  }

  /** Forwards a user's transaction that is in the pool. */
  submitted(transaction: Mempool.HashedTransaction): void {
    if (this.#leaders.length === 0) this.#leaders = this.#schedule?.upcoming() ?? [];
    const key = Transaction.keyOf(transaction.namespace, transaction.hash);
    this.#forward(key, { transaction, given: new Set(), until: NO_VIEW });
  }

  /** Starts over with a new committee. `schedule` is undefined if this node has no seat. */
  enterEpoch(schedule: Schedule | undefined): void {
    this.#schedule = schedule;
    this.#leaders = [];
    for (const own of this.#own.values()) {
      own.given.clear();
      own.until = NO_VIEW;
    }
  }

  /** Called at the start of a view. Forwards the transactions that earlier leaders did not include. */
  enterView(): void {
    const { mempool, clock } = this.#ports;
    if (this.#schedule === undefined) return;
    const { view } = this.#schedule;
    this.#leaders = this.#schedule.upcoming();
    Mempool.expire(mempool, clock.monotonicMs());
    let repeated = 0;
    for (const [key, own] of this.#own) {
      if (!mempool.entries.has(key)) this.#own.delete(key);
      else if (own.until + VIEWS_TO_FINALITY >= view || repeated >= REPEATED_MAX) break;
      else {
        repeated += 1;
        this.#forward(key, own);
      }
    }
  }

  /** Called when the current leader has proposed, and so needs no more transactions. */
  proposed(): void {
    this.#leaders = this.#schedule?.upcoming() ?? [];
  }

  /** Called when a member reconnects, since it may have lost its pending transactions. */
  connected(peer: PeerId): void {
    for (const [seat, id] of this.#schedule?.peers.entries() ?? []) {
      if (id === peer) for (const { given } of this.#own.values()) given.delete(seat);
    }
  }

  /** The transactions of this node's users that are not final yet. */
  waiting(): Transaction.Transaction[] {
    const { mempool } = this.#ports;
    for (const key of this.#own.keys()) if (!mempool.entries.has(key)) this.#own.delete(key);
    return [...this.#own.values()].map(({ transaction }) => transaction);
  }

  #forward(key: string, own: Own): void {
    const ownSeat = this.#schedule?.seat;
    let chosen = this.#leaders.filter(({ seat }) => !own.given.has(seat)).slice(0, LEADERS);
    if (chosen.length === 0) {
      own.given.clear();
      chosen = this.#leaders.slice(0, LEADERS);
    }
    for (const { seat, view } of chosen) {
      own.given.add(seat);
      own.until = view;
      if (seat !== ownSeat) this.#enqueue(seat, own.transaction);
    }
    // Keeps the map sorted by `until`.
    this.#own.delete(key);
    this.#own.set(key, own);
  }

  /** Transactions from one turn of the event loop are sent in one message. */
  #enqueue(seat: number, transaction: Transaction.Transaction): void {
    assert(this.#schedule !== undefined, "there are no leaders between epochs");
    if (this.#outgoing.size === 0) {
      queueMicrotask(() => {
        this.#flush();
      });
    }
    const waiting = this.#outgoing.get(seat) ?? [];
    waiting.push(transaction);
    this.#outgoing.set(seat, waiting);
  }

  #flush(): void {
    const outgoing = [...this.#outgoing];
    this.#outgoing.clear();
    for (const [seat, transactions] of outgoing) {
      const peer = this.#schedule?.peers[seat];
      if (peer === undefined) continue;
      for (const batch of batches(transactions)) {
        this.#ports.mesh.send(peer, { type: "transactions", transactions: batch });
      }
    }
  }
}

/** Splits transactions into batches that each fit in one message. */
function* batches(transactions: readonly Transaction.Transaction[]): Generator<Transaction.Transaction[]> {
  let batch: Transaction.Transaction[] = [];
  let bytes = 0;
  for (const transaction of transactions) {
    const { length } = transaction.envelope;
    if (batch.length >= TRANSACTIONS_MAX || (batch.length > 0 && bytes + length > TRANSACTIONS_BYTES_MAX)) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(transaction);
    bytes += length;
  }
  if (batch.length > 0) yield batch;
}
