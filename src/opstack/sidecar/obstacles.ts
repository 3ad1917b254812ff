import { GRACE_MS, Problems } from "../../base/program/problems.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import type { Logger } from "../../base/runtime/logger.ts";

/** What holds up op-node's own block. An obstacle becomes a problem only if it lasts, and ends when any block is confirmed. */
export class Obstacles {
  readonly #problems: Problems;

  constructor(logger: Logger, clock: Clock) {
    this.#problems = new Problems(logger, clock);
  }

  get problems(): readonly string[] {
    return this.#problems.all;
  }

  notConfirmed(cause: string): void {
    this.#problems.failed("confirming op-node's block", cause, GRACE_MS);
  }

  notSigned(checker: string, reason: string): void {
    this.#problems.failed(`getting the signature of ${checker}`, reason, GRACE_MS);
  }

  clear(): void {
    this.#problems.allWorked();
  }
}
