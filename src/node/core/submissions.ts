import { HASH_BYTES, hashAt } from "../../base/crypto/hash.ts";
import { leafHashes } from "../../base/crypto/merkle.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import type { SubmitOutcome } from "../../protocol/api/submission.ts";
import type { Batch, BatchSignature } from "../../protocol/Batch.ts";
import type { BlockLimits } from "../../protocol/ClusterConfig.ts";
import * as HandoverIndex from "../../protocol/HandoverIndex.ts";
import * as HandoverRecord from "../../protocol/HandoverRecord.ts";
import { keyAt, keysOf, type Key } from "../../protocol/lookup/key.ts";
import * as Transaction from "../../protocol/Transaction.ts";
import { RECENT_MS, type BlockBudget } from "../engine/blockBudget.ts";
import type { Bandwidth } from "../mempool/bandwidth.ts";
import { BatchProof } from "../mempool/batchProof.ts";
import { HashedInBatch } from "../mempool/hashedInBatch.ts";
import type { Claim, ClaimResult, LeaseBook } from "../mempool/leases.ts";
import * as Mempool from "../mempool/mempool.ts";
import { recordKind } from "../mempool/sealingRecords.ts";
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
/** After this wait, the lower limit applies to a lease too. Six blocks of an overloaded network take seconds. */
export const LEASE_LATE_MS = 800;
/** A lease can pay for more small transactions than the members can process, so a long queue has a lower limit. */
export const LONG_QUEUE_TRANSACTIONS = 2_048;
export const LONG_QUEUE_PASSED_OVER_MAX = 2;

/** Transactions are hashed in slices of this size. A slice of forwarded ones is also one item of work. */
const SLICE_TRANSACTIONS = 128;
const SLICE_BYTES = 128 * 1024;
/** A transaction with its own lease signature counts as this many, because checking it takes far longer. */
const SIGNED_WEIGHT = 8;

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

type Refused = Exclude<SubmitOutcome, { kind: "accepted" }>;

/**
 * Adds a user's transaction to the mempool, or returns why it was rejected. All users share the queue `source`, and
 * `sender` tells them apart.
 */
export function submit(
  ports: SubmissionPorts,
  transaction: Transaction.Transaction,
  source: PeerId,
  sender: string = source,
): Accepted | Refused {
  const fault = faultOf(ports, transaction);
  if (fault !== undefined) return fault;
  const claimed = ports.leases.claim(transaction, BigInt(ports.clock.wallMs()));
  if (!claimed.ok) {
    if (!Transaction.isSignedInBatch(transaction.envelope)) return invalid(claimed);
    // A user who has lost the stream can still wait for a transaction that came in a batch.
    const { hash, key } = Mempool.hashed(transaction);
    return Mempool.knows(ports.mempool, key) ? { kind: "duplicate", hash } : invalid(claimed);
  }
  const admission = new Admission(ports, source, sender);
  const charge = admission.find(transaction, claimed.claim);
  // A transaction that is already pending needs no extra space.
  if (charge === undefined && !Mempool.has(ports.mempool, transaction)) return overloaded();
  const hashed = Mempool.hashed(transaction);
  const lease = claimed.claim?.lease;
  const refused = admission.add(hashed, claimed.claim, charge);
  return refused ?? { kind: "accepted", transaction: hashed, ...(lease && { lease: lease.id }) };
}

export interface SubmittedBatch {
  /** One for each envelope. */
  readonly outcomes: readonly SubmitOutcome[];
  readonly accepted: readonly Mempool.HashedTransaction[];
  /** The batch's signature, if it is valid. */
  readonly signed: BatchSignature | undefined;
}

/**
 * MEM-6: like `submit` for each envelope in turn. Once one finds no room or may not use its lease, the rest are refused for the same
 * reason, unread. A refusal is therefore cheap, and no transaction overtakes an earlier one that has to be sent again.
 */
export function submitBatch(
  ports: SubmissionPorts,
  { namespace, envelopes, signed }: Batch,
  source: PeerId,
  sender: string = source,
): SubmittedBatch {
  const { clock, leases, mempool } = ports;
  const wallMs = BigInt(clock.wallMs());
  const admission = new Admission(ports, source, sender);
  const proof = signed && new BatchProof(leases, namespace, signed);
  const accepted: Mempool.HashedTransaction[] = [];
  // Equal outcomes share one object, which crosses the pipe to the gateway only once.
  let taken: Extract<SubmitOutcome, { kind: "accepted" }> = { kind: "accepted" };
  let ending: Refused | undefined;

  function judge(given: Transaction.Transaction, leaves: Uint8Array, index: number, key: Key): SubmitOutcome {
    const fault = faultOf(ports, given);
    if (fault !== undefined) return fault;
    const isInBatch = Transaction.isSignedInBatch(given.envelope);
    // Anybody can replay transactions, which must not cost a signature check, a copy or a second hash each.
    if (!isInBatch && Mempool.knows(mempool, key)) return { kind: "duplicate", hash: hashAt(leaves, index) };
    const claimed = leases.claim(given, wallMs, isInBatch ? proof?.leaseOf(leaves, index) : undefined);
    if (!claimed.ok) return (ending = invalid(claimed));
    const charge = admission.find(given, claimed.claim);
    if (charge === undefined && !Mempool.knows(mempool, key)) return (ending = overloaded());
    const transaction = new HashedInBatch(given, key, leaves, index);
    const refused = admission.add(transaction, claimed.claim, charge);
    if (refused?.kind === "overloaded" || refused?.kind === "not-ready") ending = refused;
    if (refused !== undefined) return refused;
    accepted.push(transaction);
    const lease = claimed.claim?.lease.id;
    if (taken.lease !== lease) taken = { kind: "accepted", ...(lease !== undefined && { lease }) };
    return taken;
  }

  const outcomes: SubmitOutcome[] = [];
  const isOpen = (): boolean => ending === undefined;
  for (const slice of slicesOf(envelopes.map((envelope) => ({ namespace, envelope })))) {
    const leaves = leafHashes(isOpen() ? slice.map(({ envelope }) => envelope) : []);
    const keys = keysOf(namespace, leaves);
    slice.forEach((given, index) => outcomes.push(ending ?? judge(given, leaves, index, keyAt(keys, index))));
  }
  return { outcomes, accepted, signed: accepted.length === 0 ? undefined : proof?.verified() };
}

/** Why no block may contain a user's transaction. */
function faultOf(
  { limits, hasRecords = false }: SubmissionPorts,
  { namespace, envelope }: Transaction.Transaction,
): Refused | undefined {
  const { transactionBytesMax: maximum } = limits;
  if (namespace === HandoverIndex.NAMESPACE) {
    return { kind: "invalid", reason: `namespace ${String(namespace)} is reserved for the index of handovers` };
  }
  if (hasRecords && namespace === HandoverRecord.NAMESPACE) {
    return { kind: "invalid", reason: `namespace ${String(namespace)} is reserved for the records of handovers` };
  }
  if (envelope.length > maximum) return { kind: "too-large", bytes: envelope.length, maximum };
  const fault = Transaction.faultOf(envelope);
  return fault && { kind: "invalid", reason: JSON.stringify(fault) };
}

/** LOAD-2: finds room for the transactions of one submission. It looks at each queue once, so a batch counts as one transaction. */
class Admission {
  readonly #ports: SubmissionPorts;
  readonly #source: PeerId;
  readonly #sender: string;
  readonly #nowMs: number;
  /** How many more bytes of envelopes each queue takes. */
  readonly #rooms = new Map<string, number>();

  constructor(ports: SubmissionPorts, source: PeerId, sender: string) {
    this.#ports = ports;
    this.#source = source;
    this.#sender = sender;
    this.#nowMs = ports.clock.monotonicMs();
  }

  /** Returns the function that charges for the transaction, or undefined if there is no room or bandwidth. */
  find(transaction: Transaction.Transaction, claim: Claim | undefined): (() => void) | undefined {
    const { mempool, bandwidth } = this.#ports;
    const queue = claim?.source ?? queueOf(this.#source, transaction);
    const bytes = transaction.envelope.length;
    const room = this.#rooms.get(queue) ?? this.#roomIn(queue, bytes, claim);
    this.#rooms.set(queue, room);
    if (room <= 0) return undefined;
    const waitingBytes = Mempool.waitingBytes(mempool, queue);
    return bandwidth.find({ sender: this.#sender, bytes, lease: claim?.lease, waitingBytes });
  }

  /** Adds the transaction, and charges for it if it is new. */
  add(
    transaction: Mempool.HashedTransaction,
    claim: Claim | undefined,
    charge: (() => void) | undefined,
  ): Refused | undefined {
    if (charge === undefined) return { kind: "duplicate", hash: transaction.hash };
    const queue = claim?.source ?? queueOf(this.#source, transaction);
    const refusal = Mempool.add(this.#ports.mempool, transaction, queue, this.#nowMs, claim?.untilMs);
    if (refusal !== undefined) return outcomeOf(refusal);
    charge();
    this.#rooms.set(queue, (this.#rooms.get(queue) ?? 0) - transaction.envelope.length);
    return undefined;
  }

  #roomIn(queue: string, bytes: number, claim: Claim | undefined): number {
    const { mempool, budget } = this.#ports;
    const waitedMs = Mempool.waitedMs(mempool, queue, this.#nowMs);
    const passedOverMax =
      claim === undefined ? PASSED_OVER_MAX : passedOverMaxOfLease(waitedMs, Mempool.waitingCount(mempool, queue));
    // Blocks that were already on their way also count as passing over, so the count alone would refuse a load that is carried.
    if (waitedMs >= RECENT_MS && Mempool.passedOver(mempool, queue) >= passedOverMax) return 0;
    if (claim !== undefined) return Infinity;
    // Without this cap, a burst could queue many blocks' worth of data before any transaction is passed over.
    const shared = Math.max(Math.min(budget.bytes / 2, ROOM_BYTES), budget.recentBytes);
    // Only one large transaction may be pending at a time.
    return (bytes > LARGE_BYTES ? 1 : shared) - Mempool.waitingBytes(mempool, queue);
  }
}

function passedOverMaxOfLease(waitedMs: number, pending: number): number {
  if (pending >= LONG_QUEUE_TRANSACTIONS) return LONG_QUEUE_PASSED_OVER_MAX;
  return waitedMs >= LEASE_LATE_MS ? PASSED_OVER_MAX : LEASE_PASSED_OVER_MAX;
}

/** Splits transactions into slices that each take a millisecond or two. */
export function* slicesOf(
  transactions: readonly Transaction.Transaction[],
): Generator<readonly Transaction.Transaction[]> {
  let [from, weight, bytes] = [0, 0, 0];
  for (const [index, { envelope }] of transactions.entries()) {
    weight += Transaction.usesLease(envelope) && !Transaction.isSignedInBatch(envelope) ? SIGNED_WEIGHT : 1;
    bytes += envelope.length;
    if (weight < SLICE_TRANSACTIONS && bytes < SLICE_BYTES && index + 1 < transactions.length) continue;
    yield transactions.slice(from, index + 1);
    [from, weight, bytes] = [index + 1, 0, 0];
  }
}

function invalid({ reason }: Extract<ClaimResult, { ok: false }>): Refused {
  return { kind: "invalid", reason };
}

function queueOf(source: PeerId, { envelope, namespace }: Transaction.Transaction): string {
  // SHARE-3: seals may have to wait for their allowance, so they must not take the room of other transactions.
  if (recordKind(envelope) === "seal") return `${source} sealed`;
  if (envelope.length > LARGE_BYTES) return `${source} long`;
  // INDEX-4: a block can hold only a few of these transactions, so they get their own queue and do not delay others.
  return namespace === HandoverIndex.LISTED ? `${source} listed` : source;
}

function overloaded(): Refused {
  return { kind: "overloaded", retryAfterMs: ROOM_RETRY_MS };
}

function outcomeOf(refusal: Mempool.Refusal): Refused {
  switch (refusal.code) {
    case "known":
    case "already-included":
      return { kind: "duplicate", hash: refusal.hash };
    case "too-large":
      return { kind: "too-large", bytes: refusal.given, maximum: refusal.maximum };
    case "full":
      return overloaded();
    case "invalid":
      return { kind: "invalid", reason: refusal.reason };
    case "not-ready":
      return { kind: "not-ready", reason: refusal.reason, retryAfterMs: ROOM_RETRY_MS };
  }
}

/**
 * Adds transactions that a member has forwarded, with the `proof` of their batch if it is signed. Returns whether any is new, or undefined
 * if one is malformed.
 */
export function acceptForwarded(
  { clock, limits, hasRecords = false, mempool, leases }: Omit<SubmissionPorts, "budget" | "bandwidth">,
  transactions: readonly Transaction.Transaction[],
  from: PeerId,
  proof?: BatchProof,
): boolean | undefined {
  const isMalformed = ({ namespace, envelope }: Transaction.Transaction): boolean =>
    namespace === HandoverIndex.NAMESPACE || Transaction.faultOf(envelope) !== undefined;
  if (transactions.some(isMalformed)) return undefined;
  // UPGRADE-9: the sender may know rules with a higher limit, or may not have seen the handover that closed the records' namespace.
  // Hashing is what costs time, so this comes first.
  const wanted = transactions.filter(
    ({ namespace, envelope }) =>
      envelope.length <= limits.transactionBytesMax && !(hasRecords && namespace === HandoverRecord.NAMESPACE),
  );
  const leaves = leafHashes(wanted.map(({ envelope }) => envelope));
  const keys = keysOfMixed(wanted, leaves);
  const [wallMs, nowMs] = [BigInt(clock.wallMs()), clock.monotonicMs()];
  let isNew = false;
  for (const [index, transaction] of wanted.entries()) {
    const { envelope } = transaction;
    const key = keyAt(keys, index);
    // Under overload, transactions are forwarded again and again. A signature check for each copy would deepen the overload.
    if (Transaction.usesLease(envelope) ? Mempool.isSettled(mempool, key) : Mempool.knows(mempool, key)) continue;
    const signedInBatch = Transaction.isSignedInBatch(envelope) ? proof?.leaseOf(leaves, index) : undefined;
    // The sender may have seen a lease on L1 that this node does not know yet. The transaction then joins the sender's queue.
    const claimed = leases.claim(transaction, wallMs, signedInBatch);
    const claim = claimed.ok ? claimed.claim : undefined;
    const hashed = new HashedInBatch(transaction, key, leaves, index);
    const queue = claim?.source ?? queueOf(from, transaction);
    if (Mempool.add(mempool, hashed, queue, nowMs, claim?.untilMs) === undefined) isNew = true;
  }
  return isNew;
}

/** The keys of transactions whose namespaces may differ. Most follow another one of their namespace. */
function keysOfMixed(transactions: readonly Transaction.Transaction[], leaves: Uint8Array): Key[] {
  const keys: Key[] = [];
  transactions.forEach(({ namespace }, index) => {
    if (transactions[index + 1]?.namespace === namespace) return;
    keys.push(...keysOf(namespace, leaves.subarray(HASH_BYTES * keys.length, HASH_BYTES * (index + 1))));
  });
  return keys;
}
