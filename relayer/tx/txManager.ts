import { Transaction } from "ethers";

import { toHash, type Hash } from "../../src/base/crypto/hash.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import type { Clock } from "../../src/base/runtime/clock.ts";
import type { Logger } from "../../src/base/runtime/logger.ts";
import { Serial } from "../../src/base/runtime/serial.ts";
import { L1DataError } from "../../src/l1/rpc/l1Errors.ts";
import { Broadcaster } from "./broadcaster.ts";
import type { Chain, Simulation } from "./chain.ts";
import { feesFor, guessFeedback, type FeeFeedback, type FeeLimits, type Fees } from "./feePolicy.ts";
import { supersedes, type Intent } from "./intent.ts";
import { carriedBy, plannedIntents, replacementFor, statusOf, type IntentStatus } from "./intentStatus.ts";
import { FenceLostError, type KeyLock } from "./keyLock.ts";
import { nextNonce } from "./nonces.ts";
import type { Outbox } from "./outbox.ts";
import { prunable } from "./prune.ts";
import {
  lastAttempt,
  type Attempt,
  type IntentRecord,
  type Mined,
  type OutboxRecord,
  type SlotRecord,
} from "./records.ts";
import {
  needsReceipts,
  nextStep,
  type ChainStatus,
  type ChainView,
  type Replacement,
  type SendTimes,
  type SlotStep,
} from "./sendState.ts";
import type { Signer } from "./signer.ts";
import { dropped, mined, minedIn, newIntentRecord, newSlot, reopened, reverted, succeeded } from "./transitions.ts";

/** What a revert in a simulation means for an intent. */
export interface RevertClass {
  readonly verdict: "already-done" | "retry" | "unrecoverable";
  /** Name of the contract's error. */
  readonly name: string;
}

type Purpose = "send" | Replacement;

/** Receives the manager's events, for metrics. */
export interface TxObserver {
  signed(purpose: Purpose): void;
  broadcast(outcome: string): void;
  mined(receipt: Mined, gasLimit: bigint | null): void;
  reorged(): void;
  /** Another wallet has used a nonce. */
  lost(): void;
  /** Called when the fee ceiling delays a transaction. */
  held(): void;
  updated(view: ChainView, slots: readonly SlotRecord[]): void;
}

export interface TxManagerPorts {
  readonly chain: Chain;
  readonly signer: Signer;
  readonly outbox: Outbox;
  readonly lock: KeyLock;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly observer: TxObserver;
  readonly classify: (revertData: string) => RevertClass;
}

export interface TxLimits {
  readonly fees: FeeLimits;
  readonly times: SendTimes;
  /** How many nonces may be pending at once. The relayer uses one, because a gap would hold up all nonces above it. */
  readonly maxInFlight: number;
  /** Added to the gas estimate, in percent. */
  readonly gasMarginPercent: bigint;
  /** The delay before simulating a call again after a transient revert. */
  readonly retryAfterMs: number;
}

/** The number of attempts tracked per nonce. Older ones have been outbid many times and are discarded. */
export const ATTEMPTS_MAX = 40;
/** How long to retry a call that reverts without a reason. It may simply have been a few seconds early. */
export const UNEXPLAINED_FOR_MS = 600_000;
const UNEXPLAINED: RevertClass = { verdict: "retry", name: "" };

/** No reorg is this deep. If L1 is further behind our last transaction, its node is still syncing. */
const BEHIND_MAX_BLOCKS = 64;

/** The content of a transaction. An empty transfer to the relayer's own account just consumes a nonce. */
interface Content {
  readonly record: IntentRecord | undefined;
  readonly gasLimit: bigint;
  readonly purpose: Purpose;
}

function gasLimitOf(slot: SlotRecord): bigint {
  return Transaction.from(lastAttempt(slot).raw).gasLimit;
}

/**
 * The only sender for a key on a chain. `tick` reads the chain and performs the step that `nextStep` chooses for each
 * open nonce. CRASH-1: each step is stored before the next one begins, so a crash between two steps neither loses nor
 * repeats anything: assign -> sign -> store -> broadcast -> mined -> safe -> finalized.
 */
export class TxManager {
  readonly #ports: TxManagerPorts;
  readonly #limits: TxLimits;
  readonly #broadcaster: Broadcaster;
  /** When to simulate a rejected call again, in monotonic time. */
  readonly #retryAt = new Map<Hash, number>();
  /** The intent that made the last round fail. The next round begins with the one after it. */
  #failed: Hash | undefined;
  /** The newest block in the last round. */
  #headHash: Hash | undefined;
  /** Whether the last fee was too high to send. Used to log the warning only once. */
  #isHeld = false;
  readonly #operations = new Serial();

  constructor(ports: TxManagerPorts, limits: TxLimits) {
    this.#ports = ports;
    this.#limits = limits;
    this.#broadcaster = new Broadcaster({
      ...ports,
      assertHeld: () => {
        this.#assertHeld();
      },
    });
  }

  /**
   * TX-1: stores an intent unless it is already known. A new request reopens a dropped intent, because the reason for
   * dropping it may no longer apply. A retry of the same request does not.
   */
  offer(intent: Intent, askedAtMs = this.#ports.clock.wallMs()): Promise<IntentStatus> {
    return this.#operations.run(async () => {
      const { outbox, clock, logger } = this.#ports;
      const known = outbox.intent(intent.id);
      if (known === undefined || (known.state === "dropped" && known.askedAtMs !== askedAtMs)) {
        const planned = plannedIntents(outbox).filter((record) => supersedes(intent, record.intent));
        const superseded = planned.map((record) => dropped(record, `superseded by ${intent.label}`));
        await outbox.commit([...superseded, newIntentRecord(intent, clock.wallMs(), askedAtMs)]);
        logger.info("intent accepted", { label: intent.label, intent: intent.id, superseded: superseded.length });
      }
      return expectPresent(this.status(intent.id), "the stored intent");
    });
  }

  status(id: Hash): IntentStatus | undefined {
    return statusOf(this.#ports.outbox, id);
  }

  /** Whether the group has a pending transaction that is too recent to be replaced. */
  isBusy(group: string): boolean {
    const { outbox, clock } = this.#ports;
    return outbox.slots().some((slot) => {
      if (slot.status !== "pending" || carriedBy(outbox, slot)?.intent.group !== group) return false;
      const ageMs = clock.wallMs() - lastAttempt(slot).signedAtMs;
      const isRefused = this.#broadcaster.lastResult(slot.nonce)?.feedback.tooLow !== undefined;
      return ageMs >= 0 && ageMs < (this.#limits.times.bumpAfterMs * 3) / 4 && !isRefused;
    });
  }

  /** TX-8: cancels an intent. A pending transaction is replaced with an empty transfer, unless it is mined first. */
  withdraw(id: Hash, reason: string): Promise<void> {
    return this.#operations.run(async () => {
      const record = this.#ports.outbox.intent(id);
      const kind = this.status(id)?.kind;
      if (record !== undefined && (kind === "planned" || kind === "pending")) {
        await this.#ports.outbox.commit([dropped(record, reason)]);
      }
    });
  }

  /** Reopens a reverted or dropped intent at an operator's request. */
  retry(id: Hash): Promise<void> {
    return this.#operations.run(async () => {
      const { outbox, clock } = this.#ports;
      const record = outbox.intent(id);
      if (record?.state !== "reverted" && record?.state !== "dropped") return;
      await outbox.commit([newIntentRecord(record.intent, clock.wallMs(), record.askedAtMs)]);
    });
  }

  /** Runs one round: updates the pending transactions, then sends the planned intents. */
  tick(): Promise<void> {
    return this.#operations.run(async () => {
      const { outbox, chain, signer, observer } = this.#ports;
      this.#assertHeld();
      const status = await chain.status(signer.address);
      this.#assertSynced(status);
      const isNewHead = status.headHash !== this.#headHash;
      const read = outbox.slots().filter((slot) => needsReceipts(slot, status, isNewHead));
      const hashes = read.flatMap(({ attempts }) => attempts.map(({ hash }) => hash));
      const view = { ...status, ...(await chain.receipts(hashes, status.headNumber)) };
      const unused = outbox.slots().filter(({ nonce }) => nonce >= view.latestNonce);
      for (const slot of [...read, ...unused]) await this.#step(slot, view);
      this.#headHash = status.headHash;
      await outbox.commit([], prunable(outbox, view));
      await this.#fillGap(view);
      await this.#sendPlanned(view);
      observer.updated(view, outbox.slots());
    });
  }

  /** TX-13: an L1 node restored from a backup serves an old chain, on which long-used nonces appear to be free. */
  #assertSynced({ headNumber }: ChainStatus): void {
    const known = this.#ports.outbox
      .slots()
      .reduce((newest, { mined }) => Math.max(newest, mined?.blockNumber ?? 0), 0);
    if (headNumber + BEHIND_MAX_BLOCKS >= known) return;
    throw new L1DataError(
      `L1 is at block ${String(headNumber)}, but one of our transactions was mined in ${String(known)}`,
    );
  }

  async #step(slot: SlotRecord, view: ChainView): Promise<void> {
    const { clock, outbox } = this.#ports;
    const now = { wallMs: clock.wallMs(), monotonicMs: clock.monotonicMs() };
    const last = this.#broadcaster.lastResult(slot.nonce);
    const step = nextStep(slot, view, replacementFor(outbox, slot), last, this.#limits.times, now);
    if (step.kind === "wait") return;
    if (step.kind === "rebroadcast") return this.#broadcast(slot);
    if (step.kind === "replace") return this.#replace(slot, step.purpose);
    await this.#record(slot, step, view);
  }

  /** Performs the steps that only record what the chain shows. */
  async #record(
    slot: SlotRecord,
    step: Exclude<SlotStep, { kind: "wait" | "rebroadcast" | "replace" }>,
    view: ChainView,
  ): Promise<void> {
    const { outbox, observer, logger, clock } = this.#ports;
    const fields = { nonce: slot.nonce, label: this.#labelOf(slot), hash: slot.mined?.hash };
    const record = this.#minedIntent(slot);
    this.#broadcaster.forget(slot.nonce);
    switch (step.kind) {
      case "mined":
        return this.#mined(slot, step.mined);
      case "safe":
        return outbox.commit([{ ...slot, status: "safe" }]);
      case "finalized": {
        const isSuccess = slot.mined?.succeeded === true;
        logger.info(isSuccess ? "transaction finalized" : "reverted transaction finalized", fields);
        const isDone = record !== undefined && isSuccess;
        return outbox.commit([
          { ...slot, status: "finalized" },
          ...(isDone ? [{ ...record, state: "final" } as const] : []),
        ]);
      }
      case "reopen": {
        if (slot.mined !== null) {
          logger.warn("transaction removed by a reorg", fields);
          observer.reorged();
        }
        const isSettled = record?.state === "reverted" || record?.state === "final";
        return outbox.commit([reopened(slot), ...(isSettled ? [{ ...record, state: "open" } as const] : [])]);
      }
      case "suspect":
        return outbox.commit([{ ...slot, consumedAt: { block: view.headNumber, atMs: clock.wallMs() } }]);
      case "lost":
        logger.error("nonce was used by another wallet: the key must not be shared", fields);
        observer.lost();
        return outbox.commit([{ ...slot, status: "lost" }]);
    }
  }

  async #mined(slot: SlotRecord, receipt: Mined): Promise<void> {
    const { outbox, observer, logger } = this.#ports;
    const next = mined(slot, receipt);
    const record = this.#minedIntent(next);
    const changed: OutboxRecord[] = [next];
    if (record !== undefined) changed.push(receipt.succeeded ? succeeded(record) : reverted(record));
    if (record !== undefined && receipt.succeeded) {
      // The group's planned intents are based on the state before this one was mined. The duties will request them
      // again if they are still needed.
      const { id, group, label } = record.intent;
      const stale = plannedIntents(outbox).filter(
        ({ intent }) => group !== "" && intent.group === group && intent.id !== id,
      );
      changed.push(...stale.map((planned) => dropped(planned, `decided before ${label} was mined`)));
    }
    await outbox.commit(changed);
    observer.mined(receipt, record?.gasLimit ?? null);
    const { hash, blockNumber, gasUsed, succeeded: isSuccess } = receipt;
    const label = this.#labelOf(next);
    const fields = { label, nonce: slot.nonce, hash, blockNumber, gasUsed, succeeded: isSuccess };
    if (isSuccess) logger.info("transaction mined", fields);
    else logger.warn("transaction reverted", fields);
  }

  /** TX-7: sends a replacement transaction with the same nonce. */
  async #replace(slot: SlotRecord, purpose: Replacement): Promise<void> {
    const { outbox, clock } = this.#ports;
    const carried = carriedBy(outbox, slot);
    const last = this.#broadcaster.lastResult(slot.nonce);
    const isUnclear = last?.outcome === "unreached";
    const feedback = isUnclear ? guessFeedback(lastAttempt(slot).fees, this.#limits.fees) : last?.feedback;
    const fees = await this.#price(carried, feedback);
    if (fees === undefined) {
      if (last === undefined || clock.monotonicMs() - last.atMs < this.#limits.times.rebroadcastAfterMs) return;
      if (purpose !== "cancel") return this.#broadcast(slot);
      // Do not rebroadcast a cancelled call. The mempools may then drop it, and it no longer has to be outbid.
      this.#broadcaster.forget(slot.nonce);
      return;
    }
    const content = (await this.#replacement(purpose, carried)) ?? (await this.#emptyTransfer(slot));
    const isSuperseded = content.purpose === "supersede" && carried !== undefined;
    const label = content.record?.intent.label ?? "";
    await this.#submit(slot, content, fees, isSuperseded ? [dropped(carried, `superseded by ${label}`)] : []);
  }

  /** Chooses the replacement's content. Returns undefined if the call is no longer wanted, or would now revert. */
  async #replacement(purpose: Replacement, carried: IntentRecord | undefined): Promise<Content | undefined> {
    if (purpose === "cancel" || carried === undefined) return undefined;
    if (purpose === "supersede") {
      const newest = plannedIntents(this.#ports.outbox).find(({ intent }) => supersedes(intent, carried.intent));
      const gas = newest === undefined ? "refused" : await this.#preflight(newest);
      if (typeof gas === "bigint") return { record: newest, gasLimit: gas, purpose };
    }
    const gas = await this.#preflight(carried);
    // Keep the gas limit, because a new estimate would include the effect of the pending transaction. If L1 is
    // unavailable, rely on the earlier simulation, since nothing else can be sent until this nonce is used.
    const gasLimit = gas === "refused" ? gas : (carried.gasLimit ?? gas);
    return typeof gasLimit === "bigint" ? { record: carried, gasLimit, purpose: "bump" } : undefined;
  }

  /** If L1 gives no estimate, this takes the gas limit of an earlier transaction, since none needs less gas. */
  async #emptyTransfer(earlier: SlotRecord): Promise<Content> {
    const estimate = await this.#estimate({ to: this.#ports.signer.address, data: "0x" });
    return { record: undefined, gasLimit: estimate ?? gasLimitOf(earlier), purpose: "cancel" };
  }

  /** Returns undefined if the call reverts or L1 does not answer. */
  async #estimate({ to, data }: Pick<Intent, "to" | "data">): Promise<bigint | undefined> {
    const { chain, signer, logger } = this.#ports;
    try {
      const outcome = await chain.simulate({ from: signer.address, to, data });
      return outcome.kind === "ok" ? outcome.gas : undefined;
    } catch (error) {
      logger.warn("failed to simulate a call on L1", { to, error });
      return undefined;
    }
  }

  /**
   * NONCE-2: fills a nonce gap with an empty transfer. A reorg that removes another sender's transaction can leave such
   * a gap, which blocks all higher nonces.
   */
  async #fillGap(view: ChainView): Promise<void> {
    const free = this.#freeNonce(view);
    const blocked = this.#ports.outbox.slots().find(({ nonce }) => nonce > free);
    if (blocked === undefined) return;
    const fees = await this.#price(undefined);
    if (fees !== undefined) await this.#submit(newSlot(free), await this.#emptyTransfer(blocked), fees);
  }

  #freeNonce({ latestNonce }: ChainView): number {
    const held = this.#ports.outbox.slots().map(({ nonce }) => nonce);
    return nextNonce(latestNonce, held);
  }

  /** TX-2: prices, simulates and submits each planned intent in turn. */
  async #sendPlanned(view: ChainView): Promise<void> {
    const { outbox, clock } = this.#ports;
    for (const [id, at] of this.#retryAt) if (at <= clock.monotonicMs()) this.#retryAt.delete(id);
    const planned = plannedIntents(outbox).filter(({ intent }) => !this.#retryAt.has(intent.id));
    const start = planned.findIndex(({ intent }) => intent.id === this.#failed) + 1;
    let fees: Fees | undefined;
    for (const record of [...planned.slice(start), ...planned.slice(0, start)]) {
      const inFlight = outbox.slots().filter(({ status, nonce }) => status === "pending" && nonce >= view.latestNonce);
      if (inFlight.length >= this.#limits.maxInFlight) return;
      fees ??= await this.#price(record);
      if (fees === undefined) return;
      // If this call makes L1 or the signer fail, the next round starts with the other intents.
      this.#failed = record.intent.id;
      const gasLimit = await this.#preflight(record);
      if (gasLimit === "unknown") return;
      if (gasLimit !== "refused") {
        await this.#submit(newSlot(this.#freeNonce(view)), { record, gasLimit, purpose: "send" }, fees);
      }
      this.#failed = undefined;
    }
  }

  /**
   * Returns the fees for the next transaction, or undefined if they would exceed the operator's ceiling (FEE-3), the
   * account's balance or the nodes' cap.
   */
  async #price(record: IntentRecord | undefined, feedback?: FeeFeedback): Promise<Fees | undefined> {
    const { chain, observer, logger } = this.#ports;
    const { fees } = this.#limits;
    const isUrgent = this.#isUrgent(record);
    const decision = feesFor(await chain.market(), fees, isUrgent, feedback);
    const wasHeld = this.#isHeld;
    this.#isHeld = decision.kind === "hold";
    if (decision.kind === "fees") return decision.fees;
    const isOperatorCeiling = decision.ceilingPerGas === (isUrgent ? fees.urgentCeilingPerGas : fees.ceilingPerGas);
    if (isOperatorCeiling) observer.held();
    const message = isOperatorCeiling
      ? "transaction delayed by the fee ceiling"
      : "transaction delayed: its fee exceeds the account's balance or the L1 nodes' cap";
    if (!wasHeld) logger.warn(message, { ...decision, label: record?.intent.label });
    return undefined;
  }

  /** Simulates a call, and drops or postpones it if it reverts. Returns the gas limit, or why there is none. */
  async #preflight(record: IntentRecord): Promise<bigint | "refused" | "unknown"> {
    const { chain, signer, clock, outbox, logger, classify } = this.#ports;
    const { to, data, gasMax, label, id } = record.intent;
    let outcome: Simulation;
    try {
      outcome = await chain.simulate({ from: signer.address, to, data });
    } catch (error) {
      logger.warn("failed to simulate a call on L1", { label, error });
      return "unknown";
    }
    if (outcome.kind === "ok") {
      const gasLimit = (outcome.gas * (100n + this.#limits.gasMarginPercent)) / 100n;
      if (outcome.gas <= gasMax) return gasLimit < gasMax ? gasLimit : gasMax;
      const reason = `needs ${outcome.gas.toString()} gas, more than ${gasMax.toString()}`;
      await outbox.commit([dropped(record, reason, "unrecoverable")]);
      return "refused";
    }
    const isExplained = outcome.revertData.length > "0x".length;
    const { verdict, name } = isExplained ? classify(outcome.revertData) : UNEXPLAINED;
    logger.info("preflight refused", { label, verdict, error: name === "" ? outcome.message : name });
    if (verdict !== "retry") {
      await outbox.commit([dropped(record, `${verdict}: ${name}`, verdict, name)]);
    } else if (isExplained || clock.wallMs() - record.offeredAtMs < UNEXPLAINED_FOR_MS) {
      this.#retryAt.set(id, clock.monotonicMs() + this.#limits.retryAfterMs);
    } else {
      await outbox.commit([dropped(record, `refused without a reason: ${outcome.message}`)]);
    }
    return "refused";
  }

  /** CRASH-1: signs a transaction and stores it, together with the `changed` records, before broadcasting it. */
  async #submit(
    slot: SlotRecord,
    { record, gasLimit, purpose }: Content,
    fees: Fees,
    changed: readonly IntentRecord[] = [],
  ): Promise<void> {
    const { signer, chain, clock, observer, outbox, logger } = this.#ports;
    const { nonce } = slot;
    this.#assertHeld();
    const {
      id = null,
      to,
      data,
      label,
    } = record?.intent ?? { to: signer.address, data: "0x", label: "empty transfer" };
    const raw = await signer.sign({ chainId: chain.chainId, nonce, to, data, value: 0n, gasLimit, ...fees });
    const hash = toHash(expectPresent(Transaction.from(raw).hash, "hash of a signed transaction"));
    observer.signed(purpose);
    const attempt: Attempt = { hash, raw, fees, intentId: id, signedAtMs: clock.wallMs() };
    const next = { ...slot, attempts: [...slot.attempts, attempt].slice(-ATTEMPTS_MAX) };
    await outbox.commit([next, ...(record === undefined ? [] : [{ ...record, gasLimit }]), ...changed]);
    this.#broadcaster.forget(nonce);
    const message = slot.attempts.length === 0 ? "transaction signed" : "transaction replaced";
    logger.info(message, { label, purpose, nonce, hash, ...fees });
    await this.#broadcast(next);
  }

  async #broadcast(slot: SlotRecord): Promise<void> {
    const outcome = await this.#broadcaster.send(slot);
    const record = carriedBy(this.#ports.outbox, slot);
    if (outcome !== "invalid" || record?.state !== "open") return;
    // A fork may allow a transaction less gas than a block, and no method tells how much. The estimate always fits.
    const gasLimit = await this.#estimate(record.intent);
    if (gasLimit !== undefined && gasLimit < gasLimitOf(slot)) {
      return this.#submit(slot, { record, gasLimit, purpose: "bump" }, lastAttempt(slot).fees);
    }
    await this.#ports.outbox.commit([dropped(record, "L1 rejected the transaction as invalid", "unrecoverable")]);
  }

  /** The urgent ceiling applies to an intent past its deadline, and to any transaction that blocks such an intent. */
  #isUrgent(record: IntentRecord | undefined): boolean {
    const now = this.#ports.clock.wallMs();
    const waiting = plannedIntents(this.#ports.outbox).some(({ intent }) => now >= intent.urgentAtMs);
    return waiting || (record !== undefined && now >= record.intent.urgentAtMs);
  }

  #minedIntent(slot: SlotRecord): IntentRecord | undefined {
    const id = minedIn(slot);
    return id === undefined ? undefined : this.#ports.outbox.intent(id);
  }

  #labelOf(slot: SlotRecord): string {
    return (this.#minedIntent(slot) ?? carriedBy(this.#ports.outbox, slot))?.intent.label ?? "empty transfer";
  }

  #assertHeld(): void {
    if (!this.#ports.lock.held()) throw new FenceLostError("the key's lock is not held");
  }
}
