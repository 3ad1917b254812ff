import { crc32 } from "node:zlib";

import type { Hash } from "../../base/crypto/hash.ts";
import { expectPresent } from "../../base/runtime/assert.ts";
import { TransitMap } from "../../base/runtime/transitMap.ts";
import * as HandoverIndex from "../../protocol/HandoverIndex.ts";
import { keyOf, type Key } from "../../protocol/lookup/key.ts";
import { KeyMap } from "../../protocol/lookup/keyMap.ts";
import { RecentKeys } from "../../protocol/lookup/recentKeys.ts";
import { LOOKED_UP_BYTES_MIN } from "../../protocol/Payload.ts";
import type { NamespaceId } from "../../protocol/scalars.ts";
import { hash as transactionHash, type Transaction } from "../../protocol/Transaction.ts";

/** A transaction with its `Transaction.hash`. */
export interface HashedTransaction extends Transaction {
  readonly hash: Hash;
  readonly key: Key;
}

export function hashed({ namespace, envelope }: Transaction): HashedTransaction {
  const hash = transactionHash({ envelope });
  return { namespace, envelope, hash, key: keyOf(namespace, hash) };
}

export interface Limits {
  /** The limit on pending bytes, including `ENTRY_BYTES` per transaction. */
  readonly maxBytes: number;
  /** The maximum envelope size. */
  readonly maxTransactionBytes: number;
  readonly lifetimeMs: number;
  /** How many included transactions are remembered, at least. */
  readonly maxIncluded: number;
}

export const DEFAULT_LIMITS: Limits = {
  maxBytes: 64 * 1024 * 1024,
  maxTransactionBytes: 8 * 1024 * 1024,
  lifetimeMs: 10 * 60 * 1000,
  // LEASE-9: more than the minute that a lease's signature lasts, at 20,000 transactions a second. It takes up to 30 MiB.
  maxIncluded: 1_310_720,
};

/** The overhead charged for each transaction, so that tiny ones cannot exhaust memory. */
export const ENTRY_BYTES = 512;
const CHECKSUM_END_BYTES = 256;

interface Entry {
  readonly transaction: HashedTransaction;
  readonly key: Key;
  readonly source: string;
  /** When the lease authorization expires, in milliseconds since the Unix epoch. Zero if there is none. */
  readonly leasedUntilMs: bigint;
  /** The order of arrival. */
  readonly sequence: number;
  readonly receivedAtMs: number;
  /** The value of `Mempool.crowded` on arrival. */
  readonly crowded: number;
  /** The length of the envelope plus `ENTRY_BYTES`. */
  readonly bytes: number;
  /** `checksumOf` the envelope, unless it is short. */
  readonly checksum: number | undefined;
}

interface Queue {
  /** Keyed by `sequence`, in ascending order. */
  readonly entries: TransitMap<number, Entry>;
  bytes: number;
}

/** A node's pending transactions. Only the functions in this module modify it. */
export interface Mempool {
  limits: Limits;
  readonly entries: KeyMap<Entry>;
  /** The newest pending transaction for each checksum. */
  readonly byChecksum: TransitMap<number, HashedTransaction>;
  /** A queue for each node that sends transactions, for this node's own users, and for each lease. */
  readonly queues: Map<string, Queue>;
  readonly included: RecentKeys;
  bytes: number;
  nextSequence: number;
  /** The number of final blocks that were nearly full. */
  crowded: number;
  gate?: Gate;
}

/** The last check before a transaction is added. */
export type Gate = (transaction: HashedTransaction, source: string, isLeased: boolean) => Refusal | undefined;

/** Why a transaction was refused. */
export type Refusal =
  | { readonly code: "invalid" | "not-ready"; readonly reason: string }
  | { readonly code: "known" | "already-included"; readonly hash: Hash }
  | { readonly code: "too-large"; readonly given: number; readonly maximum: number }
  | { readonly code: "full"; readonly bytes: number };

export function createMempool(limits: Limits = DEFAULT_LIMITS): Mempool {
  return {
    limits,
    entries: new KeyMap(),
    byChecksum: new TransitMap(),
    queues: new Map(),
    included: new RecentKeys(limits.maxIncluded),
    bytes: 0,
    nextSequence: 0,
    crowded: 0,
  };
}

/**
 * Adds a transaction to its source's queue, or returns the reason for rejecting it. MEM-3: a queue may grow as large as
 * the pool's free space (Choudhury and Hahne, "Dynamic queue length thresholds", 1998). One source can therefore fill
 * at most half of the pool, and an accepted transaction is never evicted for another.
 */
export function add(
  pool: Mempool,
  transaction: HashedTransaction,
  source: string,
  nowMs: number,
  leasedUntilMs = 0n,
): Refusal | undefined {
  const { key, envelope } = transaction;
  const { limits } = pool;
  const held = pool.entries.get(key);
  // LEASE-17: whoever delivers a transaction first, but without its batch's signature, cannot keep it out of its lease's queue.
  const isPromoted = held?.leasedUntilMs === 0n && leasedUntilMs > 0n;
  if (held !== undefined && !isPromoted) return { code: "known", hash: transaction.hash };
  if (pool.included.has(key)) return { code: "already-included", hash: transaction.hash };
  if (envelope.length > limits.maxTransactionBytes) {
    return { code: "too-large", given: envelope.length, maximum: limits.maxTransactionBytes };
  }
  const queue = pool.queues.get(source) ?? { entries: new TransitMap<number, Entry>(), bytes: 0 };
  const bytes = envelope.length + ENTRY_BYTES;
  if (queue.bytes + bytes > limits.maxBytes - pool.bytes) {
    return isPromoted ? { code: "known", hash: transaction.hash } : { code: "full", bytes: queue.bytes };
  }
  const refusal = pool.gate?.(transaction, source, leasedUntilMs > 0n);
  if (refusal !== undefined) return isPromoted ? { code: "known", hash: transaction.hash } : refusal;
  if (held !== undefined) remove(pool, held);
  const { nextSequence: sequence, crowded } = pool;
  const checksum = envelope.length < LOOKED_UP_BYTES_MIN ? undefined : checksumOf(envelope);
  const entry = { transaction, key, source, leasedUntilMs, sequence, receivedAtMs: nowMs, crowded, bytes, checksum };
  pool.nextSequence += 1;
  pool.bytes += bytes;
  pool.entries.set(key, entry);
  if (checksum !== undefined) pool.byChecksum.set(checksum, transaction);
  pool.queues.set(source, queue);
  queue.entries.set(sequence, entry);
  queue.bytes += bytes;
  return undefined;
}

function remove(pool: Mempool, { key, transaction, source, checksum, sequence, bytes }: Entry): void {
  pool.entries.delete(key);
  pool.bytes -= bytes;
  if (checksum !== undefined && pool.byChecksum.get(checksum) === transaction) pool.byChecksum.delete(checksum);
  const queue = expectPresent(pool.queues.get(source), "the queue of a waiting transaction");
  queue.entries.delete(sequence);
  queue.bytes -= bytes;
  if (queue.entries.size === 0) pool.queues.delete(source);
}

/** Drops a transaction that no block can use any more. Returns whether it was pending. */
export function drop(pool: Mempool, key: Key): boolean {
  const entry = pool.entries.get(key);
  if (entry !== undefined) remove(pool, entry);
  return entry !== undefined;
}

/** In the order of arrival. */
export function pending(pool: Mempool): Entry[] {
  return [...pool.queues.values()]
    .flatMap(({ entries }) => [...entries.values()])
    .sort((a, b) => a.sequence - b.sequence);
}

/** UPGRADE-13: changes the limits, and drops the transactions that no block may contain any more. */
export function restrict(pool: Mempool, limits: Limits, closed: NamespaceId | undefined): void {
  pool.limits = limits;
  for (const entry of pending(pool)) {
    const { namespace, envelope } = entry.transaction;
    if (namespace === closed || envelope.length > limits.maxTransactionBytes) remove(pool, entry);
  }
}

/** MEM-5: drops transactions older than `lifetimeMs`, and returns how many it dropped. */
export function expire(pool: Mempool, nowMs: number): number {
  let dropped = 0;
  for (const { entries } of pool.queues.values()) {
    for (const entry of entries.values()) {
      if (nowMs - entry.receivedAtMs < pool.limits.lifetimeMs) break;
      remove(pool, entry);
      dropped += 1;
    }
  }
  return dropped;
}

/**
 * MEM-2: removes final transactions, and remembers them so that late copies are rejected. Returns how many of the
 * removed bytes came from `source`.
 */
export function markIncluded(pool: Mempool, keys: readonly Key[], source?: string): number {
  let bytes = 0;
  for (const key of keys) {
    const entry = pool.entries.get(key);
    if (entry !== undefined) remove(pool, entry);
    if (entry?.source === source) bytes += entry?.bytes ?? 0;
    pool.included.add(key);
  }
  return bytes;
}

/** Called for each final block that was nearly full. */
export function countCrowded(pool: Mempool): void {
  pool.crowded += 1;
}

/** LOAD-2: the number of nearly full blocks since the source's oldest pending transaction arrived. */
export function passedOver(pool: Mempool, source: string): number {
  for (const oldest of pool.queues.get(source)?.entries.values() ?? []) return pool.crowded - oldest.crowded;
  return 0;
}

/** LOAD-2: how long the source's oldest pending transaction has waited. */
export function waitedMs(pool: Mempool, source: string, nowMs: number): number {
  for (const oldest of pool.queues.get(source)?.entries.values() ?? []) return nowMs - oldest.receivedAtMs;
  return 0;
}

/** The total length of the pending envelopes, without `ENTRY_BYTES`. */
export function envelopeBytes(pool: Mempool): number {
  return pool.bytes - ENTRY_BYTES * pool.entries.size;
}

/** The total length of the pending envelopes among `keys`. */
export function envelopeBytesOf(pool: Mempool, keys: readonly Key[]): number {
  return keys.reduce((sum, key) => sum + (pool.entries.get(key)?.transaction.envelope.length ?? 0), 0);
}

/** A source's pending bytes, including `ENTRY_BYTES` per transaction. */
export function waitingBytes(pool: Mempool, source: string): number {
  return pool.queues.get(source)?.bytes ?? 0;
}

export function waitingCount(pool: Mempool, source: string): number {
  return pool.queues.get(source)?.entries.size ?? 0;
}

/** Called after a rollback, when it is no longer known which transactions are included. */
export function forgetIncluded(pool: Mempool): void {
  pool.included.clear();
}

/**
 * Looks up a long pending transaction's hash by its envelope, which is much faster than hashing. A checksum collision
 * only forces the caller to hash the envelope.
 */
export function hashOf(pool: Mempool, envelope: Uint8Array): Hash | undefined {
  if (envelope.length < LOOKED_UP_BYTES_MIN) return undefined;
  const found = pool.byChecksum.get(checksumOf(envelope));
  return found !== undefined && Buffer.compare(found.envelope, envelope) === 0 ? found.hash : undefined;
}

/** Covers the length and both ends, where nonces and signatures are. Reading all bytes would cost half as much as hashing them. */
function checksumOf(envelope: Uint8Array): number {
  const head = crc32(envelope.subarray(0, CHECKSUM_END_BYTES), envelope.length);
  return crc32(envelope.subarray(-CHECKSUM_END_BYTES), head);
}

/** Whether a transaction is pending, as far as its checksum can tell. The same envelope in another namespace does not count. */
export function has(pool: Mempool, { namespace, envelope }: Transaction): boolean {
  // Under overload, most submissions are new, and are refused without being hashed.
  if (envelope.length >= LOOKED_UP_BYTES_MIN && !pool.byChecksum.has(checksumOf(envelope))) return false;
  return pool.entries.has(keyOf(namespace, hashOf(pool, envelope) ?? transactionHash({ envelope })));
}

/** Whether a transaction is pending, or is remembered as included. */
export function knows(pool: Mempool, key: Key): boolean {
  return pool.entries.has(key) || pool.included.has(key);
}

/** Whether another copy of a transaction could change nothing: it is included, or waits in its lease's queue. */
export function isSettled(pool: Mempool, key: Key): boolean {
  return (pool.entries.get(key)?.leasedUntilMs ?? 0n) > 0n || pool.included.has(key);
}

/** The transactions that must stay out of a block. */
export type Excluded = Pick<KeyMap<unknown>, "has">;

/** The space available in a block. */
export interface Room {
  /** The byte budget. Transactions larger than the whole budget are not charged to it, which leaves room for others. */
  readonly bytes: number;
  /** The block size limit if the oldest transaction exceeds the budget. Without this, it might never be included. */
  readonly firstBytes: number;
  /** Whether the oldest transaction may be longer than `bytes` without a lease. */
  readonly allowsOversized: boolean;
  readonly transactions: number;
  readonly namespaces: number;
  /** The encoding overhead per transaction and per namespace. */
  readonly bytesPerTransaction: number;
  readonly bytesPerNamespace: number;
}

/** How much of the next block each lease may use. */
export interface Allowances {
  /** The header time of the block. */
  readonly nowMs: bigint;
  /** Bytes by source. */
  readonly bytes: ReadonlyMap<string, number>;
}

const NO_LEASES: Allowances = { nowMs: 0n, bytes: new Map() };

interface Turn {
  readonly source: string;
  /** Pending bytes. */
  readonly bytes: number;
  readonly waiting: Iterator<Entry>;
  deficit: number;
  skipped: number;
  head: Entry | undefined;
}

/** How many bytes a queue may add in each round. This is much less than a block, and much more than a usual transaction. */
const QUANTUM_BYTES = 8 * 1024;
/** A queue's turn ends after this many transactions whose namespace has no room in the block. */
export const SKIPPED_MAX = 1_024;

/**
 * MEM-1: selects the transactions for the next block. Leases come first, up to their allowances (LEASE-8). The
 * remaining space is shared equally among the queues by deficit round robin (Shreedhar and Varghese, SIGCOMM 1995), and
 * the oldest transaction is always included. A transaction costs its bytes plus its share of the block's transaction
 * and namespace limits, so tiny transactions cannot exhaust those limits. `excluded` contains the transactions in
 * unfinalized ancestors.
 */
export function select(pool: Mempool, room: Room, excluded: Excluded, allowances = NO_LEASES): HashedTransaction[] {
  if (room.transactions === 0 || room.namespaces === 0) return [];
  const next = (turn: Pick<Turn, "waiting">): Entry | undefined => {
    for (;;) {
      const result = turn.waiting.next();
      if (result.done === true) return undefined;
      if (!excluded.has(result.value.key)) return result.value;
    }
  };
  const turns = [...pool.queues].map(([source, { entries, bytes }]): Turn => {
    const waiting = entries.values();
    return { source, bytes, waiting, deficit: 0, skipped: 0, head: next({ waiting }) };
  });
  const block = new Selection(room);
  takeLeased(turns, block, allowances, next);
  let ring = turns.filter(({ head }) => head !== undefined).sort(byArrival);
  const [longest] = ring;
  if (longest?.head !== undefined) {
    longest.deficit -= block.costOf(longest.head);
    const mayExceed = room.allowsOversized || longest.head.transaction.envelope.length <= room.bytes;
    longest.head = block.take(longest.head, mayExceed) === "taken" ? next(longest) : undefined;
  }
  while (ring.length > 0) {
    for (const turn of ring) {
      turn.deficit += QUANTUM_BYTES;
      while (turn.head !== undefined && block.costOf(turn.head) <= turn.deficit) {
        turn.deficit -= block.costOf(turn.head);
        const outcome = block.take(turn.head, false);
        if (outcome === "no-namespace") turn.skipped += 1;
        // If the head of a queue does not fit, the rest of that queue waits behind it.
        turn.head = outcome === "full" || turn.skipped > SKIPPED_MAX ? undefined : next(turn);
      }
    }
    ring = ring.filter((turn) => turn.head !== undefined);
  }
  return block.taken.sort((a, b) => a.sequence - b.sequence).map((entry) => entry.transaction);
}

function byArrival(a: Turn, b: Turn): number {
  return (a.head?.sequence ?? 0) - (b.head?.sequence ?? 0);
}

/**
 * A lease with any allowance left may add its next transaction, however long it is, so that a small lease is never stuck. If the
 * allowances exceed the block, they are reduced by the same factor.
 */
function takeLeased(
  turns: readonly Turn[],
  block: Selection,
  { nowMs, bytes }: Allowances,
  next: (turn: Turn) => Entry | undefined,
): void {
  const leased = turns.filter(({ source }) => bytes.has(source)).sort(byArrival);
  const wanted = leased.reduce((sum, turn) => sum + Math.min(turn.bytes, bytes.get(turn.source) ?? 0), 0);
  const part = Math.min(1, block.room.bytes / wanted);
  for (const turn of leased) {
    let left = (bytes.get(turn.source) ?? 0) * part;
    while (left > 0 && turn.head !== undefined && turn.head.leasedUntilMs > nowMs) {
      const outcome = block.take(turn.head, true);
      if (outcome === "full") return;
      if (outcome === "no-namespace") break;
      left -= Math.max(turn.head.transaction.envelope.length, block.costOfPlace(turn.head));
      turn.head = next(turn);
    }
  }
}

/** The transactions that were selected so far. */
class Selection {
  readonly taken: Entry[] = [];
  readonly room: Room;
  readonly #namespaces = new Set<NamespaceId>();
  /** INDEX-4: the number of transactions in the indexed namespace. */
  #listed = 0;
  #bytes = 0;
  /** Like `#bytes`, but excluding transactions larger than `room.bytes`. */
  #sharedBytes = 0;

  constructor(room: Room) {
    this.room = room;
  }

  costOf(entry: Entry): number {
    const { transaction } = entry;
    const { bytes, transactions, namespaces } = this.room;
    const opened = this.#namespaces.has(transaction.namespace) ? 0 : bytes / namespaces;
    return transaction.envelope.length + bytes / transactions + opened + this.costOfPlace(entry);
  }

  /** INDEX-4: a block has few slots for indexed transactions, so each slot costs a proportional share of the block. */
  costOfPlace({ transaction }: Entry): number {
    return transaction.namespace === HandoverIndex.LISTED ? this.room.bytes / HandoverIndex.LISTED_MAX : 0;
  }

  /** Adds a transaction if there is room. With `mayExceed`, the block may be up to `room.firstBytes` long. */
  take(entry: Entry, mayExceed: boolean): "taken" | "full" | "no-namespace" {
    const { namespace, envelope } = entry.transaction;
    const opens = this.#namespaces.has(namespace) ? 0 : 1;
    const lists = namespace === HandoverIndex.LISTED ? 1 : 0;
    if (this.#namespaces.size + opens > this.room.namespaces) return "no-namespace";
    if (this.#listed + lists > HandoverIndex.LISTED_MAX) return "no-namespace";
    const { bytesPerTransaction, bytesPerNamespace, transactions, firstBytes } = this.room;
    const added = envelope.length + bytesPerTransaction + opens * bytesPerNamespace;
    const isFull = this.#bytes + added > firstBytes || (!mayExceed && this.#sharedBytes + added > this.room.bytes);
    if (isFull || this.taken.length >= transactions) return "full";
    this.#bytes += added;
    this.#listed += lists;
    if (envelope.length <= this.room.bytes) this.#sharedBytes += added;
    this.#namespaces.add(namespace);
    this.taken.push(entry);
    return "taken";
  }
}
