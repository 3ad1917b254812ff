import type { Clock } from "../src/base/runtime/clock.ts";
import type { Logger } from "../src/base/runtime/logger.ts";
import type { Notifier } from "../src/base/runtime/notifier.ts";
import { L1UnavailableError } from "../src/l1/rpc/l1Errors.ts";
import type { Ports } from "./assemble.ts";
import type { QueueBackend } from "./backends/backend.ts";
import type { Failures } from "./failures.ts";
import { FenceLostError, localLock, takeRedisLock, type KeyLock } from "./tx/keyLock.ts";
import type { LevelStore } from "./tx/levelStore.ts";
import { Outbox, OutboxBrokenError } from "./tx/outbox.ts";
import { TxManager, type TxLimits, type TxObserver } from "./tx/txManager.ts";

const SENDING = "sending transactions";
const BROADCASTING = "broadcasting";

/** Outcomes of a broadcast that no other fee can cure. */
const BLOCKED: ReadonlyMap<string, string> = new Map([
  ["unfunded", "the account has too little ether"],
  ["unreached", "no endpoint accepts the transaction"],
]);

/** The time during which this process holds the key. */
export interface Session {
  readonly outbox: Outbox;
  readonly manager: TxManager;
  readonly lock: KeyLock;
}

export interface SessionOptions {
  readonly backend: QueueBackend;
  readonly store: LevelStore;
  readonly ports: Pick<Ports, "chain" | "signer" | "classify">;
  readonly limits: TxLimits;
  readonly observer: TxObserver;
  readonly failures: Failures;
  readonly owner: string;
  readonly lockTtlMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Acquires the key, or returns undefined if another relayer holds it. `lowestFence` is the highest fencing token that
 * this process has held.
 */
export async function openSession(options: SessionOptions, lowestFence: number): Promise<Session | undefined> {
  const { backend, ports, limits, clock, logger } = options;
  const { chain, signer, classify } = ports;
  const observer = notingBroadcasts(options.observer, options.failures);
  const lock = await takeLock(options, lowestFence);
  if (lock === undefined) return undefined;
  try {
    // Write to Redis first. If the lock is lost, Redis rejects the transaction before it reaches the disk.
    const outbox = await Outbox.open([...(lock.store === undefined ? [] : [lock.store]), options.store]);
    const manager = new TxManager({ chain, signer, outbox, lock, clock, logger, observer, classify }, limits);
    logger.info("key lock acquired", { address: signer.address, fence: lock.fence, queue: backend.kind });
    return { outbox, manager, lock };
  } catch (error) {
    await lock.release().catch(() => undefined);
    throw error;
  }
}

/** A broadcast that fails does not fail the manager's round, so it is counted here. */
export function notingBroadcasts(observer: TxObserver, failures: Failures): TxObserver {
  return {
    ...observer,
    broadcast: (outcome) => {
      observer.broadcast(outcome);
      const reason = BLOCKED.get(outcome);
      if (reason === undefined) failures.succeeded(BROADCASTING);
      else failures.failed(BROADCASTING, reason);
    },
    updated: (view, slots) => {
      observer.updated(view, slots);
      if (slots.every(({ status }) => status !== "pending")) failures.succeeded(BROADCASTING);
    },
  };
}

async function takeLock(options: SessionOptions, lowestFence: number): Promise<KeyLock | undefined> {
  const { backend, ports, owner, lockTtlMs: ttlMs, clock, logger } = options;
  if (backend.redis === undefined) return localLock;
  const name = `${ports.chain.chainId.toString()}:${ports.signer.address.toLowerCase()}`;
  return takeRedisLock({ redis: backend.redis, name, owner, ttlMs, clock, logger }, lowestFence);
}

export interface Pacing {
  readonly pollMs: number;
  readonly wakeup: Notifier;
  readonly failures: Failures;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Runs the transaction manager every `pollMs`, or sooner if notified, until `stopped` or until the key is lost. */
export async function runSession(
  { manager }: { readonly manager: Pick<TxManager, "tick"> },
  stopped: () => boolean,
  { pollMs, wakeup, failures, clock, logger }: Pacing,
): Promise<void> {
  while (!stopped()) {
    // A notification during the tick may come too late for it, and must not wait for the next poll.
    const since = wakeup.count;
    try {
      await manager.tick();
      failures.succeeded(SENDING);
    } catch (error) {
      failures.failed(SENDING, error);
      if (error instanceof FenceLostError || error instanceof OutboxBrokenError) {
        if (!stopped())
          logger.warn(error instanceof FenceLostError ? "key lock lost" : "releasing the key lock", { error });
        return;
      }
      if (error instanceof L1UnavailableError) logger.warn("L1 is not responding", { error: error.message });
      else logger.error("round failed", { error });
    }
    await wakeup.wait({ since, timeout: { clock, ms: pollMs } });
  }
}
