import { mkdirSync, readFileSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";

import type { Clock } from "../../base/runtime/clock.ts";
import { codeOf, messageOf } from "../../base/runtime/errors.ts";
import { SetupError } from "../../base/runtime/exitCode.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { writeFileDurably } from "../../base/storage/durableFile.ts";

/** A block whose timestamp is this much later than a departure cannot have been signed before it, even with skewed clocks. */
export const DEPARTURE_MARGIN_MS = 5_000;

/** The record of a departure cannot be read. */
class DepartureError extends SetupError {
  override readonly name = "DepartureError";
}

export interface DeparturePorts {
  /** Null if the sidecar has no data directory. */
  readonly dataDir: string | null;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * LEAVE-2: the operator's word that the chain has left Crema, for when no settings can be published. It outlasts the process,
 * in the file `departure`.
 */
export class Departure {
  readonly #ports: DeparturePorts;
  readonly #file: string | undefined;
  #sinceMs: number | undefined;
  #control = new AbortController();

  /** Throws `DepartureError` if there is a record that cannot be read, because ignoring it could fork the chain. */
  constructor(ports: DeparturePorts) {
    this.#ports = ports;
    this.#file = ports.dataDir === null ? undefined : join(ports.dataDir, "departure");
    this.#sinceMs = this.#file === undefined ? undefined : load(this.#file);
  }

  /** When the chain left, in milliseconds since 1970. Undefined if it has not, or has returned. */
  get sinceMs(): number | undefined {
    return this.#sinceMs;
  }

  /** Aborts when the chain leaves. */
  get signal(): AbortSignal {
    return this.#control.signal;
  }

  /** Takes effect at once. Returns the reason if it will not survive a restart. */
  begin(): string | undefined {
    const { clock, logger } = this.#ports;
    this.#sinceMs = Math.floor(clock.wallMs());
    this.#control.abort();
    logger.warn("the chain has left Crema: no blocks are signed until it returns");
    if (this.#file === undefined) return "it has no dataDir";
    try {
      mkdirSync(dirname(this.#file), { recursive: true });
      writeFileDurably(this.#file, `${new Date(this.#sinceMs).toISOString()}\n`);
      return undefined;
    } catch (error) {
      return messageOf(error);
    }
  }

  /** Called with a time at which the chain is known to have been on Crema. */
  endIfBefore(timeMs: number): void {
    if (this.#sinceMs === undefined || this.#sinceMs >= timeMs) return;
    const { logger } = this.#ports;
    this.#sinceMs = undefined;
    this.#control = new AbortController();
    logger.info("the chain has returned to Crema");
    try {
      if (this.#file !== undefined) rmSync(this.#file, { force: true });
    } catch (error) {
      // After a restart, the namespace ends the departure again.
      logger.warn("the record of the departure could not be removed", { error });
    }
  }
}

function load(file: string): number | undefined {
  const advice = "If the chain is on Crema, delete the file";
  let text: string;
  try {
    text = readFileSync(file, "utf8");
  } catch (error) {
    // A sidecar runs even if its data directory is unusable. `begin` then says that nothing was recorded.
    if (["ENOENT", "ENOTDIR", "EACCES"].includes(codeOf(error) ?? "")) return undefined;
    throw new DepartureError(`${file} cannot be read: ${messageOf(error)}. ${advice}`);
  }
  const sinceMs = Date.parse(text.trim());
  if (Number.isNaN(sinceMs))
    throw new DepartureError(`${file} must hold the time when the chain left Crema. ${advice}`);
  return sinceMs;
}
