import type { Notifier } from "../src/base/runtime/notifier.ts";
import type { JobWorker } from "./backends/backend.ts";
import type { RelayerContext } from "./context.ts";
import type { KeyHolder } from "./keyHolder.ts";
import { openQueue, startWorker, type IntentQueue } from "./queue.ts";
import type { Intent } from "./tx/intent.ts";
import type { IntentStatus } from "./tx/intentStatus.ts";
import { FenceLostError } from "./tx/keyLock.ts";

const STORING = "storing calls";

/** One chain's queue, and the worker that offers its intents to the transaction manager while this process holds the key. */
export class Jobs {
  readonly #context: RelayerContext;
  readonly #key: KeyHolder;
  readonly #wakeup: Notifier;
  #queue: IntentQueue | undefined;
  #worker: JobWorker | undefined;

  /** `wakeup` is notified when the manager has a new intent to send. */
  constructor(context: RelayerContext, key: KeyHolder, wakeup: Notifier) {
    this.#context = context;
    this.#key = key;
    this.#wakeup = wakeup;
  }

  /** Undefined before `open`. The HTTP server already answers by then. */
  get queue(): IntentQueue | undefined {
    return this.#queue;
  }

  async open(): Promise<IntentQueue> {
    const { backend, ports, clock, logger } = this.#context;
    this.#queue = await openQueue(backend, ports.queue, clock, logger);
    return this.#queue;
  }

  /** Starts the worker, or resumes that of an earlier session. */
  async startWorker(): Promise<void> {
    if (this.#worker !== undefined) {
      await this.#worker.resume();
      return;
    }
    const { backend, ports, config, clock, logger, metrics } = this.#context;
    this.#worker = startWorker(backend, {
      clock,
      logger,
      queue: ports.queue,
      pollMs: config.pollMs,
      offer: (intent, askedAtMs) => this.#offer(intent, askedAtMs),
      ended: (kind, outcome) => metrics.jobEnded(kind, outcome),
    });
    await this.#worker.waitUntilReady();
  }

  async pauseWorker(): Promise<void> {
    await this.#worker?.pause(true);
  }

  /** A worker whose first request has failed never recovers, so the next session must get a new one. */
  async discardWorker(): Promise<void> {
    const worker = this.#worker;
    this.#worker = undefined;
    await worker?.close(true);
  }

  async close(): Promise<void> {
    await Promise.allSettled([this.#worker?.close(true), this.#queue?.close()]);
  }

  async #offer(intent: Intent, askedAtMs: number): Promise<IntentStatus> {
    const { failures } = this.#context;
    const { session } = this.#key;
    if (session === undefined) throw new Error("standing by");
    const status = await session.manager.offer(intent, askedAtMs).catch((error: unknown) => {
      if (!(error instanceof FenceLostError)) failures.failed(STORING, error);
      throw error;
    });
    failures.succeeded(STORING);
    if (status.kind === "planned") this.#wakeup.notify();
    return status;
  }
}
