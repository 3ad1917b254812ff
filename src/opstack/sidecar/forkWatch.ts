import { PROBE_MS } from "../../base/program/problems.ts";
import { sleep, type Clock } from "../../base/runtime/clock.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { isAborted } from "../../base/runtime/timeLimit.ts";
import { activeUnknownForks, RollupConfigError } from "../checks/rollupConfig.ts";
import { forkNotices, type ForkNotice, type Role, type Schedule } from "../checks/schedule.ts";

/** A fork is scheduled weeks ahead, and a warning from back then would be hard to find. */
export const REMINDER_MS = 3_600_000;

export interface ForkWatchPorts {
  /** Asks op-node. */
  readonly read: (signal: AbortSignal) => Promise<Schedule>;
  readonly role: Role;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Follows op-node's fork schedule, which changes when op-node restarts with a new version or config. */
export class ForkWatch {
  readonly #ports: ForkWatchPorts;
  #schedule: Schedule | undefined;
  #warnedMs = -Infinity;

  constructor(ports: ForkWatchPorts) {
    this.#ports = ports;
  }

  get notices(): readonly ForkNotice[] {
    const { clock, role } = this.#ports;
    return this.#schedule === undefined ? [] : forkNotices(this.#schedule, clock.wallMs(), role);
  }

  /** Asks op-node, and logs what is new. */
  async read(signal: AbortSignal): Promise<Schedule> {
    const { read, clock, logger } = this.#ports;
    const schedule = await read(signal);
    const isNew = this.#schedule === undefined || !isSame(schedule, this.#schedule);
    this.#schedule = schedule;
    const forks = isNew ? activeUnknownForks(schedule.config, BigInt(Math.floor(clock.wallMs() / 1_000))) : [];
    if (forks.length > 0) logger.info("the chain runs forks that this version does not know", { forks });
    if (isNew || clock.monotonicMs() - this.#warnedMs >= REMINDER_MS) {
      this.#warnedMs = clock.monotonicMs();
      for (const { text, fork, outlook } of this.notices) logger.warn(text, { fork, outlook });
    }
    return schedule;
  }

  /** Resolves when op-node reports another schedule than `current`, or when the signal aborts. */
  async untilChanged(current: Schedule, signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#ports;
    let warnedMs = -Infinity;
    const keep = (error: unknown): Schedule => {
      // The feeder reports an op-node that does not respond.
      if (!(error instanceof RollupConfigError) || clock.monotonicMs() - warnedMs < REMINDER_MS) return current;
      warnedMs = clock.monotonicMs();
      logger.warn(`keeping op-node's previous fork schedule, because ${error.message}. Update Crema.`);
      return current;
    };
    for (;;) {
      await sleep(clock, PROBE_MS, signal);
      if (isAborted(signal)) return;
      const schedule = await this.read(signal).catch(keep);
      if (isSame(schedule, current)) continue;
      logger.info("op-node has a new rollup config; starting over with it");
      return;
    }
  }
}

function isSame(one: Schedule, other: Schedule): boolean {
  return JSON.stringify(one.answer) === JSON.stringify(other.answer) && one.interop?.reason === other.interop?.reason;
}
