import type { Clock } from "../../base/runtime/clock.ts";
import * as HandoverIndex from "../../protocol/HandoverIndex.ts";
import * as HandoverRecord from "../../protocol/HandoverRecord.ts";
import type { NamespaceId } from "../../protocol/scalars.ts";
import * as Roster from "../../protocol/sealing/Roster.ts";
import * as Seal from "../../protocol/sealing/Seal.ts";
import * as Transaction from "../../protocol/Transaction.ts";
import * as Mempool from "../mempool/mempool.ts";
import { dataOf, recordKind } from "../mempool/sealingRecords.ts";
import type { KeyExchange } from "./keyExchange.ts";

/** The most seals that wait in one queue of the mempool, and in all queues without a lease or with one. */
export const QUEUED_SEALS_MAX = 64;
export const WAITING_SEALS_MAX = 2_048;
/** How far ahead a seal's expiry may be. Until then, anybody who has the seal can have it opened. */
export const EXPIRY_MS_MAX = 60_000n;

export interface WaitingSeal {
  readonly transaction: Mempool.HashedTransaction;
  readonly label: Seal.Label;
  /** The envelope of the record that must be in the same block. */
  readonly roster: Uint8Array;
  /** Its queue in the mempool. */
  readonly source: string;
  /** Whether the submitter of a lease has signed it. */
  readonly isLeased: boolean;
}

export interface WaitingPorts {
  readonly clock: Clock;
  readonly mempool: Mempool.Mempool;
  readonly keys: Pick<KeyExchange, "book" | "present">;
}

/** Returns whether a leader may add records to a namespace. Those of handovers, and the indexed one, have rules of their own. */
export function isSealable(namespace: NamespaceId): boolean {
  return ![HandoverIndex.LISTED, HandoverIndex.NAMESPACE, HandoverRecord.NAMESPACE].includes(namespace);
}

/** SHARE-3: decides which seals enter the mempool, and remembers what a leader needs to know about them. */
export class WaitingSeals {
  readonly #ports: WaitingPorts;
  /** By `Transaction.keyOf`, in the order of arrival. */
  readonly #seals = new Map<string, WaitingSeal>();
  readonly counts = { refused: 0, dropped: 0 };

  constructor(ports: WaitingPorts) {
    this.#ports = ports;
  }

  get size(): number {
    return this.#seals.size;
  }

  /** The mempool asks this last, so a transaction that passes is pending. */
  readonly gate: Mempool.Gate = (transaction, source, isLeased) => {
    const kind = recordKind(transaction.envelope);
    if (kind === undefined) return undefined;
    const refusal =
      kind === "seal"
        ? this.#admit(transaction, source, isLeased)
        : invalid(`the data begins like a sealing ${kind}, which only leaders write`);
    if (refusal !== undefined) this.counts.refused += 1;
    return refusal;
  };

  #admit(transaction: Mempool.HashedTransaction, source: string, isLeased: boolean): Mempool.Refusal | undefined {
    const { clock, mempool, keys } = this.#ports;
    const label = Seal.decode(dataOf(transaction.envelope))?.label;
    if (label === undefined) return invalid("the data begins like a sealed transaction, but is not one");
    const problem = this.#problemWith(label, transaction.namespace, BigInt(clock.wallMs()));
    if (problem !== undefined) return invalid(problem);
    const peers = [...this.current().values()].filter((other) => other.isLeased === isLeased);
    const queued = peers.filter((other) => other.source === source).length;
    if (queued >= QUEUED_SEALS_MAX || peers.length >= WAITING_SEALS_MAX) return { code: "full", bytes: 0 };
    const named = keys.book(label.committee)?.named(label);
    if (named === undefined) {
      return { code: "not-ready", reason: `this node lacks a key of committee ${label.committee} that the seal names` };
    }
    const roster =
      peers.find((other) => other.label.roster === label.roster)?.roster ??
      Transaction.plain(label.namespace, Roster.encode(named)).envelope;
    if (roster.length > mempool.limits.maxTransactionBytes) {
      return invalid(`the seal's roster has ${roster.length} bytes, which is more than a transaction may have`);
    }
    const key = Transaction.keyOf(transaction.namespace, transaction.hash);
    this.#seals.set(key, { transaction, label, roster, source, isLeased });
    return undefined;
  }

  #problemWith(label: Seal.Label, namespace: NamespaceId, nowMs: bigint): string | undefined {
    if (label.namespace !== namespace) return `the transaction was sealed for namespace ${label.namespace}`;
    if (!isSealable(namespace)) return `namespace ${namespace} takes no sealed transactions`;
    if (label.expiryMs > nowMs + EXPIRY_MS_MAX) return `the seal must expire within ${EXPIRY_MS_MAX} ms from now`;
    return this.#endOf(label, nowMs, this.#ports.keys.present);
  }

  #endOf({ expiryMs, committee }: Seal.Label, nowMs: bigint, present: bigint): string | undefined {
    if (expiryMs < nowMs) return `the seal expired ${nowMs - expiryMs} ms ago: seal the transaction again`;
    return committee < present ? `committee ${committee} has handed over: seal the transaction again` : undefined;
  }

  /** The seals that are still in the mempool, by their keys. It first drops those that no block can open any more. */
  current(): ReadonlyMap<string, WaitingSeal> {
    if (this.#seals.size === 0) return this.#seals;
    const { clock, mempool, keys } = this.#ports;
    const [nowMs, present] = [BigInt(clock.wallMs()), keys.present];
    for (const [name, { label, transaction }] of this.#seals) {
      const { key } = transaction;
      if (this.#endOf(label, nowMs, present) !== undefined && Mempool.drop(mempool, key)) this.counts.dropped += 1;
      if (!mempool.entries.has(key)) this.#seals.delete(name);
    }
    return this.#seals;
  }
}

function invalid(reason: string): Mempool.Refusal {
  return { code: "invalid", reason };
}
