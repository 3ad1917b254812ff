import { unpinned } from "../../base/codec/slab.ts";
import { sleep } from "../../base/runtime/clock.ts";
import type { Supervisor } from "../../base/runtime/supervisor.ts";
import { timeLimit } from "../../base/runtime/timeLimit.ts";
import type { SubmitOutcome } from "../../protocol/api/submission.ts";
import * as Batch from "../../protocol/Batch.ts";
import { hasRecords } from "../../protocol/Rules.ts";
import { GENESIS_HEIGHT } from "../../protocol/scalars.ts";
import { isSignedInBatch, type Transaction } from "../../protocol/Transaction.ts";
import type { ChainStore } from "../chain/chainStore.ts";
import type { Environment } from "../engine/environment.ts";
import type { Included } from "../engine/included.ts";
import type { Pool } from "../engine/pool.ts";
import { BatchProof } from "../mempool/batchProof.ts";
import * as Mempool from "../mempool/mempool.ts";
import type { Mesh } from "../mesh/mesh.ts";
import type { PeerId } from "../network/transport.ts";
import type { Fetcher } from "../sync/fetcher.ts";
import type { Present, Stage } from "./activity.ts";
import {
  acceptForwarded,
  RETRY_AFTER_MS,
  ROOM_RETRY_MS,
  slicesOf,
  submit,
  submitBatch,
  type SubmissionPorts,
} from "./submissions.ts";

/** How many transactions are relayed at once. */
const RELAYED_MAX = 16;
/** How long to look for a member that accepts a relayed transaction. */
const RELAY_TIMEOUT_MS = 5_000;
/** How often a node without a seat resends its pending transactions to a member. */
const RELAY_INTERVAL_MS = 2_000;
/** The bandwidth for a relayed transaction, which the member that accepted it has charged for already. */
const PREPAID: SubmissionPorts["bandwidth"] = { find: () => () => undefined };

const NOT_READY = {
  starting: "the node is starting",
  stopped: "the node has stopped",
  "catching-up": "the node is catching up with the chain",
  "without-committee": "the committee has not appeared on L1 yet",
  running: undefined,
} as const satisfies Readonly<Record<Stage, string | undefined>>;

export interface IntakePorts {
  readonly environment: Environment;
  readonly supervisor: Supervisor;
  readonly present: Present;
  readonly chain: ChainStore;
  readonly pool: Pool;
  readonly included: Included;
  readonly mesh: Mesh;
  readonly fetcher: Fetcher;
}

/** The three ways into the mempool: from this node's users, relayed by a node without a seat, and forwarded by a member. */
export class Intake {
  readonly #ports: IntakePorts;

  constructor(ports: IntakePorts) {
    this.#ports = ports;
  }

  get #gates(): SubmissionPorts {
    const { clock } = this.#ports.environment;
    const { rules, mempool, leases, budget, bandwidth } = this.#ports.pool;
    return { clock, limits: rules.limits, hasRecords: hasRecords(rules), mempool, leases, budget, bandwidth };
  }

  /** Takes a transaction from the user at the address `sender`. All users share one quota (GATE-3). */
  async fromUser(transaction: Transaction, sender?: string): Promise<SubmitOutcome> {
    const { supervisor, present, mesh } = this.#ports;
    const { kind } = present.activity;
    // Catching up can take hours, and a transaction queued here would not be included in the meantime.
    if (kind !== "following" && kind !== "catching-up") return this.accept(transaction, mesh.self, sender);
    // A member that runs the first release would penalize this node for a transaction above the limit.
    const [bytes, maximum] = [transaction.envelope.length, this.#gates.limits.transactionBytesMax];
    if (bytes > maximum) return { kind: "too-large", bytes, maximum };
    const outcome = await this.#relay(transaction, supervisor.signal);
    if (outcome.kind !== "accepted") return outcome;
    const kept = this.#addToMempool({ ...this.#gates, bandwidth: PREPAID }, transaction, mesh.self);
    return kept.kind === "accepted" ? kept : outcome;
  }

  /** Like `fromUser`, with one outcome for each envelope. A member handles the whole batch as one item of work. */
  batchFromUser(batch: Batch.Batch, sender?: string): Promise<readonly SubmitOutcome[]> {
    const { present, mesh, pool } = this.#ports;
    const forAll = (outcome: SubmitOutcome): SubmitOutcome[] => batch.envelopes.map(() => outcome);
    const bytes = Batch.bytesOf(batch);
    // Leaders would penalize this node for forwarding a larger one.
    if (batch.envelopes.length > Batch.TRANSACTIONS_MAX || bytes > Batch.BYTES_MAX) {
      const limit = `${String(Batch.TRANSACTIONS_MAX)} transactions and ${String(Batch.BYTES_MAX)} bytes`;
      return Promise.resolve(forAll({ kind: "invalid", reason: `a batch may have at most ${limit}` }));
    }
    const { kind } = present.activity;
    if (kind === "following" || kind === "catching-up") return this.#relayBatch(batch, sender);
    const reason = NOT_READY[present.stage()];
    if (reason !== undefined)
      return Promise.resolve(forAll({ kind: "not-ready", reason, retryAfterMs: RETRY_AFTER_MS }));
    return new Promise((resolve) => {
      const isTaken = mesh.work(mesh.self, "block", bytes, () => {
        const { outcomes, accepted, signed } = submitBatch(this.#gates, batch, mesh.self, sender);
        if (accepted.length > 0) {
          pool.forwarding.submitted(accepted, signed);
          present.epoch?.wake();
        }
        resolve(outcomes);
      });
      if (!isTaken) resolve(forAll({ kind: "overloaded", retryAfterMs: ROOM_RETRY_MS }));
    });
  }

  /** Members take relayed transactions one by one. After one that must be sent again, the rest are not tried. */
  async #relayBatch({ namespace, envelopes }: Batch.Batch, sender?: string): Promise<SubmitOutcome[]> {
    const outcomes: SubmitOutcome[] = [];
    let ending: SubmitOutcome | undefined;
    for (const group of groupsOf(envelopes)) {
      const relayed = group.map(async (envelope): Promise<SubmitOutcome> => {
        if (ending !== undefined) return ending;
        if (!isSignedInBatch(envelope)) return this.fromUser({ namespace, envelope: new Uint8Array(envelope) }, sender);
        const { hash, key } = Mempool.hashed({ namespace, envelope });
        if (Mempool.knows(this.#ports.pool.mempool, key)) return { kind: "duplicate", hash };
        return { kind: "invalid", reason: Batch.NEEDS_OWN_SIGNATURE };
      });
      const given = await Promise.all(relayed);
      ending = given.find(({ kind }) => kind === "overloaded" || kind === "not-ready");
      outcomes.push(...given);
    }
    return outcomes;
  }

  /** Admits a transaction without relaying it. It counts against the quota of `payer`. */
  accept(transaction: Transaction, payer: PeerId, sender?: string): Promise<SubmitOutcome> {
    const { present, mesh } = this.#ports;
    const isFollowing = present.activity.kind === "following";
    const reason = isFollowing ? "this node is not in the committee" : NOT_READY[present.stage()];
    if (reason !== undefined) return Promise.resolve({ kind: "not-ready", reason, retryAfterMs: RETRY_AFTER_MS });
    return new Promise((resolve) => {
      // Use the "block" class, because "bulk" work can be dropped silently.
      const isTaken = mesh.work(payer, "block", transaction.envelope.length, () => {
        const outcome = this.#addToMempool(this.#gates, transaction, payer, sender);
        if (outcome.kind === "accepted") present.epoch?.wake();
        resolve(outcome);
      });
      if (!isTaken) resolve({ kind: "overloaded", retryAfterMs: ROOM_RETRY_MS });
    });
  }

  /** GOSSIP-1: takes transactions that a member has accepted, and has sent here because this node leads soon. */
  forwarded(from: PeerId, transactions: readonly Transaction[], proof?: BatchProof): void {
    const { present, mesh } = this.#ports;
    for (const slice of slicesOf(transactions)) {
      const bytes = slice.reduce((sum, { envelope }) => sum + envelope.length, 0);
      mesh.work(from, "bulk", bytes, () => {
        const isNew = acceptForwarded(this.#gates, slice, from, proof);
        if (isNew === undefined) mesh.penalize(from, "invalid-message", "transaction");
        if (isNew === true) present.epoch?.wake();
      });
    }
  }

  /** Like `forwarded`, for transactions that come with their batch's signature. */
  forwardedBatch(from: PeerId, { namespace, envelopes, signed }: Batch.Batch): void {
    // The work queue counts only a slice's own bytes, so a slice must not keep the whole message in memory.
    const transactions = envelopes.map((envelope) => ({ namespace, envelope: unpinned(envelope) }));
    const kept = signed && { ...signed, hashes: unpinned(signed.hashes) };
    this.forwarded(from, transactions, kept && new BatchProof(this.#ports.pool.leases, namespace, kept));
  }

  /**
   * GOSSIP-4: while this node has no seat, it keeps resending its users' transactions to members until they are final.
   * The first member to accept a transaction may be dishonest or may leave the committee.
   */
  async relayPending(signal: AbortSignal): Promise<void> {
    const { environment, chain, pool, included } = this.#ports;
    const { clock } = environment;
    for (let known = GENESIS_HEIGHT; !signal.aborted;) {
      const { height } = chain;
      if (pool.forwarding.waiting().length > 0) await included.rememberNewest(known);
      known = height;
      for (const group of groupsOf(pool.forwarding.waiting())) {
        await Promise.all(group.map((transaction) => this.#relay(transaction, signal)));
      }
      Mempool.expire(pool.mempool, clock.monotonicMs());
      await sleep(clock, RELAY_INTERVAL_MS, signal);
    }
  }

  /** Adds a transaction to the mempool and forwards it to leaders until one includes it. */
  #addToMempool(gates: SubmissionPorts, transaction: Transaction, payer: PeerId, sender?: string): SubmitOutcome {
    const outcome = submit(gates, transaction, payer, sender);
    if (outcome.kind !== "accepted") return outcome;
    const { transaction: hashed, ...accepted } = outcome;
    this.#ports.pool.forwarding.submitted([hashed]);
    return accepted;
  }

  /** Sends a transaction to a node that is in the committee. */
  async #relay(transaction: Transaction, signal: AbortSignal): Promise<SubmitOutcome> {
    const { environment, fetcher } = this.#ports;
    const limit = timeLimit(environment.clock, RELAY_TIMEOUT_MS, signal);
    const outcome = await fetcher.get<SubmitOutcome>({
      question: { kind: "submit", transaction },
      judge: (given) => {
        const isOutcome = given.kind === "submitted" && given.outcome.kind !== "not-ready";
        return isOutcome ? { value: given.outcome } : "useless";
      },
      // GOSSIP-4: an outcome cannot be verified, so a member that always answers must not become the favourite.
      first: () => fetcher.sources.map(({ name }) => name),
      signal: limit.signal,
      patienceMs: RETRY_AFTER_MS,
    });
    limit.end();
    const reason = "no committee member is reachable";
    return outcome ?? { kind: "not-ready", reason, retryAfterMs: RETRY_AFTER_MS };
  }
}

function* groupsOf<T>(items: readonly T[]): Generator<readonly T[]> {
  for (let at = 0; at < items.length; at += RELAYED_MAX) yield items.slice(at, at + RELAYED_MAX);
}
