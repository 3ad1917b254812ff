import type { Hash } from "../../../base/crypto/hash.ts";
import type { CancelTimer, Clock } from "../../../base/runtime/clock.ts";
import type { L1View } from "../../../l1/follower/l1View.ts";
import type { ClusterConfig } from "../../../protocol/ClusterConfig.ts";
import type { Build, Finalized } from "../../../protocol/consensus/output.ts";
import type { State } from "../../../protocol/consensus/state.ts";
import * as Epochs from "../../../protocol/Epochs.ts";
import * as HandoverIndex from "../../../protocol/HandoverIndex.ts";
import * as Header from "../../../protocol/Header.ts";
import { KeyMap } from "../../../protocol/lookup/keyMap.ts";
import * as Payload from "../../../protocol/Payload.ts";
import type { Height, View } from "../../../protocol/scalars.ts";
import type * as Transaction from "../../../protocol/Transaction.ts";
import type { LeaseBook } from "../../mempool/leases.ts";
import { envelopeBytes, envelopeBytesOf, hashed, type HashedTransaction, type Mempool } from "../../mempool/mempool.ts";
import type { OpenedPayload } from "../../mempool/openPayload.ts";
import type { BlockBudget } from "../blockBudget.ts";
import type { Driver } from "../driver.ts";
import type { Indexer } from "../indexer.ts";
import type { Members } from "../members.ts";
import type { PayloadKeeper } from "../payloads.ts";
import type { Recorder } from "../recorder.ts";
import type { SealingHooks } from "../sealingHooks.ts";
import { buildBlock, chooseTransactions } from "./buildBlock.ts";
import { DELIVERY_MS, Pacer, PARENT_MS_MAX } from "./pacer.ts";

/** A block is full if it has used this share of the budget. */
const FULL_SHARE = 0.8;
/** A handover that adopts expired rules is invalid, and the clock moves on while it is built. */
const BUILD_MS_MAX = 1_000n;

interface Proposed {
  readonly block: Hash;
  readonly view: View;
  readonly builtAtMs: number;
  readonly isFull: boolean;
  /** Whether the block contains a transaction larger than the budget. */
  readonly isOversized: boolean;
}

export interface BuilderPorts {
  readonly clock: Clock;
  readonly l1: L1View;
  readonly config: ClusterConfig;
  readonly members: Members;
  readonly mempool: Mempool;
  readonly leases: LeaseBook;
  readonly budget: BlockBudget;
  readonly payloads: PayloadKeeper;
  readonly driver: Pick<Driver, "state" | "feed">;
  /** Whether this node knows the transactions of all final blocks. */
  readonly knowsAllPayloads: () => boolean;
  readonly indexer: Pick<Indexer, "indexOn">;
  readonly recorder: Pick<Recorder, "isMarked" | "forHandover">;
  readonly sealing?: Pick<SealingHooks, "plan"> | undefined;
}

/** Builds this node's blocks. If no transactions arrive within `emptyBlockDelayMs`, it builds an empty block. */
export class Builder {
  readonly #ports: BuilderPorts;
  /** This node's newest block, until its view is over. */
  #proposed: Proposed | undefined;
  #cancelLast: CancelTimer | undefined;
  #cancelHold: CancelTimer | undefined;
  #attempt: ((isLast: boolean) => boolean) | undefined;
  readonly #pacer = new Pacer();
  /** Whether the block that is being built still has to wait for its turn. */
  #isEarly = false;
  /** LOAD-5: the height of its parent, while it waits for that to become final. */
  #awaited: Height | undefined;
  /** How many pending bytes are in its ancestors. They are counted once, and again when a block becomes final. */
  #takenBytes: number | undefined;

  constructor(ports: BuilderPorts) {
    this.#ports = ports;
  }

  /** Called when any leader has proposed a block. */
  proposed(): void {
    this.#pacer.proposed(this.#ports.mempool, this.#ports.clock.monotonicMs());
  }

  build(output: Build): void {
    const { clock, config, budget, driver } = this.#ports;
    this.close();
    this.#attempt = (isLast) => this.#tryBuild(output, isLast);
    const { height } = output.parent;
    if (budget.isCommitteeNearby && height > driver.state.anchor.header.height) this.#awaited = height;
    this.#hold(this.#awaited === undefined ? 0 : PARENT_MS_MAX);
    this.#cancelLast = clock.setTimer(config.emptyBlockDelayMs, () => {
      const attempt = this.#attempt;
      this.close();
      attempt?.(true);
    });
    this.wake();
  }

  /** Holds back a block that is not full for this long, or until the pacer allows it. */
  #hold(atLeastMs: number): void {
    const { clock } = this.#ports;
    const waitMs = Math.max(atLeastMs, this.#pacer.waitMs(clock.monotonicMs()));
    this.#isEarly = waitMs > 0;
    this.#cancelHold?.();
    this.#cancelHold = clock.setTimer(waitMs, () => {
      this.#isEarly = false;
      this.#awaited = undefined;
      const patienceMs = this.#pacer.patienceMs(clock.monotonicMs());
      if (patienceMs > 0) this.#cancelHold = clock.setTimer(patienceMs, () => this.wake());
      else this.wake();
    });
  }

  /** Called when there may be new transactions. */
  wake(): void {
    if (this.#attempt?.(false) === true) this.close();
  }

  /** Ends the wait for a parent (LOAD-5), and adjusts the budget once a view that this node led is over (LOAD-1). */
  finalized({ headers, certificate }: Finalized): void {
    this.#takenBytes = undefined;
    if (headers.some(({ height }) => height === this.#awaited)) this.#hold(DELIVERY_MS);
    const own = this.#proposed;
    if (own === undefined || certificate.vote.view < own.view) return;
    this.#proposed = undefined;
    // The latency of an oversized block is not representative.
    if (own.isOversized) return;
    const isFinal = headers.some((header) => Header.hash(header) === own.block);
    const { budget, clock } = this.#ports;
    if (isFinal) budget.finalized(clock.monotonicMs() - own.builtAtMs, own.isFull);
    else if (own.isFull) budget.failed();
  }

  /** Returns false to try again later. `isLast` means that this is the last attempt. */
  #tryBuild(output: Build, isLast: boolean): boolean {
    const { clock, config, leases, mempool, budget, members, payloads, driver, recorder } = this.#ports;
    const { epoch, view, parent } = output;
    const { state } = this.#ports.driver;
    if (state.epoch !== epoch || state.view !== view) return true;
    if (this.#isEarly && !isLast && !this.#canFillBlock(parent)) return false;
    const above = this.#ports.knowsAllPayloads() ? blocksAbove(state, payloads, parent) : undefined;
    const excluded = above && new KeyMap<true>();
    for (const { opened } of above ?? []) for (const key of opened.keys) excluded?.set(key, true);
    const nowMs = BigInt(clock.wallMs());
    const notFinal = (above ?? []).map(({ header, opened }) => ({ ...header, leased: opened.leased }));
    const allowances = { nowMs, bytes: leases.allowances(nowMs, notFinal) };
    const isHandover = Epochs.isLast(parent.height + 1n, BigInt(config.epochLength));
    const untilMs = (nowMs > parent.timestamp ? nowMs : parent.timestamp) + BUILD_MS_MAX;
    const recorded = isHandover ? recorder.forHandover(state, parent, view, untilMs) : [];
    const next = { committee: members.committee.id, timestamp: untilMs - BUILD_MS_MAX, limits: config.limits };
    const plan = above && this.#ports.sealing?.plan({ ...next, above, recorded: recorded ?? [] });
    for (const key of plan?.withheld ?? []) excluded?.set(key, true);
    const room = plan === undefined ? this.#ports : { mempool, config: { ...config, limits: plan.limits } };
    const chosen = chooseTransactions(room, budget, excluded, allowances, recorded);
    const transactions = plan?.complete(chosen) ?? chosen;
    if (transactions.length === 0 && !isLast) return false;
    const mark = recorder.isMarked(parent.height + 1n) ? [HandoverIndex.VERSION_MARK] : [];
    const index = isHandover ? this.#index(parent, transactions) : mark;
    // UPGRADE-3: the record comes first, because users may write to its namespace under version 1.
    const all = recorded && index && [...recorded.map(hashed), ...transactions, ...index.map(hashed)];
    if (all === undefined && !isLast) return false;
    const built = all && buildBlock(this.#ports, members, output, all);
    if (built === undefined) {
      driver.feed({ type: "build-failed", epoch, view });
      return true;
    }
    this.#proposed = {
      block: Header.hash(built.header),
      view,
      builtAtMs: clock.monotonicMs(),
      isFull: built.opened.bytes.length >= FULL_SHARE * budget.bytes,
      isOversized: transactions.some(({ envelope }) => envelope.length > budget.bytes),
    };
    budget.built(built.opened.bytes.length);
    this.proposed();
    payloads.keepBuilt(built.header, view, built.dispersal, built.opened);
    driver.feed({ type: "built", epoch, view, header: built.header });
    return true;
  }

  /** Transactions stay in the pool until they are final, but those in the ancestors cannot fill another block. */
  #canFillBlock(parent: Header.Header): boolean {
    const { mempool, budget, driver, payloads } = this.#ports;
    const spareBytes = envelopeBytes(mempool) - FULL_SHARE * budget.bytes;
    if (spareBytes < 0) return false;
    this.#takenBytes ??= blocksAbove(driver.state, payloads, parent)?.reduce(
      (sum, { opened }) => sum + envelopeBytesOf(mempool, opened.keys),
      0,
    );
    return spareBytes >= (this.#takenBytes ?? Infinity);
  }

  #index(parent: Header.Header, transactions: readonly HashedTransaction[]): Transaction.Transaction[] | undefined {
    const index = this.#ports.indexer.indexOn(parent, HandoverIndex.listed(Payload.fromTransactions(transactions)));
    return index && [index];
  }

  close(): void {
    this.#cancelLast?.();
    this.#cancelHold?.();
    this.#awaited = undefined;
    this.#takenBytes = undefined;
    this.#attempt = undefined;
  }
}

interface OpenedBlock {
  readonly header: Header.Header;
  readonly opened: OpenedPayload;
}

/** Returns the unfinalized blocks up to `parent`, oldest first, or undefined if a payload is missing. */
function blocksAbove(
  { anchor, blocks }: State,
  payloads: PayloadKeeper,
  parent: Header.Header,
): readonly OpenedBlock[] | undefined {
  const found: OpenedBlock[] = [];
  let header = parent;
  while (header.height > anchor.header.height) {
    const opened = payloads.opened(Header.hash(header));
    if (opened === undefined) return undefined;
    found.unshift({ header, opened });
    const next = blocks.get(header.parent)?.header;
    if (next === undefined) break;
    header = next;
  }
  return found;
}
