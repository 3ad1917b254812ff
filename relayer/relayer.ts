import { sleep, type Clock } from "../src/base/runtime/clock.ts";
import { Notifier } from "../src/base/runtime/notifier.ts";
import { timeLimit, withTimeout } from "../src/base/runtime/timeLimit.ts";
import { withoutRepeats } from "../src/base/runtime/withoutRepeats.ts";
import { Balance } from "./balance.ts";
import type { RelayerContext, RelayerOptions } from "./context.ts";
import { Failures } from "./failures.ts";
import { Jobs } from "./jobs.ts";
import { KeyHolder } from "./keyHolder.ts";
import type { HeadHints } from "./l1/headHints.ts";
import { Monitor, type RelayerStatus } from "./monitor.ts";
import { Operator } from "./operator.ts";
import type { IntentQueue } from "./queue.ts";
import { RoundLoop } from "./roundLoop.ts";
import { runSession, type Session } from "./session.ts";
import type { LevelStore } from "./tx/levelStore.ts";

const CLOSE_TIMEOUT_MS = 5_000;

/** A relayer for one chain. Call `start`, and later `stop`, once each. */
export class Relayer {
  readonly #context: RelayerContext;
  readonly #key: KeyHolder;
  readonly #jobs: Jobs;
  readonly #operator: Operator;
  readonly #rounds: RoundLoop;
  readonly #monitor: Monitor;
  /** Wakes the transaction manager for a new intent or a new block. */
  readonly #wakeup = new Notifier();
  readonly #stopping = new AbortController();
  #store: LevelStore | undefined;
  #hints: HeadHints | undefined;
  #loop: Promise<void> | undefined;

  constructor(options: RelayerOptions) {
    const context = {
      ...options,
      quietLogger: withoutRepeats(options.logger, options.clock),
      failures: new Failures(),
    };
    const key = new KeyHolder(context);
    const jobs = new Jobs(context, key, this.#wakeup);
    const operator = new Operator(key, jobs);
    const balance = new Balance(context);
    const rounds = new RoundLoop(context, operator, balance);
    this.#context = context;
    this.#key = key;
    this.#jobs = jobs;
    this.#operator = operator;
    this.#rounds = rounds;
    this.#monitor = new Monitor(context, { key, jobs, operator, balance, rounds });
  }

  /** Resolves when the queue and the outbox are open. Another relayer may still hold the key. */
  async start(): Promise<void> {
    const { ports } = this.#context;
    this.#store = await ports.openStore();
    const queue = await this.#jobs.open();
    this.#hints = ports.watchHeads(() => this.#wakeup.notify());
    this.#loop = this.#run(this.#store, queue);
  }

  /** Rejects on a fatal error, for example if another sender uses its key. */
  failed(): Promise<never> {
    return new Promise((_resolve, reject) => {
      this.#loop?.catch(reject);
    });
  }

  /** Finishes the current step, releases the key and closes everything. */
  async stop(): Promise<void> {
    const { logger, ports, backend, clock } = this.#context;
    this.#stopping.abort();
    this.#hints?.close();
    await this.#loop?.catch(() => undefined);
    await waitBriefly(clock, this.#jobs.close());
    await this.#store?.close();
    await waitBriefly(clock, backend.close());
    ports.close();
    logger.info("stopped");
  }

  isActive(): boolean {
    return this.#key.isActive();
  }

  drain(on: boolean): Promise<void> {
    return this.#operator.drain(on);
  }

  advance(): void {
    this.#operator.advance();
  }

  retry(): Promise<number> {
    return this.#operator.retry();
  }

  status(): Promise<RelayerStatus> {
    return this.#monitor.status();
  }

  measure(): Promise<void> {
    return this.#monitor.measure();
  }

  need(): string | undefined {
    return this.#monitor.need();
  }

  checkReady(): Promise<void> {
    return this.#monitor.checkReady();
  }

  /** Alternates between standing by and serving, until `stop`. */
  async #run(store: LevelStore, queue: IntentQueue): Promise<void> {
    const { config, logger, clock } = this.#context;
    const { signal } = this.#stopping;
    let wasStandby = false;
    while (!signal.aborted) {
      const session = this.#operator.isDraining ? undefined : await this.#key.acquire(store, signal);
      if (session === undefined) {
        const { isDraining } = this.#operator;
        const isStandby = isDraining || this.#key.refusal === undefined;
        if (isStandby && !wasStandby)
          logger.info(isDraining ? "drained" : "standing by: another replica holds the key");
        wasStandby = isStandby;
        await sleep(clock, Math.min(config.pollMs, config.lockTtlMs / 4));
        continue;
      }
      wasStandby = false;
      await this.#serve(session, queue);
      const released = session.lock.release().catch(() => undefined);
      await waitBriefly(clock, released);
      if (this.#key.refusal !== undefined) await sleep(clock, config.pollMs);
    }
  }

  /** Runs the worker, the rounds and the transaction manager until the key is lost or no longer wanted. */
  async #serve(session: Session, queue: IntentQueue): Promise<void> {
    const { config, failures, clock, quietLogger } = this.#context;
    const { signal } = this.#stopping;
    try {
      await this.#jobs.startWorker();
    } catch (error) {
      quietLogger.warn("failed to start the queue's worker", { error });
      this.#key.endSession(error);
      await this.#jobs.discardWorker();
      return;
    }
    const serving = timeLimit(clock, undefined, signal);
    const rounds = this.#rounds.run(session, queue, serving.signal);
    const isOver = (): boolean => signal.aborted || (this.#operator.isDraining && isIdle(session));
    await runSession(session, isOver, {
      pollMs: config.pollMs,
      wakeup: this.#wakeup,
      failures,
      clock,
      logger: quietLogger,
    });
    this.#key.endSession();
    serving.end();
    await this.#jobs.pauseWorker();
    await rounds;
  }
}

/** Whether no transaction is pending. */
function isIdle({ outbox }: Session): boolean {
  return outbox.slots().every(({ status }) => status !== "pending");
}

/** Stops waiting for `work` after a while, so that an unreachable server cannot block shutdown. */
async function waitBriefly(clock: Clock, work: Promise<void>): Promise<void> {
  const timeout = new Error("closing took too long");
  try {
    await withTimeout({ clock, ms: CLOSE_TIMEOUT_MS, error: () => timeout }, () => work);
  } catch (error) {
    if (error !== timeout) throw error;
  }
}
