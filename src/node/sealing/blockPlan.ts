import type { Hash } from "../../base/crypto/hash.ts";
import type { Lease } from "../../protocol/Lease.ts";
import type { Payload } from "../../protocol/Payload.ts";
import type { NamespaceId } from "../../protocol/scalars.ts";
import { NAMESPACES_MAX, RELEASES_MAX, ROSTERS_MAX, SEALS_MAX } from "../../protocol/sealing/limits.ts";
import * as Opening from "../../protocol/sealing/Opening.ts";
import * as Transaction from "../../protocol/Transaction.ts";
import {
  BYTES_PER_NAMESPACE,
  BYTES_PER_TRANSACTION,
  bytesOfNamespace,
  ROOM_RESERVED_BYTES,
} from "../engine/blockSpace.ts";
import type { NextBlock, SealingPlan } from "../engine/sealingHooks.ts";
import { hashed } from "../mempool/mempool.ts";
import { recordKind } from "../mempool/sealingRecords.ts";
import type { Spending } from "./allowance.ts";
import type { WaitingSeal } from "./waitingSeals.ts";

/** The clock moves on while a block is built, and a seal in a block after its expiry would be void. */
const BUILD_MS = 20n;
const EMPTY_OPENING_BYTES = Opening.encode([]).length;

/** The releases that make one seal open or void. */
export interface Settlement {
  readonly namespace: NamespaceId;
  readonly releases: readonly Opening.Release[];
}

export interface PlanInput {
  /** By `Transaction.keyOf`, in the order of arrival. */
  readonly waiting: ReadonlyMap<string, WaitingSeal>;
  /** Oldest first. */
  readonly settlements: readonly Settlement[];
  readonly spending: Spending;
  /** The lease that a transaction names, if it could use that in a block with this timestamp. */
  readonly leaseOf: (transaction: Transaction.Transaction, timestamp: bigint) => Lease | undefined;
}

/** SHARE-4, SHARE-7: chooses the openings and seals of a block. Openings come first, because readers are waiting for them. */
export function planBlock(block: NextBlock, input: PlanInput): SealingPlan {
  const space = new Space(block);
  const openings = openingsFor(input.settlements, space, block.limits.transactionBytesMax);
  const { allowed, rosters } = sealsFor(block, input, space);
  return {
    withheld: [...input.waiting].flatMap(([name, { transaction }]) => (allowed.has(name) ? [] : transaction.key)),
    limits: space.limitsLeft,
    complete: (chosen) => {
      // Only seals need a lookup, which keeps this cheap for a block of thousands of other transactions.
      const labels = chosen.flatMap((each) =>
        recordKind(each.envelope) === "seal"
          ? (allowed.get(Transaction.keyOf(each.namespace, each.hash))?.label ?? [])
          : [],
      );
      const named = [...rosters].flatMap(([namespace, own]) =>
        [...own]
          .filter(([roster]) => labels.some((label) => label.namespace === namespace && label.roster === roster))
          .map(([, envelope]) => ({ namespace, envelope })),
      );
      return [...[...openings, ...named].map(hashed), ...chosen];
    },
  };
}

/** Records may take half of what a block has for users. */
class Space {
  readonly #limits: NextBlock["limits"];
  readonly #most: { readonly bytes: number; readonly transactions: number; readonly namespaces: number };
  readonly #used = { bytes: 0, transactions: 0, namespaces: 0 };

  constructor({ limits, recorded }: NextBlock) {
    this.#limits = limits;
    this.#most = {
      bytes: (limits.payloadBytesMax - ROOM_RESERVED_BYTES - bytesOfNamespace(recorded)) / 2,
      transactions: Math.ceil((limits.transactionsMax - 1 - recorded.length) / 2),
      namespaces: Math.ceil((limits.namespacesMax - (recorded.length === 0 ? 1 : 2)) / 2),
    };
  }

  get limitsLeft(): NextBlock["limits"] {
    const { payloadBytesMax, transactionsMax, namespacesMax } = this.#limits;
    return {
      ...this.#limits,
      payloadBytesMax: payloadBytesMax - this.#used.bytes,
      transactionsMax: transactionsMax - this.#used.transactions,
      namespacesMax: namespacesMax - this.#used.namespaces,
    };
  }

  /** Returns false, and takes nothing, if there is no room. */
  take(dataBytes: number, transactions: number, namespaces: number): boolean {
    const after = {
      bytes: this.#used.bytes + dataBytes + transactions * BYTES_PER_TRANSACTION + namespaces * BYTES_PER_NAMESPACE,
      transactions: this.#used.transactions + transactions,
      namespaces: this.#used.namespaces + namespaces,
    };
    const most = this.#most;
    const fits = after.bytes <= most.bytes && after.transactions <= most.transactions;
    if (!fits || after.namespaces > most.namespaces) return false;
    Object.assign(this.#used, after);
    return true;
  }
}

/** One record for each namespace. A settlement that does not fit waits for the next block. */
function openingsFor(settlements: readonly Settlement[], space: Space, bytesMax: number): Transaction.Transaction[] {
  const records = new Map<NamespaceId, { readonly bytes: number; readonly releases: readonly Opening.Release[] }>();
  for (const { namespace, releases } of settlements) {
    const record = records.get(namespace);
    const opens = record === undefined ? 1 : 0;
    const head = opens * (Transaction.PLAIN_OVERHEAD_BYTES + EMPTY_OPENING_BYTES);
    const added = head + Opening.encode(releases).length - EMPTY_OPENING_BYTES;
    const after = { bytes: (record?.bytes ?? 0) + added, releases: [...(record?.releases ?? []), ...releases] };
    if (after.bytes > bytesMax || after.releases.length > RELEASES_MAX || !space.take(added, opens, opens)) continue;
    records.set(namespace, after);
  }
  return [...records].map(([namespace, { releases }]) => Transaction.plain(namespace, Opening.encode(releases)));
}

interface Seals {
  readonly allowed: ReadonlyMap<string, WaitingSeal>;
  /** The envelopes of the rosters that they name, by namespace and hash. */
  readonly rosters: ReadonlyMap<NamespaceId, ReadonlyMap<Hash, Uint8Array>>;
}

/** Seals that their leases pay for come first. The queues then share the free allowance. */
function sealsFor(block: NextBlock, { waiting, spending, leaseOf }: PlanInput, space: Space): Seals {
  const inAncestors = new Set<string>();
  for (const { header, opened } of block.above) {
    for (const transaction of sealsIn(opened.sealing)) {
      inAncestors.add(Transaction.keyOf(transaction.namespace, Transaction.hash(transaction)));
      if (!spending.spend(leaseOf(transaction, header.timestamp))) spending.spend(undefined);
    }
  }
  const allowed = new Map<string, WaitingSeal>();
  const rosters = new Map<NamespaceId, Map<Hash, Uint8Array>>();

  function allow(key: string, seal: WaitingSeal, payer: Lease | undefined): void {
    const { namespace, roster } = seal.label;
    const own = rosters.get(namespace) ?? new Map<Hash, Uint8Array>();
    const hasPlace = own.has(roster) || (own.size < ROSTERS_MAX && (own.size > 0 || rosters.size < NAMESPACES_MAX));
    if (allowed.has(key) || allowed.size >= SEALS_MAX || !hasPlace || !spending.spend(payer)) return;
    if (!own.has(roster) && !space.take(seal.roster.length, 1, 0)) return;
    rosters.set(namespace, own.set(roster, seal.roster));
    allowed.set(key, seal);
  }

  const candidates = inTurns(
    [...waiting].filter(
      ([key, { label }]) =>
        !inAncestors.has(key) && label.committee === block.committee && label.expiryMs >= block.timestamp + BUILD_MS,
    ),
  );
  for (const [key, seal] of candidates) {
    const lease = seal.isLeased ? leaseOf(seal.transaction, block.timestamp) : undefined;
    if (lease !== undefined) allow(key, seal, lease);
  }
  for (const [key, seal] of candidates) allow(key, seal, undefined);
  return { allowed, rosters };
}

/** The first seal of each queue, then the second of each, and so on. */
function inTurns(seals: readonly (readonly [string, WaitingSeal])[]): (readonly [string, WaitingSeal])[] {
  const counts = new Map<string, number>();
  const ranked = seals.map((entry) => {
    const [, { source }] = entry;
    const turn = counts.get(source) ?? 0;
    counts.set(source, turn + 1);
    return { entry, turn };
  });
  return ranked.sort((a, b) => a.turn - b.turn).map(({ entry }) => entry);
}

/** The transactions that claim to be seals, up to the number that readers look at. */
export function sealsIn(payload: Payload): Transaction.Transaction[] {
  return payload.flatMap(({ namespace, envelopes }) =>
    envelopes
      .filter((envelope) => recordKind(envelope) === "seal")
      .slice(0, SEALS_MAX)
      .map((envelope) => ({ namespace, envelope })),
  );
}
