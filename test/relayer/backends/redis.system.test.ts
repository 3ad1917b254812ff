import { Redis } from "ioredis";
import { afterEach, beforeEach, describe, expect, it } from "vitest";

import { freePorts } from "../../../localnet/ports.ts";
import { BackendError, BackendUnavailableError, type QueueBackend } from "../../../relayer/backends/backend.ts";
import { FORMAT_KEY, redisBackend } from "../../../relayer/backends/redis.ts";
import { checkRedis } from "../../../relayer/checkConfig.ts";
import { standalone, toIntent } from "../../../relayer/duties/drafts.ts";
import { openQueue, startWorker } from "../../../relayer/queue.ts";
import { takeRedisLock, type RedisLock } from "../../../relayer/tx/keyLock.ts";
import { systemClock } from "../../../src/base/runtime/clock.ts";
import { silentLogger, type Logger } from "../../../src/base/runtime/logger.ts";
import { temporaryFolder } from "../../support/temporaryFolder.ts";
import { until } from "../../support/until.ts";
import { presentBackends, redisServerPath } from "../support/backends.ts";
import { startFront, startRedisServer, startSentinel, type RedisServer } from "../support/redisServer.ts";

const SERVER = redisServerPath ?? "";
const PASSWORD = "only/for@tests";
const SENTINEL_PASSWORD = "only for sentinels";

describe.runIf(presentBackends().includes("redis"))("Redis as operators run it", () => {
  const closing: (() => unknown)[] = [];
  const atEnd = (close: () => unknown): void => void closing.unshift(close);
  afterEach(async () => {
    for (const close of closing.splice(0)) await close();
  });

  async function serve(...settings: readonly string[]): Promise<RedisServer> {
    const folder = temporaryFolder();
    atEnd(() => folder.remove());
    const server = await startRedisServer(SERVER, folder.path, PASSWORD, settings);
    atEnd(() => server.kill());
    return server;
  }

  it("FORMAT-1: a replica refuses the data of a later release, and writes nothing", async () => {
    const { url } = await serve();
    const redis = new Redis(url);
    atEnd(() => redis.disconnect());
    await redis.set(FORMAT_KEY, "2");
    await expect(redisBackend("redis", url, silentLogger)).rejects.toMatchObject({
      exitCode: 2,
      found: 2,
      supported: 1,
    });
    expect(await redis.keys("*")).toEqual([FORMAT_KEY]);
  });

  // Vitest also fails this test if any promise of ioredis or BullMQ is rejected without a handler.
  it("a server that hangs, even while the queue opens, fails the commands but not the process or the queue", async () => {
    const server = await serve();
    const lines: string[] = [];
    const log = (message: string): void => void lines.push(message);
    const logger = { ...silentLogger, warn: log, info: log };
    const backend = await redisBackend("redis", server.url, logger);
    atEnd(() => backend.close());
    const { redis } = backend;
    if (redis === undefined) throw new Error("a Redis backend has a connection");
    const lockOptions = { redis, name: "1:0x01", owner: "us", ttlMs: 1_000, clock: systemClock, logger: silentLogger };
    const lock = await takeRedisLock(lockOptions, 0);
    const intent = toIntent(1n, standalone("pay-1", "0x00", "0x01", "pay"));
    server.freeze();
    const queue = await openQueue(backend, "work", systemClock, silentLogger);
    const ends: string[] = [];
    const worker = startWorker(backend, {
      queue: "work",
      pollMs: 20,
      clock: systemClock,
      logger: silentLogger,
      offer: () => Promise.resolve({ kind: "dropped", verdict: "already-done", error: "", reason: "done" }),
      ended: (kind) => void ends.push(kind),
    });
    atEnd(() => worker.close(true));
    const commands = await Promise.allSettled([
      queue.put(intent),
      queue.counts(),
      queue.drain(),
      queue.retryFailed(),
      backend.ping(),
      lock?.store.load(),
      lock?.store.commit(new Map(), ["x"]),
      lock?.release(),
      takeRedisLock(lockOptions, 0),
    ]);
    expect(commands.filter(({ status }) => status === "fulfilled")).toEqual([]);
    await until("the outage is logged", () => lines.length > 0);
    server.thaw();
    await until("the job is done", async () => {
      await queue.put(intent).catch(() => undefined);
      return ends.length > 0;
    });
    expect(lines).toEqual(["Redis is not responding", "Redis is responding again"]);
  });

  describe("a failover to a replica needs no restart", () => {
    let master: RedisServer;
    let replica: RedisServer;
    beforeEach(async () => {
      const replication = ["--masterauth", PASSWORD, "--repl-diskless-sync-delay", "0"];
      master = await serve(...replication);
      replica = await serve(...replication, "--replicaof", "127.0.0.1", String(master.port));
      const redis = new Redis(replica.url);
      atEnd(() => redis.disconnect());
      await until("the replica follows", async () => (await redis.info()).includes("master_link_status:up"));
    });

    /** Starts a worker that records its jobs, and acquires a key lock. */
    async function use(address: string) {
      const backend: QueueBackend = await redisBackend("redis", address, silentLogger);
      atEnd(() => backend.close());
      const queue = backend.queue("work", {});
      queue.on("error", () => undefined);
      const done: string[] = [];
      const process = (job: { readonly name: string }): Promise<void> => Promise.resolve(void done.push(job.name));
      const worker = backend.worker("work", process, { concurrency: 1 });
      worker.on("error", () => undefined);
      atEnd(() => worker.close(true));
      const { redis } = backend;
      if (redis === undefined) throw new Error("a Redis backend has a connection");
      const lock = { redis, name: "1:0x01", owner: "us", ttlMs: 3_000, clock: systemClock, logger: silentLogger };
      let held: RedisLock | undefined;
      const hold = async (): Promise<boolean> => {
        if (held?.held() !== true) held = await takeRedisLock(lock, held?.fence ?? 0);
        await held?.store.commit(new Map([["slot/1", "{}"]]), []);
        return held !== undefined;
      };
      atEnd(() => held?.release().catch(() => undefined));
      const work = async (name: string): Promise<boolean> => {
        await queue.add(name, {}, {});
        await until(`${name} is done`, () => done.includes(name), 5_000);
        return true;
      };
      return { backend, hold, work };
    }

    it("when the address stays the same and the old master responds with READONLY", async () => {
      const front = await startFront(master.port);
      atEnd(() => front.stop());
      const { backend, hold, work } = await use(master.url.replace(String(master.port), String(front.port)));
      expect([await hold(), await work("before")]).toEqual([true, true]);
      const [old, next] = [new Redis(master.url), new Redis(replica.url)];
      atEnd(() => [old, next].map((redis) => redis.disconnect()));
      await next.replicaof("NO", "ONE");
      await old.replicaof("127.0.0.1", replica.port);
      await expect(backend.ping()).rejects.toThrow("READONLY");
      front.lead(replica.port);
      await until("Redis accepts jobs", () => backend.ping().then(() => true));
      await until("the key is held again", hold);
      await until("workers resume", () => work("after"));
    });

    it("when Sentinel replaces a hung master", async () => {
      const folder = temporaryFolder();
      atEnd(() => folder.remove());
      const passwords = { redis: PASSWORD, sentinel: SENTINEL_PASSWORD };
      const sentinel = await startSentinel(SERVER, folder.path, passwords, master.port);
      atEnd(() => sentinel.stop());
      const [ours, theirs] = [PASSWORD, SENTINEL_PASSWORD].map(encodeURIComponent);
      const address = `redis+sentinel://:${ours}@127.0.0.1:${sentinel.port}/jobs?sentinelPassword=${theirs}`;
      const { backend, hold, work } = await use(address);
      expect([await hold(), await work("before")]).toEqual([true, true]);
      const watcher = new Redis({ port: sentinel.port, password: SENTINEL_PASSWORD });
      atEnd(() => watcher.disconnect());
      await until("Sentinel knows the replica", async () => {
        const replicas = await watcher.call("SENTINEL", "replicas", "jobs");
        return Array.isArray(replicas) && replicas.length === 1;
      });
      master.freeze();
      await expect(backend.ping()).rejects.toThrow();
      await until("Redis accepts jobs", () => backend.ping().then(() => true));
      await until("the key is held again", hold);
      await until("workers resume", () => work("after"));
    });
  });

  describe("rejects a server that cannot host the queue, and warns about one that may lose it", () => {
    const open = async (address: string): Promise<readonly string[]> => {
      const warnings: string[] = [];
      const logger: Logger = { ...silentLogger, warn: (message) => void warnings.push(message) };
      const backend = await redisBackend("redis", address, logger);
      await backend.close();
      return warnings;
    };
    const refusal = (address: string): Promise<unknown> => open(address).catch((error: unknown) => error);

    it("a missing or wrong password", async () => {
      const { port } = await serve();
      const refused = "rejected the username or password in REDIS_URL";
      for (const [user, message] of [
        ["", "REDIS_URL lacks a password"],
        [":wrong@", refused],
        ["nobody:wrong@", refused],
      ] as const) {
        const error = await refusal(`redis://${user}127.0.0.1:${String(port)}`);
        expect(error).toBeInstanceOf(BackendError);
        expect(String(error)).toContain(message);
      }
    });

    it("`config check` fails for a wrong password, but only warns if nothing answers", async () => {
      const { url, port } = await serve();
      expect(await checkRedis({ queue: "auto", redisUrl: url })).toEqual([]);
      const redisUrl = `redis://:wrong@127.0.0.1:${String(port)}`;
      await expect(checkRedis({ queue: "auto", redisUrl })).rejects.toThrow(BackendError);
      expect(await checkRedis({ queue: "pglite", redisUrl })).toEqual([]);
      const [unused] = await freePorts(1);
      const warnings = await checkRedis({ queue: "redis", redisUrl: `redis://127.0.0.1:${String(unused)}` });
      expect(warnings.join()).toContain("REDIS_URL could not be checked");
    });

    it("a cluster", async () => {
      const { url } = await serve("--cluster-enabled", "yes");
      const redis = new Redis(url);
      await redis.call("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
      redis.disconnect();
      const error = await refusal(url);
      expect(error).toBeInstanceOf(BackendError);
      expect(String(error)).toContain("cluster mode off");
    });

    it("a Sentinel that does not know the master", async () => {
      const { port } = await serve();
      const folder = temporaryFolder();
      atEnd(() => folder.remove());
      const sentinel = await startSentinel(SERVER, folder.path, { redis: PASSWORD, sentinel: "other" }, port);
      atEnd(() => sentinel.stop());
      const address = `127.0.0.1:${String(sentinel.port)}`;
      const unknown = await refusal(`redis+sentinel://${address}/other?sentinelPassword=other`);
      const closed = await refusal(`redis+sentinel://${address}/jobs`);
      expect([unknown, closed].map((error) => error instanceof BackendError)).toEqual([true, true]);
      expect(String(unknown)).toContain("the name of the master");
    });

    it("a server that may recover is not a configuration error", async () => {
      const { url } = await serve("--replicaof", "127.0.0.1", "1");
      expect(await refusal(url)).toBeInstanceOf(BackendUnavailableError);
      expect(await refusal("redis://127.0.0.1:1")).toBeInstanceOf(BackendUnavailableError);
    });

    it("no persistence, and eviction", async () => {
      const { url } = await serve("--appendonly", "no", "--maxmemory-policy", "allkeys-lru");
      expect(await open(url)).toEqual([
        "Redis may evict jobs: set maxmemory-policy noeviction",
        "Redis loses all jobs when it restarts: set appendonly yes",
      ]);
      expect(await open((await serve("--appendonly", "no", "--save", "3600 1")).url)).toEqual([]);
    });
  });
});
