import type { Hash } from "../../base/crypto/hash.ts";
import { GRACE_MS, type Problems } from "../../base/program/problems.ts";
import { sleep, type Clock } from "../../base/runtime/clock.ts";
import { Notifier } from "../../base/runtime/notifier.ts";
import { isAborted } from "../../base/runtime/timeLimit.ts";
import type { BlockId } from "../chain/entry.ts";
import type { Payload } from "../payload.ts";
import type { Confirmed } from "./confirmed.ts";
import { adopt, fitsOpNode } from "./delivery.ts";
import type { Engine } from "./engine.ts";
import type { Halt } from "./halt.ts";
import type { OpNode } from "./opNode.ts";
import { BLOCKS_AT_ONCE } from "./peerAnswers.ts";
import type { Peers } from "./peers.ts";

const RETRY_MS = 1_000;
const POLL_MS = 100;
/** op-node is stuck if its head stands still for this long after it was sent blocks. */
const STUCK_MS = 2_000;
/** How long a reset may take before it is repeated. */
const RESET_MS = 30_000;
/** Maximum number of batches that are remembered on the way back. That is more than a week of one-second blocks. */
const BATCHES_MAX = 10_000;
const FETCHING = "getting the blocks that were built without Crema";

export interface BackfillPorts {
  readonly confirmed: Confirmed;
  readonly peers: Pick<Peers, "blocks">;
  readonly opNode: OpNode;
  readonly engine: Engine;
  readonly halt: Halt;
  readonly problems: Problems;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/**
 * LEAVE-5: brings op-node to the block that the chain continues from. The blocks below it are in no namespace, and perhaps not
 * on L1 yet, so they come from other sidecars.
 */
export class Backfill {
  readonly #ports: BackfillPorts;
  readonly #changed = new Notifier();
  /** The goal, and then the newest block of each batch on the way back to op-node's chain. Only these hashes stay in memory. */
  #wanted: BlockId[] = [];
  /** The newest block that was only executed. op-reth does not admit to having such a block. */
  #executed: Hash | undefined;

  constructor(ports: BackfillPorts) {
    this.#ports = ports;
  }

  /** Replaces the goal. */
  want(goal: BlockId | undefined): void {
    this.#wanted = goal === undefined ? [] : [goal];
    this.#changed.notify();
  }

  /** Runs until the signal aborts. */
  async run(): Promise<void> {
    const { confirmed, halt, problems, clock, signal } = this.#ports;
    await confirmed.until(() => confirmed.isCaughtUp, signal);
    while (!isAborted(signal)) {
      if (this.#wanted.length === 0) {
        problems.worked(FETCHING);
        await this.#changed.wait({ signal });
        continue;
      }
      try {
        if (halt.isActive) await sleep(clock, RETRY_MS, signal);
        else await this.#step(this.#wanted);
        problems.worked(FETCHING);
      } catch (error) {
        if (!isAborted(signal)) problems.failed(FETCHING, error, GRACE_MS);
        await sleep(clock, RETRY_MS, signal);
      }
    }
  }

  /** Fetches one batch. It goes to op-node if its parent is there, and otherwise only names the next batch. */
  async #step(wanted: BlockId[]): Promise<void> {
    const { opNode, engine, peers, signal } = this.#ports;
    const [goal, newest] = [wanted[0], wanted.at(-1)];
    if (goal === undefined || newest === undefined) return;
    const { unsafe, safe } = await opNode.status(signal);
    const isPast = unsafe.number > newest.number && (await engine.has(newest.hash, signal));
    if (isPast || unsafe.hash === newest.hash) {
      wanted.pop();
      return;
    }
    if (newest.number <= safe.number) {
      const number = String(newest.number);
      throw new Error(`L1 has another block ${number} than the settings name: see "crema op-sidecar restart"`);
    }
    const missing = newest.number - (newest.number > unsafe.number ? unsafe : safe).number;
    const blocks = await peers.blocks(newest.hash, Math.min(Number(missing), BLOCKS_AT_ONCE), signal);
    const oldest = blocks.at(-1);
    if (oldest === undefined || wanted !== this.#wanted) return;
    const parent = { number: oldest.number - 1n, hash: oldest.parent };
    const hasParent =
      parent.hash === this.#executed || (parent.number <= unsafe.number && (await engine.has(parent.hash, signal)));
    if (!hasParent) {
      if (wanted.length === BATCHES_MAX) throw new Error("too many are missing, so op-node has to get them from L1");
      wanted.push(parent);
      return;
    }
    // An op-node that is ahead on another branch keeps its head until confirmed blocks overtake it.
    if (unsafe.number > goal.number) await this.#execute(blocks);
    else await this.#deliver(blocks, newest.hash);
    wanted.pop();
  }

  /** `blocks` are ordered from the newest to the oldest. */
  async #deliver(blocks: readonly Payload[], newest: Hash): Promise<void> {
    const { opNode, signal } = this.#ports;
    for (const payload of blocks.toReversed()) if (fitsOpNode(payload)) await opNode.post(payload, signal);
    if (await this.#arrives(blocks, STUCK_MS)) return;
    // A block is too large for op-node, or its head is a block that was confirmed after the chain had left.
    await this.#execute(blocks);
    await adopt(this.#ports, newest, signal);
    if (!(await this.#arrives(blocks, RESET_MS))) throw new Error(`op-node does not take ${newest} as its head`);
  }

  async #execute(blocks: readonly Payload[]): Promise<void> {
    // After a failure, the client may have restarted and lost the earlier batches.
    this.#executed = undefined;
    for (const payload of blocks.toReversed()) await this.#ports.engine.execute(payload, this.#ports.signal);
    this.#executed = blocks[0]?.hash;
  }

  /** Resolves to whether op-node reaches the newest block, without its head standing still for `patienceMs`. */
  async #arrives([newest]: readonly Payload[], patienceMs: number): Promise<boolean> {
    const { opNode, clock, signal } = this.#ports;
    let last: Hash | undefined;
    for (let movedMs = clock.monotonicMs(); clock.monotonicMs() - movedMs < patienceMs;) {
      signal.throwIfAborted();
      // op-node has no head while it resets.
      const head = (await opNode.status(signal).catch(() => undefined))?.unsafe;
      if (newest === undefined || head?.hash === newest.hash || (head?.number ?? 0n) > newest.number) return true;
      if (head?.hash !== last) [last, movedMs] = [head?.hash, clock.monotonicMs()];
      await sleep(clock, POLL_MS, signal);
    }
    return false;
  }
}
