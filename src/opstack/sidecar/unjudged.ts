import type { Clock } from "../../base/runtime/clock.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import type { Cause, Unknown } from "../checks/blockCheck.ts";
import type { Metrics } from "./metrics.ts";

/** While a block matters, it is checked again every few seconds. After this long, nobody is asking about it any more. */
export const DOUBT_AGE_MS_MAX = 15_000;
const REASON_LENGTH_MAX = 500;

/** A block that this sidecar could not judge. */
export interface Doubt {
  readonly block: bigint;
  readonly cause: Cause;
  readonly reason: string;
}

export interface UnjudgedPorts {
  readonly metrics: Metrics;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Tells the log, the metrics and the status about blocks that cannot be judged. */
export class Unjudged {
  readonly #ports: UnjudgedPorts;
  #last: (Doubt & { readonly atMs: number }) | undefined;

  constructor(ports: UnjudgedPorts) {
    this.#ports = ports;
  }

  /** Records that the time for a verdict has run out. */
  gaveUp(block: bigint, { cause = "other", reason: text }: Unknown): void {
    const { metrics, clock, logger } = this.#ports;
    const reason = text.slice(0, REASON_LENGTH_MAX);
    if (this.#last?.block !== block || this.#last.cause !== cause) metrics.unjudged.inc({ cause });
    this.#last = { block, cause, reason, atMs: clock.monotonicMs() };
    // Repeated warnings are recognized by their message, and a new cause must not be taken for one.
    logger.warn(`cannot judge a block (${cause})`, { block, reason });
  }

  /** DERIVE-10: records that a confirmed block was passed on although a part of it could not be checked. */
  trusted(block: bigint, { cause = "other", reason }: Unknown): void {
    const { metrics, logger } = this.#ports;
    metrics.trusted.inc({ cause });
    logger.warn("cannot judge a confirmed block in full; relying on the checkers' signatures", {
      block,
      cause,
      reason,
    });
  }

  /** The doubt that still holds something up, given the number of the last confirmed block that was checked. */
  above(checked: bigint): Doubt | undefined {
    const last = this.#last;
    const isRecent = last !== undefined && this.#ports.clock.monotonicMs() - last.atMs < DOUBT_AGE_MS_MAX;
    return isRecent && last.block > checked ? last : undefined;
  }
}
