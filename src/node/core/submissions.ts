import type { Clock } from "../../base/runtime/clock.ts";
import type { SubmitOutcome } from "../../protocol/api/submission.ts";
import type { BlockLimits } from "../../protocol/ClusterConfig.ts";
import * as HandoverIndex from "../../protocol/HandoverIndex.ts";
import * as HandoverRecord from "../../protocol/HandoverRecord.ts";
import * as Transaction from "../../protocol/Transaction.ts";
import type { BlockBudget } from "../engine/blockBudget.ts";
import type { Bandwidth } from "../mempool/bandwidth.ts";
import type { LeaseBook } from "../mempool/leases.ts";
import * as Mempool from "../mempool/mempool.ts";
import type { PeerId } from "../network/transport.ts";

/** How long a user should wait before retrying when the node is not ready. */
export const RETRY_AFTER_MS = 1_000;
/** How long a user should wait before retrying when the queue is full: a few block intervals. */
export const ROOM_RETRY_MS = 250;
/** LOAD-2: the minimum capacity of the queue that a node's users share, however slow the network is. */
const ROOM_BYTES = 256 * 1024;
/** LOAD-4: larger transactions without a lease get their own queue so that they do not delay small ones. */
export const LARGE_BYTES = 256 * 1024;
/** LOAD-2: a queue stops accepting transactions once its oldest has been left out of this many crowded blocks. */
export const PASSED_OVER_MAX = 3;
/** The same limit for a lease's queue. It is higher because other senders may have filled the blocks. */
export const LEASE_PASSED_OVER_MAX = 6;

export interface SubmissionPorts {
  readonly clock: Clock;
  readonly limits: BlockLimits;
  /** UPGRADE-5: whether handovers have records, which closes their namespace. */
  readonly hasRecords?: boolean;
  readonly mempool: Mempool.Mempool;
  readonly leases: LeaseBook;
  readonly budget: Pick<BlockBudget, "bytes" | "recentBytes">;
  readonly bandwidth: Pick<Bandwidth, "find">;
}

export type Accepted = Extract<SubmitOutcome, { kind: "accepted" }> & {
  readonly transaction: Mempool.HashedTransaction;
};

/**
 * Adds a user's transaction to the mempool, or returns why it was rejected. All users share the queue `source`, and
 * `sender` tells them apart.
 */
export function submit(
  { clock, limits, hasRecords = false, mempool, leases, budget, bandwidth }: SubmissionPorts,
  transaction: Transaction.Transaction,
  source: PeerId,
  sender: string = source,
): Accepted | Exclude<SubmitOutcome, { kind: "accepted" }> {
  const { envelope, namespace } = transaction;
  const { transactionBytesMax: maximum } = limits;
  if (namespace === HandoverIndex.NAMESPACE) {
    return { kind: "invalid", reason: `namespace ${String(namespace)} is reserved for the index of handovers` };
  }
  if (hasRecords && namespace === HandoverRecord.NAMESPACE) {
    return { kind: "invalid", reason: `namespace ${String(namespace)} is reserved for the records of handovers` };
  }
  if (envelope.length > maximum) return { kind: "too-large", bytes: envelope.length, maximum };
  const opened = Transaction.open(envelope);
  if (!opened.ok) return { kind: "invalid", reason: JSON.stringify(opened.fault) };
  const claimed = leases.claim(transaction, BigInt(clock.wallMs()));
  if (!claimed.ok) return { kind: "invalid", reason: claimed.reason };
  const queue = claimed.claim ?? { source: queueOf(source, transaction), untilMs: 0n };
  const passedOverMax = claimed.claim === undefined ? PASSED_OVER_MAX : LEASE_PASSED_OVER_MAX;
  if (Mempool.passedOver(mempool, queue.source) >= passedOverMax) return overloaded();
  // Without this cap, a burst could queue many blocks' worth of data before any transaction is passed over.
  const shared = Math.max(Math.min(budget.bytes / 2, ROOM_BYTES), budget.recentBytes);
  // Only one large transaction may be pending at a time.
  const room = envelope.length > LARGE_BYTES ? 1 : shared;
  const lease = claimed.claim?.lease;
  const waitingBytes = Mempool.waitingBytes(mempool, queue.source);
  const charge = bandwidth.find({ sender, bytes: envelope.length, lease, waitingBytes });
  const isFull = charge === undefined || (lease === undefined && waitingBytes >= room);
  // A transaction that is already pending needs no extra space.
  if (isFull && !Mempool.has(mempool, transaction)) return overloaded();
  const hashed = { ...transaction, hash: Transaction.hash(transaction) };
  const refusal = Mempool.add(mempool, hashed, queue.source, clock.monotonicMs(), queue.untilMs);
  if (refusal !== undefined) return outcomeOf(refusal);
  charge?.();
  return { kind: "accepted", transaction: hashed, ...(lease && { lease: lease.id }) };
}

function queueOf(source: PeerId, { envelope, namespace }: Transaction.Transaction): string {
  if (envelope.length > LARGE_BYTES) return `${source} long`;
  // INDEX-4: a block can hold only a few of these transactions, so they get their own queue and do not delay others.
  return namespace === HandoverIndex.LISTED ? `${source} listed` : source;
}

function overloaded(): Exclude<SubmitOutcome, { kind: "accepted" }> {
  return { kind: "overloaded", retryAfterMs: ROOM_RETRY_MS };
}

function outcomeOf(refusal: Mempool.Refusal): Exclude<SubmitOutcome, { kind: "accepted" }> {
  switch (refusal.code) {
    case "known":
    case "already-included":
      return { kind: "duplicate", hash: refusal.hash };
    case "too-large":
      return { kind: "too-large", bytes: refusal.given, maximum: refusal.maximum };
    case "full":
      return overloaded();
  }
}

/** Adds transactions that a member has forwarded. Returns whether any is new, or undefined if one is malformed. */
export function acceptForwarded(
  { clock, limits, hasRecords = false, mempool, leases }: Omit<SubmissionPorts, "budget" | "bandwidth">,
  transactions: readonly Transaction.Transaction[],
  from: PeerId,
): boolean | undefined {
  let isNew = false;
  for (const transaction of transactions) {
    const isOurs = transaction.namespace === HandoverIndex.NAMESPACE;
    if (isOurs || !Transaction.open(transaction.envelope).ok) return undefined;
    // The sender may not have seen the handover that closed this namespace.
    if (hasRecords && transaction.namespace === HandoverRecord.NAMESPACE) continue;
    // UPGRADE-9: the sender may know rules with a higher limit. Hashing is what costs time, so this comes first.
    if (transaction.envelope.length > limits.transactionBytesMax) continue;
    // The sender may have seen a lease on L1 that this node does not know yet. The transaction then joins the sender's queue.
    const claimed = leases.claim(transaction, BigInt(clock.wallMs()));
    const { source, untilMs } = (claimed.ok ? claimed.claim : undefined) ?? {
      source: queueOf(from, transaction),
      untilMs: 0n,
    };
    const hashed = { ...transaction, hash: Transaction.hash(transaction) };
    if (Mempool.add(mempool, hashed, source, clock.monotonicMs(), untilMs) === undefined) isNew = true;
  }
  return isNew;
}
