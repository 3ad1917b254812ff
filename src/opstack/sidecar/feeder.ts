import type { Hash } from "../../base/crypto/hash.ts";
import type { Problems } from "../../base/program/problems.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import { Notifier } from "../../base/runtime/notifier.ts";
import { isAborted, timeLimit } from "../../base/runtime/timeLimit.ts";
import type { BlockEntry, BlockId } from "../chain/entry.ts";
import { unpack, type Payload } from "../payload.ts";
import type { Backfill } from "./backfill.ts";
import type { Confirmed } from "./confirmed.ts";
import { adopt, fitsOpNode } from "./delivery.ts";
import type { Engine } from "./engine.ts";
import type { Halt } from "./halt.ts";
import type { Judge } from "./judge.ts";
import type { Metrics } from "./metrics.ts";
import type { Offers } from "./offers.ts";
import { OP_NODE, type OpNode, type SyncStatus } from "./opNode.ts";

/** Limits on the blocks buffered for op-node. */
export const HELD_BYTES_MAX = 64 * 1024 * 1024;
const HELD_BLOCKS_MAX = 20_000;
/** How often op-node's status is read. */
const POLL_MS = 500;
/** Delay before op-node is sent one of its own blocks. Its sequencer can hang if it receives a block that it is still inserting. */
const OWN_PATIENCE_MS = 5_000;
/** op-node's queue holds ten blocks. Beyond that, it delays its response. */
const POSTED_AT_ONCE = 8;
/** How long op-node may stand before a block that is too large for it, and how long its reset may take. */
const ADOPTION_PATIENCE_MS = 4_000;
const ADOPTION_REPEAT_MS = 20_000;
const CHECKING = "checking confirmed blocks";
const DELIVERING = "delivering confirmed blocks to op-node";

export interface FeederPorts {
  readonly confirmed: Confirmed;
  readonly judge: Judge;
  readonly opNode: OpNode;
  readonly engine: Pick<Engine, "setHead">;
  readonly backfill: Pick<Backfill, "want">;
  readonly clock: Clock;
  readonly problems: Problems;
  readonly signal: AbortSignal;
  readonly offers: Pick<Offers, "isOwn">;
  readonly halt: Halt;
  readonly metrics: Metrics;
}

interface Held {
  readonly entry: BlockEntry;
  readonly confirmedMs: number;
}

/** Sends missing confirmed blocks to op-node, after checking those that are not on L1 yet. */
export class Feeder {
  readonly #ports: FeederPorts;
  readonly #changed = new Notifier();
  readonly #held = new Map<bigint, Held>();
  #bytes = 0;
  #status: SyncStatus | undefined;
  #checked: bigint;
  /** The namespace does not have the blocks up to this number, so op-node has to get them from a peer or from L1. */
  #fromL1 = 0n;
  /** op-node's safe head in the previous poll, if it differed from the confirmed block. */
  #contradiction: Hash | undefined;
  /** Changes when the chain continues from another block. */
  #start = Symbol();
  /** op-node's head while its next block is too large for it, and when to step in. */
  #stuck: { readonly head: Hash; readonly adoptMs: number } | undefined;

  /** `checked` is the number of the last confirmed block that has already been checked. */
  constructor(ports: FeederPorts, status: SyncStatus, checked: bigint) {
    this.#ports = ports;
    this.#status = status;
    this.#checked = checked;
  }

  get checked(): bigint {
    return this.#checked;
  }

  /** Undefined while op-node does not respond. */
  get status(): SyncStatus | undefined {
    return this.#status;
  }

  get heldBlocks(): number {
    return this.#held.size;
  }

  /** Whether op-node's newest block is not confirmed. */
  get hasUnconfirmedHead(): boolean {
    const { confirmed } = this.#ports;
    const unsafe = this.#status?.unsafe;
    if (unsafe === undefined || !confirmed.isCaughtUp) return false;
    const expected = confirmed.hashAt(unsafe.number);
    return unsafe.number > confirmed.head.number || (expected !== undefined && expected !== unsafe.hash);
  }

  /** Whether a confirmed block is needed that is no longer in memory, but still in the namespace. */
  get isMissingBlocks(): boolean {
    const { confirmed } = this.#ports;
    if (this.#status === undefined || !confirmed.isCaughtUp) return false;
    const { unsafe, safe } = this.#status;
    const next = (unsafe.number < this.#checked ? unsafe.number : this.#checked) + 1n;
    const isInNamespace = next > safe.number && next > this.#fromL1 && next <= confirmed.head.number;
    return isInNamespace && !this.#held.has(next);
  }

  /** Buffers a confirmed block. If the buffer is full, the block is read again when op-node needs it. */
  take(entry: BlockEntry): void {
    const { clock } = this.#ports;
    const isFull = this.#bytes + entry.body.length > HELD_BYTES_MAX || this.#held.size >= HELD_BLOCKS_MAX;
    const isThere = entry.number <= this.#checked && entry.number <= (this.#status?.unsafe.number ?? 0n);
    if (isFull || isThere) return;
    this.#held.set(entry.number, { entry, confirmedMs: clock.monotonicMs() });
    this.#bytes += entry.body.length;
    this.#changed.notify();
  }

  /** CHAIN-5: the chain continues from another block. */
  continueFrom(head: BlockId): void {
    const isHeld = this.#held.get(head.number)?.entry.hash === head.hash;
    // If the head is not in memory, it is not known which earlier blocks belong to the chain.
    for (const number of this.#held.keys()) if (!isHeld || number > head.number) this.#drop(number);
    if (!isHeld || this.#checked > head.number) this.#checked = head.number;
    if (!isHeld && head.number > (this.#status?.unsafe.number ?? 0n)) this.#fromL1 = head.number;
    this.#ports.backfill.want(isHeld ? undefined : head);
    this.#start = Symbol();
    this.#changed.notify();
  }

  #drop(number: bigint): void {
    this.#bytes -= this.#held.get(number)?.entry.body.length ?? 0;
    this.#held.delete(number);
  }

  /** TURN-3: sends the confirmed block to op-node before op-node learns that its own block lost. Gives up when the signal aborts. */
  async deliver(number: bigint, signal: AbortSignal): Promise<void> {
    const { opNode, halt, metrics, clock } = this.#ports;
    while (this.#checked < number && !isAborted(signal)) await this.#changed.wait({ signal });
    const payload = this.#payload(number);
    if (payload === undefined || !fitsOpNode(payload) || halt.isActive || isAborted(signal)) return;
    const limit = timeLimit(clock, OWN_PATIENCE_MS, signal);
    // If this fails, the regular delivery sends the block again, and reports the cause.
    await opNode.post(payload, limit.signal).then(
      () => metrics.posted.inc(),
      () => undefined,
    );
    limit.end();
  }

  #payload(number: bigint): Payload | undefined {
    const held = this.#held.get(number);
    return held && unpack(held.entry.body);
  }

  /** Runs until the signal aborts. */
  async run(): Promise<void> {
    await Promise.all([this.#check(), this.#feed()]);
  }

  /**
   * CHAIN-3: checks the blocks in order, because each one needs its parent. It starts only after the whole namespace was read, so
   * it skips blocks that the owner has already abandoned.
   */
  async #check(): Promise<void> {
    const { halt, signal, confirmed } = this.#ports;
    await confirmed.until(() => confirmed.isCaughtUp, signal);
    while (!isAborted(signal)) {
      const number = this.#checked + 1n;
      const held = this.#held.get(number);
      if (held === undefined) {
        // Blocks on L1 need no check.
        if (number <= confirmed.head.number && number <= (this.#status?.safe.number ?? 0n)) this.#checked = number;
        else await this.#changed.wait({ signal });
        continue;
      }
      const start = this.#start;
      const fault = await this.#faultOf(held.entry);
      if (isAborted(signal) || start !== this.#start) continue;
      if (fault === undefined) {
        this.#checked = number;
        this.#changed.notify();
        continue;
      }
      halt.begin(fault, confirmed.serial);
      while (start === this.#start && !isAborted(signal)) await this.#changed.wait({ signal });
    }
  }

  /** Repeats the check until there is a verdict. */
  async #faultOf(entry: BlockEntry): Promise<string | undefined> {
    const { judge, signal, problems } = this.#ports;
    const payload = unpack(entry.body);
    if (payload?.hash !== entry.hash) return `the data of confirmed block ${String(entry.number)} cannot be read`;
    while (!isAborted(signal)) {
      const verdict = await judge.judge(payload, signal);
      if (verdict.kind === "unknown") {
        if (!isAborted(signal)) problems.failed(CHECKING, `block ${String(entry.number)}: ${verdict.reason}`);
        continue;
      }
      problems.worked(CHECKING);
      if (verdict.kind === "valid") return undefined;
      return `confirmed block ${String(entry.number)} is invalid (${verdict.rule}): ${verdict.reason}`;
    }
    return undefined;
  }

  async #feed(): Promise<void> {
    const { opNode, clock, problems, signal } = this.#ports;
    while (!isAborted(signal)) {
      try {
        this.#status = await opNode.status(signal);
        problems.worked(OP_NODE);
        this.#compare(this.#status);
        await this.#postMissing(this.#status);
      } catch (error) {
        if (isAborted(signal)) return;
        problems.failed(OP_NODE, error);
        this.#status = undefined;
      }
      await this.#changed.wait({ signal, timeout: { clock, ms: POLL_MS } });
    }
  }

  /** CHAIN-3: halts if L1 and Crema disagree on a block. */
  #compare({ safe }: SyncStatus): void {
    const { confirmed, halt } = this.#ports;
    if (!confirmed.isCaughtUp || !confirmed.hasBegun || halt.isActive) return;
    const expected = confirmed.hashAt(safe.number);
    const isSame = expected === undefined || expected === safe.hash;
    // Only the owner can undo a halt, so op-node must report the same mismatch twice.
    const isRepeated = this.#contradiction === safe.hash;
    this.#contradiction = isSame ? undefined : safe.hash;
    if (isSame || !isRepeated) return;
    const reason = `L1 and Crema disagree on block ${String(safe.number)}: L1 has ${safe.hash} instead of ${expected}`;
    halt.begin(reason, confirmed.serial);
  }

  async #postMissing({ unsafe }: SyncStatus): Promise<void> {
    const { opNode, offers, halt, metrics, clock, problems, signal } = this.#ports;
    for (const number of this.#held.keys()) {
      if (number <= unsafe.number && number <= this.#checked) this.#drop(number);
    }
    // op-node may have got the block that it refused from L1.
    if (!this.#held.has(unsafe.number + 1n)) problems.worked(DELIVERING);
    this.#changed.notify();
    for (let number = unsafe.number + 1n; number <= unsafe.number + BigInt(POSTED_AT_ONCE); number++) {
      const held = this.#held.get(number);
      if (held === undefined || number > this.#checked || halt.isActive) return;
      const isFresh = clock.monotonicMs() - held.confirmedMs < OWN_PATIENCE_MS;
      if (offers.isOwn(held.entry.hash) && isFresh) return;
      const payload = unpack(held.entry.body);
      if (payload === undefined) return;
      try {
        if (fitsOpNode(payload)) {
          await opNode.post(payload, signal);
          metrics.posted.inc();
        } else if (payload.parent === unsafe.hash) await this.#bypass(unsafe);
        problems.worked(DELIVERING);
      } catch (error) {
        if (!isAborted(signal)) problems.failed(DELIVERING, error);
        return;
      }
    }
  }

  /**
   * PART-6: op-node's next block is too large for its RPC server. The check has put the block in the execution client, so a recent
   * op-node skips to the next block that it is sent. If that does not happen, the newest checked block is made its head.
   */
  async #bypass(head: BlockId): Promise<void> {
    const { engine, opNode, clock, signal } = this.#ports;
    const nowMs = clock.monotonicMs();
    if (this.#stuck?.head !== head.hash) this.#stuck = { head: head.hash, adoptMs: nowMs + ADOPTION_PATIENCE_MS };
    const newest = this.#held.get(this.#checked)?.entry.hash;
    if (nowMs < this.#stuck.adoptMs || newest === undefined) return;
    await adopt({ engine, opNode }, newest, signal);
    this.#stuck = { head: head.hash, adoptMs: nowMs + ADOPTION_REPEAT_MS };
  }
}
