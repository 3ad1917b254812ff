import { assert } from "../../../base/runtime/assert.ts";
import type { Clock } from "../../../base/runtime/clock.ts";
import type { BatchSignature } from "../../../protocol/Batch.ts";
import type * as Transaction from "../../../protocol/Transaction.ts";
import * as Mempool from "../../mempool/mempool.ts";
import type { Mesh } from "../../mesh/mesh.ts";
import { TRANSACTIONS_BYTES_MAX, TRANSACTIONS_MAX, type Message } from "../../mesh/message.ts";
import type { PeerId } from "../../network/transport.ts";

/** How many leaders get a transaction at once. */
const LEADERS = 2;
/** GOSSIP-2: how many get it next, if those two left it out. */
const LEADERS_IF_LEFT_OUT = 6;
/** Only this many bytes go to so many leaders in one view, so that an overloaded network does not get much more traffic. */
export const LEFT_OUT_BYTES_MAX = 128 * 1024;
/** How many views it takes to learn that a block is final. */
const VIEWS_TO_FINALITY = 1n;
/** The value of `until` for a transaction that no leader has yet. It is sent when the first view begins. */
const NO_VIEW = -VIEWS_TO_FINALITY;
/** The maximum number of submissions, single or in a batch, that are forwarded again at the start of a view. */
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

/** What was accepted of one submission. */
interface Own {
  /** Those that were pending when it was last looked at. They have one namespace. */
  transactions: readonly Mempool.HashedTransaction[];
  readonly signed: BatchSignature | undefined;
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
  /** Sorted by `until`. */
  readonly #own = new Set<Own>();
  /** Undefined between epochs, while transactions have to wait. */
  #schedule: Schedule | undefined;
  #leaders: readonly Leader[] = [];
  readonly #outgoing = new Map<number, Own[]>();

  constructor(ports: ForwardingPorts) {
    this.#ports = ports;
  }

  /** Forwards a user's transactions of one namespace, which are in the pool. They stay together, with their batch's signature. */
  submitted(transactions: readonly Mempool.HashedTransaction[], signed?: BatchSignature): void {
    if (this.#leaders.length === 0) this.#leaders = this.#schedule?.upcoming() ?? [];
    this.#forward({ transactions, signed, given: new Set(), until: NO_VIEW });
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
    let repeatedBytes = 0;
    for (const own of this.#own) {
      if (!this.#prune(own)) continue;
      if (own.until + VIEWS_TO_FINALITY >= view || repeated >= REPEATED_MAX) break;
      repeated += 1;
      repeatedBytes += own.transactions.reduce((sum, { envelope }) => sum + envelope.length, 0);
      this.#forward(own, own.given.size > 0 && repeatedBytes <= LEFT_OUT_BYTES_MAX ? LEADERS_IF_LEFT_OUT : LEADERS);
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
    return [...this.#own].flatMap((own) => (this.#prune(own) ? own.transactions : []));
  }

  /** Forgets the transactions that have left the pool, and returns whether any is left. */
  #prune(own: Own): boolean {
    const { entries } = this.#ports.mempool;
    own.transactions = own.transactions.filter(({ key }) => entries.has(key));
    if (own.transactions.length === 0) this.#own.delete(own);
    return own.transactions.length > 0;
  }

  #forward(own: Own, leaders = LEADERS): void {
    const ownSeat = this.#schedule?.seat;
    let chosen = this.#leaders.filter(({ seat }) => !own.given.has(seat)).slice(0, leaders);
    if (chosen.length === 0) {
      own.given.clear();
      chosen = this.#leaders.slice(0, LEADERS);
    }
    for (const { seat, view } of chosen) {
      own.given.add(seat);
      own.until = view;
      if (seat !== ownSeat) this.#enqueue(seat, own);
    }
    // Keeps the set sorted by `until`.
    this.#own.delete(own);
    this.#own.add(own);
  }

  /** Transactions from one turn of the event loop are sent in one message. */
  #enqueue(seat: number, own: Own): void {
    assert(this.#schedule !== undefined, "there are no leaders between epochs");
    if (this.#outgoing.size === 0) {
      queueMicrotask(() => {
        this.#flush();
      });
    }
    const waiting = this.#outgoing.get(seat) ?? [];
    waiting.push(own);
    this.#outgoing.set(seat, waiting);
  }

  #flush(): void {
    const outgoing = [...this.#outgoing];
    this.#outgoing.clear();
    for (const [seat, submissions] of outgoing) {
      const peer = this.#schedule?.peers[seat];
      if (peer === undefined) continue;
      for (const message of messagesOf(submissions)) this.#ports.mesh.send(peer, message);
    }
  }
}

/** A signed batch has a message of its own. Other transactions share theirs, and all keep their order. */
function* messagesOf(submissions: readonly Own[]): Generator<Message> {
  const unsigned: Transaction.Transaction[] = [];
  for (const { transactions, signed } of submissions) {
    const [first] = transactions;
    if (signed === undefined || first === undefined) unsigned.push(...transactions);
    else {
      yield* plainMessagesOf(unsigned.splice(0));
      const envelopes = transactions.map(({ envelope }) => envelope);
      yield { type: "batch", batch: { namespace: first.namespace, envelopes, signed } };
    }
  }
  yield* plainMessagesOf(unsigned);
}

/** Splits transactions so that each part fits in one message. */
function* plainMessagesOf(transactions: readonly Transaction.Transaction[]): Generator<Message> {
  let batch: Transaction.Transaction[] = [];
  let bytes = 0;
  for (const transaction of transactions) {
    const { length } = transaction.envelope;
    if (batch.length >= TRANSACTIONS_MAX || (batch.length > 0 && bytes + length > TRANSACTIONS_BYTES_MAX)) {
      yield { type: "transactions", transactions: batch };
      batch = [];
      bytes = 0;
    }
    batch.push(transaction);
    bytes += length;
  }
  if (batch.length > 0) yield { type: "transactions", transactions: batch };
}
