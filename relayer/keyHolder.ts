import { toHex } from "../src/base/codec/hex.ts";
import type { RelayerContext } from "./context.ts";
import { openSession, type Session } from "./session.ts";
import { refuseForeignSender } from "./tx/foreignSender.ts";
import type { LevelStore } from "./tx/levelStore.ts";
import { txLimits } from "./txLimits.ts";

/** Acquires the right to send with the relayer's key, and knows whether this process has it. */
export class KeyHolder {
  readonly #context: RelayerContext;
  /** Tells this process's lock from those of other replicas. */
  readonly #owner: string;
  /** The highest fencing token that this process has held. */
  #fence = 0;
  #isKeyChecked = false;
  #session: Session | undefined;
  #acquiredAtMs = 0;
  #refusal: unknown;

  constructor(context: RelayerContext) {
    this.#context = context;
    this.#owner = toHex(context.random.bytes(16));
  }

  /** Undefined while the relayer stands by. */
  get session(): Session | undefined {
    return this.#session;
  }

  get acquiredAtMs(): number {
    return this.#acquiredAtMs;
  }

  /** The error that ended the last attempt. Undefined if it succeeded, or if another replica holds the key. */
  get refusal(): unknown {
    return this.#refusal;
  }

  isActive(): boolean {
    return this.#session?.lock.held() ?? false;
  }

  /** Begins a session if the lock can be had. Rejects with `KeyInUseError` if a sender without the lock uses the key. */
  async acquire(store: LevelStore, stopping: AbortSignal): Promise<Session | undefined> {
    const session = await this.#takeLock(store);
    if (session === undefined) return undefined;
    this.#fence = Math.max(this.#fence, session.lock.fence);
    await this.#refuseForeignSender(session, stopping);
    this.#acquiredAtMs = this.#context.clock.monotonicMs();
    this.#session = session;
    return session;
  }

  /** Ends the session, because of `refusal` if one is given. The caller releases the lock once its work has stopped. */
  endSession(refusal?: unknown): void {
    this.#session = undefined;
    this.#refusal = refusal;
  }

  async #takeLock(store: LevelStore): Promise<Session | undefined> {
    const { backend, ports, config, metrics, failures, clock, logger, quietLogger } = this.#context;
    const options = {
      backend,
      store,
      ports,
      limits: txLimits(config),
      observer: metrics,
      failures,
      owner: this.#owner,
      lockTtlMs: config.lockTtlMs,
      clock,
      logger,
    };
    try {
      const session = await openSession(options, this.#fence);
      this.#refusal = undefined;
      return session;
    } catch (error) {
      this.#refusal = error;
      quietLogger.warn("failed to acquire the key lock", { error });
      return undefined;
    }
  }

  /** KEY-1: runs only once, before this process sends its first transaction. */
  async #refuseForeignSender({ outbox, lock }: Session, stopping: AbortSignal): Promise<void> {
    if (this.#isKeyChecked) return;
    const { config, ports, clock, logger } = this.#context;
    try {
      this.#isKeyChecked = await refuseForeignSender({
        chain: ports.chain,
        address: ports.signer.address,
        outbox,
        clock,
        logger,
        pollMs: config.pollMs,
        patienceMs: config.bumpAfterMs,
        stopped: () => stopping.aborted || !lock.held(),
      });
    } catch (error) {
      await lock.release().catch(() => undefined);
      throw error;
    }
  }
}
