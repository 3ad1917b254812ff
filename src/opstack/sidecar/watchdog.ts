import { execFile } from "node:child_process";

import type { Hash } from "../../base/crypto/hash.ts";
import { GRACE_MS, type Problems } from "../../base/program/problems.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { Notifier } from "../../base/runtime/notifier.ts";
import { backoffMs, type Backoff } from "../../base/runtime/retry.ts";
import { isAborted } from "../../base/runtime/timeLimit.ts";
import type { References } from "../checks/references.ts";
import type { Confirmed } from "./confirmed.ts";
import type { Feeder } from "./feeder.ts";
import type { Halt } from "./halt.ts";
import type { Metrics } from "./metrics.ts";
import type { Offers } from "./offers.ts";
import type { OpNode, SyncStatus } from "./opNode.ts";
import type { RollCall } from "./rollCall.ts";

const POLL_MS = 500;
/** A sequencer is restarted if a block is due and it has offered none for this long. */
export const SILENCE_MS = 3_000;
/** `admin_stopSequencer` can hang until an old op-node is restarted, which takes some time. */
const RESTART_PAUSE_MS = 60_000;
const COMMAND_TIMEOUT_MS = 60_000;
/** op-node looks for the next L1 origin only when it starts a block, and its L1 node may be a few blocks behind. */
const REBUILD_BACKOFF: Backoff = { firstMs: 100, maxMs: 4_000 };
/** After this many, the L1 node is far behind, and building so often would only waste work. */
export const QUICK_REBUILDS = 20;
const SLOW_REBUILD_BACKOFF: Backoff = { firstMs: REBUILD_BACKOFF.maxMs, maxMs: 5 * 60_000 };
const CONTROLLING = "starting or stopping op-node's sequencer";

export interface WatchdogPorts {
  readonly opNode: OpNode;
  readonly confirmed: Confirmed;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly problems: Problems;
  readonly signal: AbortSignal;
  readonly blockTimeMs: number;
  readonly feeder: Feeder;
  readonly offers: Offers;
  readonly references: References;
  readonly halt: Halt;
  readonly rollCall: Pick<RollCall, "away">;
  readonly metrics: Metrics;
  /** Shell command that restarts op-node, if the operator has set one. */
  readonly restartCommand: string | undefined;
}

/** Keeps op-node's sequencer running, and only on top of the confirmed head. */
export class Watchdog {
  readonly #ports: WatchdogPorts;
  #heardMs: number;
  #restartedMs = -Infinity;
  /** When the current run of rejected blocks started. */
  #refusedMs: number | undefined;
  #head: Hash | undefined;
  #isStopping = false;
  readonly #stopping = new Notifier();
  /** Whether op-node has offered a block since its sequencer was last stopped. */
  #hasOffered = false;
  /** The attempts to get a block with the next L1 origin on one parent. */
  #rebuilds: { readonly parent: Hash; readonly count: number; readonly nextMs: number } | undefined;

  constructor(ports: WatchdogPorts) {
    this.#ports = ports;
    this.#heardMs = ports.clock.monotonicMs();
  }

  /** Records that op-node offered a block. */
  heard(): void {
    this.#hasOffered = true;
    this.#resetSilence();
  }

  #resetSilence(): void {
    this.#heardMs = this.#ports.clock.monotonicMs();
  }

  /** op-node stops its sequencer at once if it is told that it is not the leader. Otherwise it waits until a block of its own is the head. */
  get isStopping(): boolean {
    return this.#isStopping;
  }

  /** Resolves to undefined if the sequencer has to stop first, which op-node cannot do while it waits for an answer. */
  async unlessStopping<T>(answer: Promise<T>): Promise<T | undefined> {
    const control = new AbortController();
    try {
      return await Promise.race([answer, this.#stopping.wait({ signal: control.signal }).then(() => undefined)]);
    } finally {
      control.abort();
    }
  }

  /** Records that op-node's block was rejected. op-node keeps offering it until its sequencer is restarted. */
  refused(): void {
    this.#refusedMs ??= this.#ports.clock.monotonicMs();
  }

  async run(): Promise<void> {
    const { clock, signal, problems, references } = this.#ports;
    while (!isAborted(signal)) {
      const since = references.outdated.count;
      try {
        await this.#poll();
        problems.worked(CONTROLLING);
      } catch (error) {
        // A start fails whenever a block arrives at the same moment.
        if (!isAborted(signal)) problems.failed(CONTROLLING, error, GRACE_MS);
      }
      await references.outdated.wait({ signal, since, timeout: { clock, ms: POLL_MS } });
    }
  }

  async #poll(): Promise<void> {
    const { opNode, confirmed, signal, feeder, offers, halt, metrics, logger, clock } = this.#ports;
    const at = feeder.status;
    if (at === undefined || !confirmed.isCaughtUp) return;
    // While the chain is away, the operator decides which op-node builds, and that one may have no conductor.
    if (this.#ports.rollCall.away !== undefined) {
      this.#refusedMs = undefined;
      return;
    }
    const isActive = await opNode.isSequencing(signal);
    if (halt.isActive) {
      if (isActive) await this.#stop();
      return;
    }
    const isAtHead = at.unsafe.hash === confirmed.head.hash;
    if (!isActive) {
      if (!isAtHead) return;
      await opNode.startSequencer(at.unsafe.hash, signal);
      this.#resetSilence();
      logger.info("started op-node's sequencer", { head: at.unsafe.number });
      return;
    }
    if (isAtHead && this.#mustRebuild(at.unsafe.hash)) return this.#rebuild(at.unsafe.hash);
    if (this.#head !== at.unsafe.hash) this.#refusedMs = undefined;
    this.#head = at.unsafe.hash;
    const isRefused = clock.monotonicMs() - (this.#refusedMs ?? Infinity) > SILENCE_MS;
    const isOffering = offers.inFlight > 0;
    if (isOffering) this.#resetSilence();
    const isSilent = !isOffering && isAtHead && this.#isDue(at);
    if (!isSilent && !isRefused) return;
    const why = isRefused ? "its block was rejected" : "a block is overdue";
    logger.warn("op-node has to build another block; restarting its sequencer", { head: at.unsafe.number, why });
    this.#resetSilence();
    this.#refusedMs = undefined;
    await this.#stop();
    metrics.restarts.inc();
  }

  #mustRebuild(parent: Hash): boolean {
    const { references, clock } = this.#ports;
    if (!this.#hasOffered || !references.isOutdated(parent)) return false;
    const last = this.#rebuilds;
    return last?.parent !== parent || clock.monotonicMs() >= last.nextMs;
  }

  /** DERIVE-8: op-node chooses the L1 origin when it starts a block, and starts a new one only after a stop. */
  async #rebuild(parent: Hash): Promise<void> {
    const { opNode, confirmed, offers, metrics, clock, logger, signal } = this.#ports;
    const count = this.#rebuilds?.parent === parent ? this.#rebuilds.count + 1 : 1;
    const pauseMs =
      count < QUICK_REBUILDS
        ? backoffMs(REBUILD_BACKOFF, count)
        : backoffMs(SLOW_REBUILD_BACKOFF, count - QUICK_REBUILDS + 1);
    this.#rebuilds = { parent, count, nextMs: clock.monotonicMs() + pauseMs };
    logger.info("op-node has to build its block again, with the next L1 origin", { head: confirmed.head.number });
    metrics.rebuilds.inc();
    await this.#stop();
    this.#resetSilence();
    // The earlier block may have been confirmed meanwhile. The feeder would hold it back for seconds, because it is op-node's own,
    // but delivers it at once in answer to another offer.
    const { hash } = confirmed.head;
    if (hash === parent || offers.isOwn(hash)) await opNode.startSequencer(parent, signal);
  }

  /** Whether op-node's next block is long overdue. */
  #isDue({ unsafe }: SyncStatus): boolean {
    const { clock, blockTimeMs } = this.#ports;
    const lateMs = clock.wallMs() - (Number(unsafe.timestamp) * 1_000 + blockTimeMs);
    return lateMs > SILENCE_MS && clock.monotonicMs() - this.#heardMs > SILENCE_MS + blockTimeMs;
  }

  async #stop(): Promise<void> {
    const { opNode, signal, logger, clock, restartCommand } = this.#ports;
    this.#isStopping = true;
    this.#hasOffered = false;
    this.#stopping.notify();
    try {
      await opNode.stopSequencer(signal);
    } catch (error) {
      if (isAborted(signal) || clock.monotonicMs() - this.#restartedMs < RESTART_PAUSE_MS) return;
      this.#restartedMs = clock.monotonicMs();
      if (restartCommand === undefined) {
        logger.error("op-node's sequencer did not stop: restart op-node, or set restartCommand", { error });
        return;
      }
      logger.warn("op-node's sequencer did not stop; restarting op-node", { error });
      await run(restartCommand, signal).catch((failure: unknown) => {
        logger.error("the op-node restart command failed", { error: failure });
      });
    } finally {
      this.#isStopping = false;
    }
  }
}

function run(command: string, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    execFile("/bin/sh", ["-c", command], { signal, timeout: COMMAND_TIMEOUT_MS }, (error) => {
      if (error === null) resolve();
      else reject(new Error(error.message, { cause: error }));
    });
  });
}
