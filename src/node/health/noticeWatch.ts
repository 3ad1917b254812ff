import type { CancelTimer, Clock } from "../../base/runtime/clock.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { NO_NOTICES, type Notices } from "../../l1/staking/notices.ts";
import type { Height } from "../../protocol/scalars.ts";
import { ruleDate } from "./ruleDate.ts";

/** An operator has a week to answer, and providers charge for each request. */
export const NOTICES_MS = 300_000;
/** How soon to look again while the node does not know its validator, or after a failure. */
export const NOTICES_AGAIN_MS = 10_000;

export interface NoticeWatchPorts {
  /** Undefined until the node has found its key on L1. */
  readonly validator: () => bigint | undefined;
  readonly read: (validator: bigint) => Promise<Notices>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** WORK-7: tells the operator what L1 holds against this node's validator. None of it keeps the node from being ready. */
export class NoticeWatch {
  readonly #ports: NoticeWatchPorts;
  #validator: bigint | undefined;
  #notices = NO_NOTICES;
  #failure: string | undefined;
  #cancel: CancelTimer;
  #isStopped = false;

  constructor(ports: NoticeWatchPorts) {
    this.#ports = ports;
    this.#cancel = ports.clock.setTimer(NOTICES_AGAIN_MS, () => void this.#look());
  }

  get notices(): Notices {
    return this.#notices;
  }

  warnings(): readonly string[] {
    const { withheld, removableAtMs, newKeyAtMs } = this.#notices;
    const id = String(this.#validator);
    return [
      removableAtMs !== undefined &&
        `This validator proposed no block in a whole committee, and can lose its seat from ${ruleDate(removableAtMs)}. To keep it, get the node voting, or run \`crema validator answer --validator ${id}\`.`,
      withheld > 0 &&
        `${String(Math.ceil(withheld * 100))}% of this validator's pay is withheld, because it missed its turns as leader. See docs/runbook/CremaPayWithheld.md.`,
      newKeyAtMs !== undefined &&
        `Committees get a new voting key for this validator from ${ruleDate(newKeyAtMs)}. Keep the old key until one of them has taken over. If you did not set it, the operator's account is in other hands: warn your delegators.`,
      this.#failure,
    ].filter((text) => typeof text === "string");
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel();
  }

  async #look(): Promise<void> {
    const { validator, read, clock, logger } = this.#ports;
    const id = (this.#validator = validator());
    try {
      if (id !== undefined) this.#notices = await read(id);
      this.#failure = undefined;
    } catch (error) {
      if (this.#failure === undefined && !this.#isStopped)
        logger.warn("cannot read the validator's attendance", { error });
      this.#failure = "The validator's attendance could not be read from L1, so a warning about it may be missing.";
    }
    if (this.#isStopped) return;
    const isRead = id !== undefined && this.#failure === undefined;
    this.#cancel = clock.setTimer(isRead ? NOTICES_MS : NOTICES_AGAIN_MS, () => void this.#look());
  }
}

/** The text has no countdown, because every change of a warning is logged. */
export function retirementWarnings(lastHeight: Height | undefined, height: Height): readonly string[] {
  if (lastHeight === undefined || height >= lastHeight) return [];
  return [`This deployment ends with block ${String(lastHeight)}. See docs/operating/new-contracts.md.`];
}
