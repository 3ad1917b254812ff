import { readFileSync } from "node:fs";
import { join } from "node:path";

import { Redis } from "ioredis";
import { afterEach, describe, expect, it } from "vitest";

import { until } from "../support/until.ts";
import { presentBackends, redisServerPath } from "./support/backends.ts";
import { startFront, startRedisServer, type RedisServer } from "./support/redisServer.ts";
import { createWorld, RELAYER_KEY, type World } from "./support/world.ts";

describe.runIf(presentBackends().includes("redis"))("Redis and replicas", () => {
  let world: World;
  let server: RedisServer;
  afterEach(async () => {
    await server.kill();
    await world.close();
  });

  async function setUp(): Promise<Readonly<Record<string, string>>> {
    world = await createWorld({ blockTime: 1 });
    server = await startRedisServer(redisServerPath ?? "", world.folder(), "only-for-tests");
    return { REDIS_URL: server.url };
  }

  it("LOCK-1: only one of two replicas sends, and the other takes over its transactions when it is killed", async () => {
    const shared = await setUp();
    world.chain.grow(2);
    const first = world.start({ env: shared });
    await first.untilActive();
    const second = world.start({ env: shared, dataDir: world.folder() });
    await second.ready();
    await world.untilPosted(2n);
    world.chain.grow(2);
    const signed = 'crema_relayer_signed_total{purpose="send"}';
    await until("the second post is under way", async () => (await first.metric(signed)) === 2);
    expect([(await second.status()).role, (await second.metric(signed)) ?? 0]).toEqual(["standby", 0]);
    await first.kill();
    await second.untilActive();
    await world.untilPosted(4n);
    world.chain.grow(2);
    await world.untilPosted(6n);
    expect(await world.nonce()).toBe(3);
    expect(second.lines.some(({ msg }) => msg === "nonce was used by another wallet: the key must not be shared")).toBe(
      false,
    );
  });

  it("a drained relayer releases its key to another replica", async () => {
    const shared = await setUp();
    const first = world.start({ env: shared });
    await first.untilActive();
    const second = world.start({ env: shared, dataDir: world.folder() });
    await second.ready();
    const token = readFileSync(join(world.dataDir, "admin.token"), "utf8").trim();
    const headers = { authorization: `Bearer ${token}` };
    expect((await fetch(`${await first.url()}/admin/drain`, { method: "POST", headers })).status).toBe(200);
    await second.untilActive();
    world.chain.grow(2);
    await world.untilPosted(2n);
    await first.untilDrained();
  });

  it("Redis flushed while the relayer works: jobs, lock and shared outbox come back from L1 and disk", async () => {
    const shared = await setUp();
    world.chain.grow(2);
    const relayer = world.start({ env: shared });
    await world.untilPosted(2n);
    const redis = new Redis(server.url);
    await redis.flushall();
    world.chain.grow(2);
    await world.untilPosted(4n);
    expect(await world.nonce()).toBe(2);
    const outbox = await redis.hlen(`crema:relayer:{31337:${world.relayerAddress.toLowerCase()}}:outbox`);
    expect(outbox).toBeGreaterThanOrEqual(4);
    redis.disconnect();
    expect(await relayer.stop()).toBe(0);
  });

  it("the relayer is not ready during a Redis failover, and resumes posting afterwards", async () => {
    const { REDIS_URL: url = "" } = await setUp();
    const replication = ["--masterauth", "only-for-tests", "--repl-diskless-sync-delay", "0"];
    const follow = ["--replicaof", "127.0.0.1", String(server.port)];
    const replica = await startRedisServer(redisServerPath ?? "", world.folder(), "only-for-tests", [
      ...replication,
      ...follow,
    ]);
    const front = await startFront(server.port);
    const [old, next] = [new Redis(url), new Redis(replica.url)];
    try {
      await until("the replica follows", async () => (await next.info()).includes("master_link_status:up"));
      world.chain.grow(2);
      const relayer = world.start({ env: { REDIS_URL: url.replace(String(server.port), String(front.port)) } });
      await world.untilPosted(2n);
      await next.replicaof("NO", "ONE");
      await old.replicaof("127.0.0.1", replica.port);
      await until("it is not ready", async () => (await relayer.get("/readyz")).includes("READONLY"));
      expect(await relayer.get("/metrics")).toContain("crema_relayer_queue_up 0");
      front.lead(replica.port);
      world.chain.grow(2);
      await world.untilPosted(4n);
      expect(JSON.parse(await relayer.get("/readyz"))).toEqual({ status: "ready", role: "active" });
      expect(await relayer.get("/metrics")).toContain("crema_relayer_queue_up 1");
      expect(await relayer.stop()).toBe(0);
    } finally {
      for (const redis of [old, next]) redis.disconnect();
      front.stop();
      await replica.stop();
    }
  });

  it("a second process with the same outbox folder is refused, and says why", async () => {
    const shared = await setUp();
    const first = world.start({ env: shared });
    await first.ready();
    const second = world.start({ env: shared, key: RELAYER_KEY });
    expect(await second.end()).toMatch(/exit code 2: another process is using the key of outbox/);
  });
});
