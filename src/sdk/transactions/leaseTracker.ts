import type { Provider } from "ethers";

import { toHex } from "../../base/codec/hex.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import { span } from "../../base/runtime/span.ts";
import {
  dateOf,
  DAY_MS,
  dayOf,
  isSameHolder,
  LEASE_BLOCKS,
  ownerOfLease,
  readSoldLeases,
  type SoldLease,
} from "../../l1/leases.ts";
import { DROPPED } from "../../l1/rpc/pastEvents.ts";
import type { NamespaceId } from "../../protocol/scalars.ts";

/** A lease from L1, for submissions to its namespace. */
export interface ClientLease {
  /** The id that `Leases.lease` returned. */
  readonly id: bigint;
  readonly namespace: NamespaceId;
  /** Signs with the submitter's Ed25519 key, and returns the 64-byte signature. */
  sign(message: Uint8Array): Uint8Array | Promise<Uint8Array>;
  /** The submitter's public key. With it, renewals are found even after this lease's own event is gone. */
  readonly submitter?: Uint8Array;
  /** What a lease file knows: the network, and the days of this lease and of its renewals. */
  readonly saved?: { readonly genesisHash: Hash; readonly leases: readonly SoldLease[] };
}

/** Where a client looks up when its leases end, and whether they were renewed. */
export interface LeaseSource {
  readonly provider: Provider;
  /** The address of `Leases`. */
  readonly contract: string;
}

/** A lease ends soon or has ended, and no renewal follows it. */
export interface LeaseEnding {
  readonly id: bigint;
  readonly namespace: NamespaceId;
  readonly endsAtMs: number;
  /** A sentence for the operator. */
  readonly message: string;
}

/** Long enough to outlast a weekend. */
export const LEASE_WARNING_MS = 3 * DAY_MS;
/** The least time between two lookups on L1. */
export const LOOKUP_MS = 60_000;
/** The least time between two warnings. */
export const WARNING_REPEAT_MS = 3_600_000;

interface Held extends SoldLease {
  readonly key: ClientLease;
}

/** LEASE-10: follows the leases of one namespace through their renewals. It has no timer of its own. */
export class LeaseTracker {
  readonly #given: readonly [ClientLease, ...ClientLease[]];
  readonly #source: LeaseSource | undefined;
  readonly #clock: Clock;
  /** What is known about the given leases and their renewals. */
  #held: readonly Held[];
  #nextBlock = 0;
  #lookup: Promise<void> | undefined;
  #lookedAtMs = -Infinity;
  #warnedAtMs = -Infinity;
  #failure: string | undefined;

  constructor(given: readonly [ClientLease, ...ClientLease[]], source: LeaseSource | undefined, clock: Clock) {
    this.#given = given;
    this.#source = source;
    this.#clock = clock;
    this.#held = given.flatMap((key) => (key.saved?.leases ?? []).map((lease) => ({ ...lease, key })));
  }

  /** The lease to submit with: today's, or else the next, or else the last. */
  current(): ClientLease {
    const held = this.#currentHeld();
    if (held === undefined) return this.#given[0];
    return { id: held.id, namespace: held.key.namespace, sign: (message) => held.key.sign(message) };
  }

  /** When the current lease and the renewals that follow it without a gap end. Undefined if that is not known. */
  endsAtMs(): number | undefined {
    const last = this.#lastHeld();
    return last && (last.lastDay + 1) * DAY_MS;
  }

  /** Why the last lookup failed, or did not find the lease. */
  get failure(): string | undefined {
    return this.#failure;
  }

  ending(): LeaseEnding | undefined {
    const last = this.#lastHeld();
    if (last === undefined) return undefined;
    const endsAtMs = (last.lastDay + 1) * DAY_MS;
    const leftMs = endsAtMs - this.#clock.wallMs();
    if (leftMs > LEASE_WARNING_MS) return undefined;
    const at = `on ${dateOf(last.lastDay + 1)} at 00:00 UTC`;
    const state =
      leftMs > 0
        ? `ends in ${span(leftMs)}, ${at}, and no renewal follows it`
        : `ended ${at}, so submissions use the free lane`;
    const message = `lease ${String(last.id)} of namespace ${String(last.namespace)} ${state}: run \`crema lease renew\``;
    return { id: last.id, namespace: last.key.namespace, endsAtMs, message };
  }

  /** Like `ending`, but returns it at most once an hour. */
  takeWarning(): LeaseEnding | undefined {
    const [ending, nowMs] = [this.ending(), this.#clock.monotonicMs()];
    if (ending === undefined || nowMs - this.#warnedAtMs < WARNING_REPEAT_MS) return undefined;
    this.#warnedAtMs = nowMs;
    return ending;
  }

  /** Looks for the lease and its renewals on L1, unless it has just done so. It never rejects. */
  async refresh(): Promise<void> {
    const [source, nowMs] = [this.#source, this.#clock.monotonicMs()];
    if (source !== undefined && this.#lookup === undefined && nowMs - this.#lookedAtMs >= LOOKUP_MS) {
      this.#lookedAtMs = nowMs;
      this.#lookup = this.#lookUp(source)
        .catch((error: unknown) => {
          this.#failure = messageOf(error);
        })
        .finally(() => (this.#lookup = undefined));
    }
    await this.#lookup;
  }

  #currentHeld(): Held | undefined {
    const today = dayOf(this.#clock.wallMs());
    const left = this.#held.filter(({ lastDay }) => lastDay >= today);
    const running = left.filter(({ firstDay }) => firstDay <= today);
    const [first] = this.#given;
    // The caller's choice stands for as long as it runs.
    const chosen = running.find(({ id }) => id === first.id) ?? running[0];
    if (chosen !== undefined) return chosen;
    const [next] = [...left].sort((one, other) => one.firstDay - other.firstDay);
    return next ?? [...this.#held].sort((one, other) => other.lastDay - one.lastDay)[0];
  }

  #lastHeld(): Held | undefined {
    let last = this.#currentHeld();
    for (const each of [...this.#held].sort((one, other) => one.firstDay - other.firstDay)) {
      if (last !== undefined && each.firstDay <= last.lastDay + 1 && each.lastDay > last.lastDay) last = each;
    }
    return last;
  }

  async #lookUp({ provider, contract }: LeaseSource): Promise<void> {
    // Nodes read only finalized blocks, and a reorg can give a newer lease another id.
    const to = (await provider.getBlock("finalized"))?.number;
    if (to === undefined || to < this.#nextBlock) return;
    const [{ id, namespace }] = this.#given;
    const search = { contract, namespace, from: Math.max(this.#nextBlock, to - LEASE_BLOCKS), to };
    const { leases, gap } = await readSoldLeases(provider, search, this.#held);
    const held: Held[] = [];
    for (const key of this.#given) {
      const holders = await this.#holdersOf(key, leases, { provider, contract });
      const own = leases.filter((lease) => holders.some((holder) => isSameHolder(holder, lease)));
      held.push(...own.map((lease) => ({ ...lease, key })));
    }
    // Keep the newest of the leases that have ended, so that the list does not grow.
    const oldest = Math.min(dayOf(this.#clock.wallMs()), Math.max(...held.map(({ lastDay }) => lastDay)));
    this.#held = held.filter(({ lastDay }) => lastDay >= oldest);
    if (gap === undefined || gap === DROPPED) this.#nextBlock = to + 1;
    const missing = `L1 has no final event of lease ${String(id)} with this namespace and key in the last two months`;
    this.#failure = held.length === 0 ? (gap ?? missing) : gap === DROPPED ? undefined : gap;
  }

  async #holdersOf(key: ClientLease, leases: readonly SoldLease[], { provider, contract }: LeaseSource) {
    const known = [...(key.saved?.leases ?? []), ...this.#held.filter((each) => each.key === key)];
    const submitter = key.submitter && toHex(key.submitter);
    if (submitter === undefined) return [...known, ...leases.filter(({ id }) => id === key.id)];
    if (known.length > 0) return known;
    const owner = await ownerOfLease(provider, contract, key.id);
    return owner === undefined ? [] : [{ namespace: key.namespace, owner, submitter }];
  }
}
