import { toError } from "./errors.ts";
import type { Logger } from "./logger.ts";

/** The lifetime of a service that works in stages, one at a time. The first error in its background work stops it. */
export class Supervisor {
  readonly #logger: Logger;
  readonly #onFatal: ((error: Error) => void) | undefined;
  readonly #stopped = new AbortController();
  #stage = new AbortController();

  constructor(logger: Logger, onFatal?: (error: Error) => void) {
    this.#logger = logger;
    this.#onFatal = onFatal;
    // This is the first listener, so the stage ends before anything that it uses is closed.
    this.signal.addEventListener("abort", () => this.endStage(), { once: true });
  }

  /** Aborts when the service stops. */
  get signal(): AbortSignal {
    return this.#stopped.signal;
  }

  /** Aborts when the current stage has to end. */
  get stage(): AbortSignal {
    return this.#stage.signal;
  }

  /** Ends the previous stage, and with it any background work that it started. */
  beginStage(): AbortSignal {
    this.endStage();
    this.#stage = new AbortController();
    if (this.signal.aborted) this.endStage();
    return this.stage;
  }

  /** A `fault` becomes the reason of the stage's signal. */
  endStage(fault?: Error): void {
    this.#stage.abort(fault);
  }

  stop(): void {
    this.#stopped.abort();
  }

  /** Stops the service and reports the error, unless it has stopped already. */
  fail(error: unknown): void {
    if (this.signal.aborted) return;
    const fault = toError(error);
    this.#logger.error("stopping after a fatal error", { error: fault });
    this.stop();
    this.#onFatal?.(fault);
  }

  /** Watches work that nobody awaits. */
  guard(work: Promise<void>): void {
    work.catch((error: unknown) => this.fail(error));
  }
}
