import type { Logger } from "../../base/runtime/logger.ts";
import type { Metrics } from "./metrics.ts";

/** CHAIN-3: a halted sidecar signs and forwards no blocks. A halt outlasts a session, and only the chain's owner can end it. */
export class Halt {
  readonly #metrics: Metrics;
  readonly #logger: Logger;
  #cause: { readonly reason: string; readonly serial: number } | undefined;

  constructor(metrics: Metrics, logger: Logger) {
    this.#metrics = metrics;
    this.#logger = logger;
  }

  get isActive(): boolean {
    return this.#cause !== undefined;
  }

  /** Undefined unless the sidecar has halted. */
  get reason(): string | undefined {
    return this.#cause?.reason;
  }

  /** `serial` is that of the settings in force. If the sidecar has halted already, the first reason stays. */
  begin(reason: string, serial: number): void {
    if (this.#cause !== undefined) return;
    this.#cause = { reason, serial };
    this.#metrics.halted.set(1);
    this.#logger.error(
      "halted: no blocks are signed or forwarded until the owner publishes settings with a block to continue from",
      { reason },
    );
  }

  /**
   * CHAIN-5: called for settings that name a block to continue from. They must be newer than the halt, because a new session
   * reads old settings again.
   */
  endIfOlderThan(serial: number): void {
    if (this.#cause === undefined || serial <= this.#cause.serial) return;
    this.#cause = undefined;
    this.#metrics.halted.set(0);
    this.#logger.info("the owner has named the block to continue from", { serial });
  }
}
