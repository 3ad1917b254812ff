import { Redis } from "ioredis";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";

import { FenceLostError, takeRedisLock, type RedisLock } from "../../../relayer/tx/keyLock.ts";
import { encodeRecord, recordKey } from "../../../relayer/tx/records.ts";
import { newSlot } from "../../../relayer/tx/transitions.ts";
import { ZERO_HASH } from "../../../src/base/crypto/hash.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { manualClock } from "../../support/manualClock.ts";
import { temporaryFolder } from "../../support/temporaryFolder.ts";
import { until } from "../../support/until.ts";
import { presentBackends, redisServerPath } from "../support/backends.ts";
import { startRedisServer, type RedisServer } from "../support/redisServer.ts";

const FEES = { maxFeePerGas: 1n, maxPriorityFeePerGas: 1n };
const present = presentBackends().includes("redis");

describe.runIf(present)("LOCK-1: one sender per key across all replicas on one Redis", () => {
  const folder = temporaryFolder();
  const clock = manualClock();
  let server: RedisServer;
  let redis: Redis;
  let name = 0;
  const locks: RedisLock[] = [];

  beforeAll(async () => {
    server = await startRedisServer(redisServerPath ?? "", folder.path, "only-for-tests");
    redis = new Redis(server.url);
  });
  afterAll(async () => {
    redis.disconnect();
    await server.stop();
    folder.remove();
  });
  beforeEach(() => void (name += 1));
  afterEach(async () => {
    for (const lock of locks.splice(0)) await lock.release();
  });

  async function take(owner: string, lowestFence = 0, ttlMs = 60_000): Promise<RedisLock | undefined> {
    const lock = await takeRedisLock(
      { redis, name: `1:0x${String(name)}`, owner, ttlMs, clock, logger: silentLogger },
      lowestFence,
    );
    if (lock !== undefined) locks.push(lock);
    return lock;
  }
  const record = (nonce: number): [string, string] => {
    const attempt = { hash: ZERO_HASH, raw: "0x02", fees: FEES, intentId: null, signedAtMs: 0 };
    const slot = { ...newSlot(nonce), attempts: [attempt] };
    return [recordKey(slot), encodeRecord(slot)];
  };
  const put = new Map([record(1)]);

  it("the second waits until the first releases the key, and gets a higher fence", async () => {
    const first = await take("a");
    expect(await take("b")).toBeUndefined();
    await first?.release();
    const second = await take("b");
    expect(second?.fence).toBe((first?.fence ?? 0) + 1);
    expect([first?.held(), second?.held()]).toEqual([false, true]);
  });

  it("a holder that was paused past its expiry can no longer persist or broadcast", async () => {
    const first = await take("a", 0, 1);
    const second = await until("the lock has expired", () => take("b"));
    await expect(first?.store.commit(put, [])).rejects.toThrow(FenceLostError);
    await second.store.commit(put, []);
    expect(await second.store.load()).toEqual(put);
    expect(first?.held()).toBe(false);
  });

  it("an unrenewed lock is considered lost before another replica can acquire it", async () => {
    const lock = await take("a");
    clock.advance(39_999);
    expect(lock?.held()).toBe(true);
    clock.advance(1);
    expect(lock?.held()).toBe(false);
  });

  it("Redis flushed: the holder notices, and the fence never decreases", async () => {
    const lock = await take("a");
    await lock?.release();
    const again = await take("a");
    await redis.flushall();
    await expect(again?.store.commit(put, [])).rejects.toThrow(FenceLostError);
    const later = await take("a", again?.fence);
    expect(later?.fence).toBeGreaterThan(again?.fence ?? 0);
  });

  it("commits are atomic and apply deletes first", async () => {
    const lock = await take("a");
    await lock?.store.commit(new Map([record(1), record(2)]), []);
    await lock?.store.commit(new Map([record(3)]), [...put.keys()]);
    expect(await lock?.store.load()).toEqual(new Map([record(2), record(3)]));
  });

  it.each([
    ["a lock that never expires", "SET", "lock", ["x"]],
    ["a lock of another type", "SADD", "lock", ["x"]],
    ["a fence that is no number", "SET", "fence", ["x"]],
    ["a fence of another type", "SADD", "fence", ["x"]],
    ["an outbox of another type", "SET", "outbox", ["x"]],
    ["an unreadable record", "HSET", "outbox", ["slot/7", "{"]],
  ])("is not blocked by %s", async (_damage, command, key, args) => {
    await redis.call(command, `crema:relayer:{1:0x${String(name)}}:${key}`, ...args);
    const lock = await take("a");
    await lock?.store.commit(put, []);
    expect(await lock?.store.load()).toEqual(put);
  });
});
