import type { Hash } from "../../../base/crypto/hash.ts";
import type { CancelTimer, Clock } from "../../../base/runtime/clock.ts";
import type { L1View } from "../../../l1/follower/l1View.ts";
import type * as ClusterConfig from "../../../protocol/ClusterConfig.ts";
import * as Header from "../../../protocol/Header.ts";
import { FIRST_COMMITTEE, GENESIS_HEIGHT, type Epoch, type View } from "../../../protocol/scalars.ts";

/** The maximum number of pending proposals. */
export const CHECKS_MAX = 64;

/** Why this node cannot vote for a proposal yet. Each of these checks may pass later. */
export type WaitReason =
  "shards" | "clock" | "anchor-unseen" | "anchor-differs" | "anchor-lags" | "committee" | "before-start";

interface Pending {
  readonly epoch: Epoch;
  readonly view: View;
  readonly header: Header.Header;
  readonly parent: Header.Header;
  cancel: CancelTimer | undefined;
}

export interface ChecksPorts {
  readonly clock: Clock;
  readonly l1: L1View;
  readonly config: ClusterConfig.ClusterConfig;
  readonly holdsOwnShards: (block: Hash) => boolean;
  readonly passed: (epoch: Epoch, view: View, block: Hash) => void;
}

/**
 * CHECK-1: checks proposals against this node's shards, its clock and L1. A proposal stays pending until all checks
 * pass.
 */
export class ProposalChecks {
  readonly #ports: ChecksPorts;
  readonly #pending = new Map<string, Pending>();

  constructor(ports: ChecksPorts) {
    this.#ports = ports;
  }

  get pendingChecks(): number {
    return this.#pending.size;
  }

  add(epoch: Epoch, view: View, header: Header.Header, parent: Header.Header): void {
    const key = `${String(epoch)}/${String(view)}/${Header.hash(header)}`;
    const pending = { epoch, view, header, parent, cancel: undefined };
    this.#pending.get(key)?.cancel?.();
    this.#pending.set(key, pending);
    for (const oldest of this.#pending.keys()) {
      if (this.#pending.size <= CHECKS_MAX) break;
      this.#remove(oldest);
    }
    this.#check(key, pending);
  }

  /** Rechecks the proposal for `block`, or all pending proposals. */
  again(block?: Hash): void {
    for (const [key, pending] of [...this.#pending]) {
      if (block === undefined || Header.hash(pending.header) === block) this.#check(key, pending);
    }
  }

  /** Forgets the proposals of older views. */
  enterView(epoch: Epoch, view: View): void {
    for (const [key, pending] of [...this.#pending]) {
      if (pending.epoch < epoch || (pending.epoch === epoch && pending.view < view)) this.#remove(key);
    }
  }

  close(): void {
    for (const key of [...this.#pending.keys()]) this.#remove(key);
  }

  #remove(key: string): void {
    this.#pending.get(key)?.cancel?.();
    this.#pending.delete(key);
  }

  #check(key: string, pending: Pending): void {
    const waiting = this.waitingFor(pending.header, pending.parent);
    if (waiting === undefined) {
      this.#remove(key);
      this.#ports.passed(pending.epoch, pending.view, Header.hash(pending.header));
    } else if (waiting === "clock" && pending.cancel === undefined) {
      const { clock, config } = this.#ports;
      const aheadMs = Number(pending.header.timestamp) - config.maxClockDriftMs - clock.wallMs();
      pending.cancel = clock.setTimer(Math.max(1, Math.min(aheadMs, config.timeoutMaxMs)), () => {
        pending.cancel = undefined;
        this.#check(key, pending);
      });
    }
  }

  /** Returns the first failing check, or undefined if all pass. */
  waitingFor(header: Header.Header, parent: Header.Header): WaitReason | undefined {
    const { clock, config } = this.#ports;
    // CHECK-2: a timestamp may be only slightly ahead of this node's clock, unless it is the lowest possible one. This
    // exception keeps the chain live even if all clocks were wrong for a while.
    const isLowest = header.timestamp === parent.timestamp + 1n;
    if (!isLowest && Number(header.timestamp) > clock.wallMs() + config.maxClockDriftMs) return "clock";
    const l1 = this.#waitingForL1(header, parent);
    if (l1 !== undefined) return l1;
    return this.#ports.holdsOwnShards(Header.hash(header)) ? undefined : "shards";
  }

  #waitingForL1(header: Header.Header, parent: Header.Header): WaitReason | undefined {
    const { l1, config } = this.#ports;
    // CHECK-3: the L1 block must be the parent's, or one that this node knows to be final.
    const repeats = header.l1Number === parent.l1Number && header.l1Hash === parent.l1Hash;
    if (!repeats || parent.height === GENESIS_HEIGHT) {
      const seen = l1.hashAt(header.l1Number);
      if (seen === undefined) return "anchor-unseen";
      if (seen !== header.l1Hash) return "anchor-differs";
    }
    // CHECK-4: the L1 block of the first block must not be older than the first committee.
    if (parent.height === GENESIS_HEIGHT) {
      const created = l1.createdAt(FIRST_COMMITTEE);
      if (created === undefined || header.l1Number < created) return "before-start";
    }
    // CHECK-5: a handover names the newest committee, and its L1 block must not be too old.
    if (!Header.isHandover(header)) return undefined;
    if (l1.newestCommitteeAt(header.l1Number) !== header.nextCommittee) return "committee";
    const finalized = l1.finalized();
    const lags = finalized !== undefined && finalized.number - header.l1Number > BigInt(config.maxAnchorLag);
    return l1.reachable() && lags ? "anchor-lags" : undefined;
  }
}
