import type { Redis } from "ioredis";

import type { CancelTimer, Clock } from "../../src/base/runtime/clock.ts";
import type { Logger } from "../../src/base/runtime/logger.ts";
import type { OutboxStore } from "./outbox.ts";
import { decodeRecord } from "./records.ts";

/** This process has lost the key's lock, and must not sign, store or send anything. */
export class FenceLostError extends Error {
  override readonly name = "FenceLostError";
}

/** The right to use one key. */
export interface KeyLock {
  /** The fencing token, which increases with each new holder. Always 0 without Redis. */
  readonly fence: number;
  held(): boolean;
  release(): Promise<void>;
  /** The outbox that all relayers with this key share, if there is one. Commits throw `FenceLostError` after the lock is lost. */
  readonly store?: OutboxStore;
}

/** Without Redis, the lock on the outbox's folder is enough. */
export const localLock: KeyLock = { fence: 0, held: () => true, release: () => Promise.resolve() };

export interface RedisLockOptions {
  readonly redis: Redis;
  /** `<chainId>:<address>`. */
  readonly name: string;
  /** Unique to this process. */
  readonly owner: string;
  readonly ttlMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * KEYS: lock, fence counter, records. ARGV: owner, ttl, lowest fence. The counter never decreases, not even if Redis loses it, because the
 * new holder passes the highest fence that it remembers. A key that no relayer could have written is deleted, because it would
 * block all of them for good.
 */
const TAKE = `
local function isNot(key, kind)
  local found = redis.call('TYPE', key).ok
  return found ~= kind and found ~= 'none'
end
if isNot(KEYS[1], 'string') or redis.call('PTTL', KEYS[1]) == -1 then redis.call('DEL', KEYS[1]) end
local holder = redis.call('GET', KEYS[1])
if holder then return 0 end
if isNot(KEYS[2], 'string') or not string.match(redis.call('GET', KEYS[2]) or '0', '^%d+$') then
  redis.call('DEL', KEYS[2])
end
if isNot(KEYS[3], 'hash') then redis.call('DEL', KEYS[3]) end
local fence = math.max(tonumber(redis.call('GET', KEYS[2]) or '0'), tonumber(ARGV[3])) + 1
redis.call('SET', KEYS[2], fence)
redis.call('SET', KEYS[1], fence .. ':' .. ARGV[1], 'PX', ARGV[2])
return fence`;
const RENEW = `
if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
redis.call('PEXPIRE', KEYS[1], ARGV[2])
return 1`;
const RELEASE = `
if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
return redis.call('DEL', KEYS[1])`;
/** KEYS: lock, records. ARGV: holder, number of deletes, deletes..., then pairs. */
const COMMIT = `
if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
local n = tonumber(ARGV[2])
for i = 1, n do redis.call('HDEL', KEYS[2], ARGV[2 + i]) end
for i = 3 + n, #ARGV, 2 do redis.call('HSET', KEYS[2], ARGV[i], ARGV[i + 1]) end
return 1`;

/** `{...}` keeps the three keys in one slot of a Redis cluster. */
function keyNames(name: string): { readonly lock: string; readonly fence: string; readonly outbox: string } {
  const base = `crema:relayer:{${name}}`;
  return { lock: `${base}:lock`, fence: `${base}:fence`, outbox: `${base}:outbox` };
}

/**
 * LOCK-1: among the relayers that share a Redis, only one sends with a given key on a given chain. A lock alone cannot
 * stop a process that was paused past its expiry, so before each broadcast a script stores the transaction in Redis and
 * fails if the lock is lost. Resolves with undefined if another relayer holds the key.
 */
export async function takeRedisLock(options: RedisLockOptions, lowestFence: number): Promise<RedisLock | undefined> {
  const { redis, ttlMs, owner } = options;
  const names = keyNames(options.name);
  const askedAt = options.clock.monotonicMs();
  const fence = Number(await redis.eval(TAKE, 3, names.lock, names.fence, names.outbox, owner, ttlMs, lowestFence));
  return fence === 0 ? undefined : new RedisLock(options, fence, askedAt);
}

export class RedisLock implements KeyLock {
  readonly fence: number;
  readonly store: OutboxStore = {
    load: () => this.#load(),
    commit: (puts, deletes) => this.#commit(puts, deletes),
  };
  readonly #options: RedisLockOptions;
  readonly #names: ReturnType<typeof keyNames>;
  readonly #holder: string;
  #renewedAt: number;
  #lost = false;
  #cancel: CancelTimer = () => undefined;

  constructor(options: RedisLockOptions, fence: number, takenAt: number) {
    this.#options = options;
    this.#names = keyNames(options.name);
    this.#holder = `${String(fence)}:${options.owner}`;
    this.#renewedAt = takenAt;
    this.fence = fence;
    this.#schedule();
  }

  /** Returns false once two thirds of the TTL have passed without a renewal. The rest is a margin for clock drift. */
  held(): boolean {
    return !this.#lost && this.#options.clock.monotonicMs() - this.#renewedAt < (this.#options.ttlMs * 2) / 3;
  }

  async release(): Promise<void> {
    this.#lost = true;
    this.#cancel();
    await this.#options.redis.eval(RELEASE, 1, this.#names.lock, this.#holder);
  }

  /**
   * Leaves out unreadable records, and `Outbox.open` replaces those that are on this replica's disk. The others stay in
   * Redis, because a later release may have written them.
   */
  async #load(): Promise<ReadonlyMap<string, string>> {
    const { redis, logger } = this.#options;
    const all = Object.entries(await redis.hgetall(this.#names.outbox));
    const records = new Map(all.filter(([, text]) => isRecord(text)));
    const count = all.length - records.size;
    if (count > 0) logger.warn("ignoring unreadable records of the outbox in Redis", { count });
    return records;
  }

  async #commit(puts: ReadonlyMap<string, string>, deletes: readonly string[]): Promise<void> {
    const args = [this.#holder, String(deletes.length), ...deletes, ...[...puts].flat()];
    const done = await this.#options.redis.eval(COMMIT, 2, this.#names.lock, this.#names.outbox, ...args);
    if (Number(done) === 1) return;
    this.#lost = true;
    throw new FenceLostError(`fence ${String(this.fence)} of ${this.#options.name} is no longer held`);
  }

  #schedule(): void {
    const { clock, ttlMs } = this.#options;
    this.#cancel = clock.setTimer(ttlMs / 4, () => void this.#renew());
  }

  async #renew(): Promise<void> {
    const { redis, clock, ttlMs, logger } = this.#options;
    const askedAt = clock.monotonicMs();
    try {
      const renewed = await redis.eval(RENEW, 1, this.#names.lock, this.#holder, ttlMs);
      if (Number(renewed) === 1) this.#renewedAt = askedAt;
      else this.#lost = true;
    } catch (error) {
      logger.warn("key lock not renewed", { lock: this.#options.name, error });
    }
    if (!this.#lost) this.#schedule();
  }
}

function isRecord(text: string): boolean {
  try {
    decodeRecord(text);
    return true;
  } catch {
    return false;
  }
}
