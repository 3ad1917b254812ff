import { formatEther } from "ethers";

import { toHex } from "../src/codec/hex.ts";
import { sleep, type CancelTimer, type Clock } from "../src/runtime/clock.ts";
import { messageOf } from "../src/runtime/errors.ts";
import type { Logger } from "../src/runtime/logger.ts";
import type { Random } from "../src/runtime/random.ts";
import { withoutRepeats } from "../src/runtime/withoutRepeats.ts";
import type { Ports } from "./assemble.ts";
import type { JobWorker, QueueBackend } from "./backends/backend.ts";
import type { RelayerConfig } from "./config.ts";
import { PRIORITY, toIntent } from "./duties/drafts.ts";
import type { State } from "./duties/duty.ts";
import { Failures } from "./failures.ts";
import type { HeadHints } from "./l1/headHints.ts";
import { dailyCost } from "./metrics/dailyCost.ts";
import type { Metrics } from "./metrics/metrics.ts";
import { openQueue, startWorker, type IntentQueue } from "./queue.ts";
import { Rounds, type Put } from "./round.ts";
import { openSession, runSession, type Session } from "./session.ts";
import { createSources } from "./sources.ts";
import { refuseForeignSender } from "./tx/foreignSender.ts";
import { FenceLostError } from "./tx/keyLock.ts";
import type { LevelStore } from "./tx/levelStore.ts";
import { neededAgain } from "./tx/neededAgain.ts";
import type { TxLimits } from "./tx/txManager.ts";
import { createWakeup, type Wakeup } from "./wakeup.ts";

export interface RelayerOptions {
  readonly config: RelayerConfig;
  readonly ports: Ports;
  readonly backend: QueueBackend;
  readonly metrics: Metrics;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** Nodes reject a replacement that raises its fees by less than 10%. */
const BUMP_PERCENT = 15n;
const LOST_AFTER_BLOCKS = 3;
const LOST_AFTER_MS = 60_000;
const BALANCE_EVERY_MS = 30_000;
/** A relayer without a successful round for this long is not ready. */
const IDLE_MS = 120_000;
const CLOSE_TIMEOUT_MS = 5_000;
const ROUND = "reading the contracts";
const STORING = "storing calls";
const BALANCE = "reading the balance";

export interface RelayerStatus {
  readonly address: string;
  readonly queue: string;
  readonly role: "active" | "standby";
  readonly draining: boolean;
  /** Undefined before the first round. */
  readonly l1: { readonly height: string; readonly epoch: string; readonly committee: string } | undefined;
  readonly finalized: { readonly height: string; readonly epoch: string } | undefined;
  /** The daily cost of the relayer's transactions. */
  readonly costPerDay: { readonly ether: string; readonly gas: string; readonly transactions: number };
  readonly endpoints: readonly object[];
  readonly transactions: Readonly<Record<string, number>>;
  readonly jobs: Readonly<Record<string, number>>;
}

/** A relayer for one chain. Call `start`, and later `stop`, once each. */
export class Relayer {
  readonly #options: RelayerOptions;
  readonly #owner: string;
  readonly #wakeup: Wakeup;
  /** Suppresses repeats, because the loops would otherwise log the same warning in every round. */
  readonly #logger: Logger;
  readonly #failures = new Failures();
  #queue: IntentQueue | undefined;
  #worker: JobWorker | undefined;
  #store: LevelStore | undefined;
  #session: Session | undefined;
  /** The state in the last round. */
  #state: State | undefined;
  #fence = 0;
  #stopped = false;
  #draining = false;
  #isKeyChecked = false;
  #isAdvanceAsked = false;
  /** The error from the last failed attempt to acquire the key. */
  #refusal: unknown;
  #balance: bigint | undefined;
  /** When the last round succeeded, or when the key was acquired if that was later. */
  #decidedMs = 0;
  #hints: HeadHints | undefined;
  #loop: Promise<void> = Promise.resolve();

  constructor(options: RelayerOptions) {
    this.#options = options;
    this.#owner = toHex(options.random.bytes(16));
    this.#wakeup = createWakeup(options.clock);
    this.#logger = withoutRepeats(options.logger, options.clock);
  }

  /** Resolves when the queue and the outbox are open. Another relayer may still hold the key. */
  async start(): Promise<void> {
    const { backend, ports, clock, logger } = this.#options;
    this.#store = await ports.openStore();
    this.#queue = await openQueue(backend, ports.queue, clock, logger);
    this.#hints = ports.watchHeads(() => {
      this.#wakeup.notify();
    });
    this.#loop = this.#run(this.#store, this.#queue);
  }

  /** Rejects on a fatal error, for example if another sender uses its key. */
  failed(): Promise<never> {
    return new Promise((_resolve, reject) => {
      this.#loop.catch(reject);
    });
  }

  /** Finishes the current step, releases the key and closes everything. */
  async stop(): Promise<void> {
    const { logger, ports, backend, clock } = this.#options;
    this.#stopped = true;
    this.#hints?.close();
    await this.#loop.catch(() => undefined);
    await withTimeout(clock, Promise.allSettled([this.#worker?.close(true), this.#queue?.close()]), CLOSE_TIMEOUT_MS);
    await this.#store?.close();
    await withTimeout(clock, backend.close(), CLOSE_TIMEOUT_MS);
    ports.close();
    logger.info("stopped");
  }

  isActive(): boolean {
    return this.#session?.lock.held() ?? false;
  }

  /** Stops accepting work, finishes pending transactions and releases the key. Pass `false` to resume. */
  async drain(on: boolean): Promise<void> {
    this.#draining = on;
    if (!on) return;
    await this.#queue?.drain();
    for (const { intent } of this.#session?.outbox.intents() ?? []) {
      if (this.#session?.manager.status(intent.id)?.kind === "planned") {
        await this.#session.manager.withdraw(intent.id, "drained");
      }
    }
  }

  /** Makes the next round post the newest block, regardless of the policy. */
  advance(): void {
    this.#isAdvanceAsked = true;
  }

  /** Retries failed jobs and reverted transactions, and returns how many there were. */
  async retry(): Promise<number> {
    const jobs = (await this.#queue?.retryFailed()) ?? 0;
    const reverted = this.#session?.outbox.intents().filter(({ state }) => state === "reverted") ?? [];
    for (const { intent } of reverted) await this.#session?.manager.retry(intent.id);
    return jobs + reverted.length;
  }

  async status(): Promise<RelayerStatus> {
    const { ports, backend, clock } = this.#options;
    const { client, final } = this.#state ?? {};
    const { wei, gas, transactions: count } = dailyCost(this.#session?.outbox.slots() ?? [], clock.wallMs());
    const newest = final?.[0]?.header;
    const transactions: Record<string, number> = {};
    for (const { intent } of this.#session?.outbox.intents() ?? []) {
      const kind = this.#session?.manager.status(intent.id)?.kind ?? "unknown";
      transactions[kind] = (transactions[kind] ?? 0) + 1;
    }
    return {
      address: ports.signer.address,
      queue: backend.kind,
      role: this.isActive() ? "active" : "standby",
      draining: this.#draining,
      l1: client && {
        height: String(client.height),
        epoch: String(client.epoch),
        committee: String(client.committee),
      },
      finalized: newest && { height: String(newest.height), epoch: String(newest.epoch) },
      costPerDay: { ether: formatEther(wei), gas: gas.toString(), transactions: count },
      endpoints: ports.l1Client.endpoints.health(),
      transactions,
      jobs: (await this.#queue?.counts().catch(() => undefined)) ?? {},
    };
  }

  /** Updates the gauges. */
  async measure(): Promise<void> {
    const { metrics, clock, ports } = this.#options;
    metrics.role(this.isActive(), this.#draining);
    metrics.progress(this.#state, clock.wallMs());
    if (this.#session !== undefined) metrics.cost(dailyCost(this.#session.outbox.slots(), clock.wallMs()));
    metrics.endpoints(ports.l1Client.endpoints.health());
    const counts = this.#options.backend.ping().then(() => this.#queue?.counts());
    metrics.jobs(await counts.catch(() => undefined));
  }

  /** Describes what the operator must do before the relayer can work, or returns undefined. */
  need(): string | undefined {
    const { address } = this.#options.ports.signer;
    return this.#balance === 0n ? `the account ${address} has no ether: send it some` : undefined;
  }

  /** Rejects with the reason if the relayer cannot do its work. */
  async checkReady(): Promise<void> {
    const { backend, ports, clock } = this.#options;
    const need = this.need();
    if (need !== undefined) throw new Error(need);
    await backend.ping().catch((error: unknown) => {
      throw new Error(`the queue is not accepting jobs: ${messageOf(error)}`, { cause: error });
    });
    await ports.l1Client.endpoints.head();
    if (this.#refusal !== undefined) throw new Error(`failed to acquire the key lock: ${messageOf(this.#refusal)}`);
    if (!this.isActive()) return;
    const failing = this.#failures.describe();
    if (failing !== undefined) throw new Error(failing);
    if (clock.monotonicMs() - this.#decidedMs > IDLE_MS)
      throw new Error("no round has succeeded for two minutes: see the log");
  }

  async #run(store: LevelStore, queue: IntentQueue): Promise<void> {
    const { config, logger, clock } = this.#options;
    let wasStandby = false;
    while (!this.#stopped) {
      const session = this.#draining ? undefined : await this.#take(store);
      if (session === undefined) {
        const isStandby = this.#draining || this.#refusal === undefined;
        if (isStandby && !wasStandby)
          logger.info(this.#draining ? "drained" : "standing by: another replica holds the key");
        wasStandby = isStandby;
        await sleep(clock, Math.min(config.pollMs, config.lockTtlMs / 4));
        continue;
      }
      wasStandby = false;
      this.#fence = Math.max(this.#fence, session.lock.fence);
      await this.#refuseForeignSender(session);
      this.#decidedMs = clock.monotonicMs();
      await this.#serve(session, queue);
      const released = session.lock.release().catch(() => undefined);
      await withTimeout(clock, released, CLOSE_TIMEOUT_MS);
      if (this.#refusal !== undefined) await sleep(clock, config.pollMs);
    }
  }

  /** Runs the worker, the rounds and the transaction manager until the key is lost or no longer wanted. */
  async #serve(session: Session, queue: IntentQueue): Promise<void> {
    const failures = this.#failures;
    this.#session = session;
    try {
      await this.#startWorker();
    } catch (error) {
      // A worker whose first request has failed never recovers, so the next session gets a new one.
      this.#logger.warn("failed to start the queue's worker", { error });
      const worker = this.#worker;
      [this.#session, this.#worker, this.#refusal] = [undefined, undefined, error];
      await worker?.close(true);
      return;
    }
    const rounds = this.#decide(session, queue);
    const isOver = (): boolean => this.#stopped || (this.#draining && isIdle(session));
    const { pollMs } = this.#options.config;
    await runSession(session, isOver, { pollMs, wakeup: this.#wakeup, failures, logger: this.#logger });
    this.#session = undefined;
    await this.#worker?.pause(true);
    await rounds;
  }

  /** Runs only once, before this process sends its first transaction. */
  async #refuseForeignSender({ outbox, lock }: Session): Promise<void> {
    if (this.#isKeyChecked) return;
    const { config, ports, clock, logger } = this.#options;
    const { chain, signer } = ports;
    const times = { pollMs: config.pollMs, patienceMs: config.bumpAfterMs };
    const stopped = (): boolean => this.#stopped || !lock.held();
    try {
      const { address } = signer;
      this.#isKeyChecked = await refuseForeignSender({ chain, address, outbox, clock, logger, ...times, stopped });
    } catch (error) {
      await lock.release().catch(() => undefined);
      throw error;
    }
  }

  async #take(store: LevelStore): Promise<Session | undefined> {
    const { backend, ports, config, metrics, clock, logger } = this.#options;
    const { lockTtlMs } = config;
    const limits = txLimits(config);
    const owner = this.#owner;
    try {
      const shared = { backend, store, ports, limits, owner, lockTtlMs, clock, logger };
      const session = await openSession({ ...shared, observer: metrics, failures: this.#failures }, this.#fence);
      this.#refusal = undefined;
      return session;
    } catch (error) {
      this.#refusal = error;
      this.#logger.warn("failed to acquire the key lock", { error });
      return undefined;
    }
  }

  /** The worker runs while this process holds the key. */
  async #startWorker(): Promise<void> {
    if (this.#worker !== undefined) {
      await this.#worker.resume();
      return;
    }
    const { backend, ports, config, clock, logger, metrics } = this.#options;
    this.#worker = startWorker(backend, {
      clock,
      logger,
      queue: ports.queue,
      pollMs: config.pollMs,
      offer: async (intent, askedAtMs) => {
        if (this.#session === undefined) throw new Error("standing by");
        const status = await this.#session.manager.offer(intent, askedAtMs).catch((error: unknown) => {
          if (!(error instanceof FenceLostError)) this.#failures.failed(STORING, error);
          throw error;
        });
        this.#failures.succeeded(STORING);
        if (status.kind === "planned") this.#wakeup.notify();
        return status;
      },
      ended: (kind, outcome) => {
        metrics.jobEnded(kind, outcome);
      },
    });
    await this.#worker.waitUntilReady();
  }

  /** Runs rounds and queues the resulting calls for as long as this process holds the key. */
  async #decide(session: Session, queue: IntentQueue): Promise<void> {
    const failures = this.#failures;
    const { config, clock, metrics, ports } = this.#options;
    const sources = createSources(ports, config, session, this.#logger, () => this.#isAdvanceAsked);
    const rounds = new Rounds(sources, ports.createDuties(sources), failures);
    const put = putInto(queue, session, ports.chain.chainId);
    let balanceAtMs = -Infinity;
    while (!this.#stopped && this.#session === session) {
      try {
        if (!this.#draining) {
          const isAsked = this.#isAdvanceAsked;
          this.#state = await rounds.run(put);
          if (isAsked && rounds.hasDecidedPost()) this.#isAdvanceAsked = false;
        }
        failures.succeeded(ROUND);
        this.#decidedMs = clock.monotonicMs();
        metrics.round();
        metrics.progress(this.#state, clock.wallMs());
      } catch (error) {
        failures.failed(ROUND, error);
        this.#logger.warn("a round failed", { error });
      }
      if (clock.monotonicMs() - balanceAtMs >= BALANCE_EVERY_MS && (await this.#readBalance())) {
        balanceAtMs = clock.monotonicMs();
      }
      await sleep(clock, config.pollMs);
    }
  }

  /** Returns whether it succeeded. */
  async #readBalance(): Promise<boolean> {
    const { metrics, ports } = this.#options;
    const { address } = ports.signer;
    try {
      this.#balance = await ports.chain.balance(address);
    } catch (error) {
      this.#failures.failed(BALANCE, error);
      this.#logger.warn(`${BALANCE} failed and will be retried`, { error });
      return false;
    }
    this.#failures.succeeded(BALANCE);
    metrics.balance(this.#balance);
    if (this.#balance === 0n) this.#logger.warn("the account has no ether", { address });
    return true;
  }
}

/** Queues calls. Rejects if the sender has given up on one that later checkpoints depend on, so that it is reported. */
function putInto(queue: IntentQueue, { outbox }: Session, chainId: bigint): Put {
  return async (draft, { head }) => {
    const intent = neededAgain(outbox, chainId, toIntent(chainId, draft), head.number);
    await queue.put(intent);
    const record = outbox.intent(intent.id);
    if (draft.priority > PRIORITY.handover) return;
    if (record?.state === "reverted") throw new Error(`${intent.label} ${record.reason}: run the command "retry"`);
    if (record?.state === "dropped" && record.verdict === "unrecoverable") {
      throw new Error(`the chain refuses ${intent.label}: ${record.reason}`);
    }
  };
}

/** Whether no transaction is pending. */
function isIdle({ outbox }: Session): boolean {
  return outbox.slots().every(({ status }) => status !== "pending");
}

export function txLimits(config: RelayerConfig): TxLimits {
  return {
    fees: {
      minTipPerGas: config.minTipGwei,
      maxTipPerGas: config.maxTipGwei,
      bumpPercent: BUMP_PERCENT,
      ceilingPerGas: config.feeCeilingGwei,
      urgentCeilingPerGas: config.urgentFeeCeilingGwei,
    },
    times: {
      bumpAfterMs: config.bumpAfterMs,
      rebroadcastAfterMs: config.rebroadcastAfterMs,
      lostAfterBlocks: LOST_AFTER_BLOCKS,
      lostAfterMs: LOST_AFTER_MS,
    },
    maxInFlight: 1,
    gasMarginPercent: BigInt(config.gasMarginPercent),
    retryAfterMs: config.pollMs * 2,
  };
}

/** Waits at most `timeoutMs` for the work, so that an unreachable server cannot block shutdown. */
async function withTimeout(clock: Clock, work: Promise<unknown>, timeoutMs: number): Promise<void> {
  let cancel: CancelTimer = () => undefined;
  const timeout = new Promise<void>((resolve) => (cancel = clock.setTimer(timeoutMs, resolve)));
  await Promise.race([work, timeout]);
  cancel();
}
