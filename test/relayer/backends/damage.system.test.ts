import { existsSync, globSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";

import { afterEach, beforeEach, describe, expect, it } from "vitest";

import { BackendUnavailableError, type QueueBackend } from "../../../relayer/backends/backend.ts";
import { FolderInUseError } from "../../../relayer/backends/folderLock.ts";
import { databaseFolder, openBackend } from "../../../relayer/backends/open.ts";
import { startPrivateRedis } from "../../../relayer/backends/privateRedis.ts";
import { MAINTAIN_EVERY_MS, QueueDatabase } from "../../../relayer/backends/queueDatabase.ts";
import { standalone, toIntent } from "../../../relayer/duties/drafts.ts";
import { openQueue } from "../../../relayer/queue.ts";
import { systemClock } from "../../../src/base/runtime/clock.ts";
import { manualClock } from "../../support/manualClock.ts";
import { temporaryFolder, type TemporaryFolder } from "../../support/temporaryFolder.ts";
import { provideDatabase, redisServerPath } from "../support/backends.ts";
import { DAMAGE, warningLog } from "../support/damage.ts";

const SERVER = redisServerPath ?? "";
const PATIENCE = { timeout: 60_000 };

let folder: TemporaryFolder;
let logger: ReturnType<typeof warningLog>;
beforeEach(() => {
  folder = temporaryFolder();
  logger = warningLog();
});
afterEach(() => {
  folder.remove();
});

const file = (pattern: string): string => globSync(join(folder.path, pattern))[0] ?? expect.unreachable(pattern);

describe.runIf(redisServerPath !== undefined)("JOB-5: a private Redis", () => {
  const open = (path = dirname(SERVER), dataDir = folder.path): Promise<QueueBackend> =>
    openBackend({ kind: "private-redis", redisUrl: undefined, dataDir, path }, logger);

  /** Returns the value from the previous run, and stores a new one. */
  async function runOnce(path?: string): Promise<string | null | undefined> {
    const backend = await open(path);
    const before = await backend.redis?.getset("kept", "value");
    await backend.close();
    return before;
  }

  /** Returns a PATH whose server runs `script` before it starts. */
  function serverThat(script: string): string {
    const bin = join(folder.path, "bin");
    mkdirSync(bin, { recursive: true });
    writeFileSync(join(bin, "redis-server"), `#!/bin/sh\n${script}\nexec ${SERVER} "$@"\n`, { mode: 0o755 });
    return bin;
  }

  it.each([
    ["queue-redis/*/*.incr.aof", "padded with zeros"],
    ["queue-redis/*/*.incr.aof", "missing"],
    ["queue-redis/*/*.manifest", "emptied"],
    ["queue-redis/*/*.manifest", "garbled"],
    ["queue-redis/*/*.base.rdb", "zeroed"],
    ["queue-redis/*/*.base.rdb", "truncated"],
    ["queue-redis/appendonlydir", "a file"],
    ["queue-redis", "a file"],
  ] as const)("is replaced if %s is %s", async (pattern, damage) => {
    await runOnce();
    DAMAGE[damage](file(pattern));
    expect([await runOnce(), await runOnce()]).toEqual([null, "value"]);
    expect(logger.warnings).toEqual([expect.stringContaining("damaged")]);
  });

  it("is replaced if a newer server wrote its files", async () => {
    await runOnce();
    const base = file("queue-redis/*/*.base.rdb");
    writeFileSync(base, Buffer.concat([Buffer.from("REDIS0999"), readFileSync(base).subarray(9)]));
    expect(await runOnce()).toBeNull();
  });

  it.each([
    ["queue-redis/redis.place", "a folder"],
    ["queue-redis/redis.place", "padded with zeros"],
    ["queue-redis-lock/CURRENT", "emptied"],
  ] as const)("keeps its data if %s is %s", async (pattern, damage) => {
    await runOnce();
    DAMAGE[damage](file(pattern));
    expect(await runOnce()).toBe("value");
  });

  it("ignores a stale pid file that names another Redis, but not a server in its own folder", async () => {
    await runOnce();
    // A relayer of the first release takes no lock for its server.
    const other = await startPrivateRedis(SERVER, relative(".", join(folder.path, "other", "queue-redis")));
    writeFileSync(join(folder.path, "queue-redis/redis.pid"), readFileSync(file("other/queue-redis/redis.pid")));
    writeFileSync(join(folder.path, "queue-redis/redis.place"), dirname(other.socket));
    expect([await runOnce(), existsSync(other.socket)]).toEqual(["value", true]);
    await expect(open(undefined, join(folder.path, "other"))).rejects.toThrow(FolderInUseError);
    await other.stop();
  });

  it.each([
    ["cannot run at all", "echo libjemalloc is missing; exit 127", /libjemalloc is missing/],
    ["is killed while it loads", 'case "$*" in *-trial*) ;; *) kill -9 $$;; esac', /exit code 137/],
    ["finds the disk full", 'case "$*" in *-trial*) ;; *) echo No space left on device; exit 1;; esac', /No space/],
  ])("keeps its data if the server %s", async (_title, script, message) => {
    await runOnce();
    const failed = await runOnce(serverThat(script)).catch((error: unknown) => error);
    expect(failed).toBeInstanceOf(BackendUnavailableError);
    expect(String(failed)).toMatch(message);
    expect(await runOnce()).toBe("value");
  });

  it("keeps its data if the server fails only once", async () => {
    await runOnce();
    expect(await runOnce(serverThat('[ -e "$0.ran" ] || { : > "$0.ran"; exit 1; }'))).toBe("value");
  });

  it("says why it is down, and comes back from damage that shows after startup", async () => {
    const backend = await open(serverThat('[ -e "$0.broken" ] && { echo out of order; exit 1; }'));
    const state = (): Promise<string> => backend.ping().then(() => "up", String);
    writeFileSync(join(folder.path, "bin/redis-server.broken"), "");
    DAMAGE.garbled(file("queue-redis/*/*.manifest"));
    process.kill(Number(readFileSync(file("queue-redis/redis.pid"), "utf8")), "SIGKILL");
    await expect.poll(state, PATIENCE).toContain("out of order");
    rmSync(file("bin/redis-server.broken"));
    await expect.poll(state, PATIENCE).toBe("up");
    const socketDir = readFileSync(file("queue-redis/redis.place"), "utf8");
    for (const lost of [socketDir, join(folder.path, "queue-redis")]) {
      DAMAGE.missing(lost);
      await expect.poll(async () => existsSync(lost) && (await state()), PATIENCE).toBe("up");
    }
    await backend.close();
  });

  const intent = toIntent(1n, standalone("advance-7", `0x${"11".repeat(20)}`, "0x01", "advance"));
  it.each([
    ["a job with garbage in it", "HSET", [`crema:q:${intent.id}`, "data", "{garbage"]],
    ["a job of the wrong type", "SET", [`crema:q:${intent.id}`, "x"]],
    ["a list of the wrong type", "SET", ["crema:q:wait", "x"]],
    ["a job that is in no list", "DEL", ["crema:q:wait"]],
  ])("%s does not block its call, and other keys stay", async (_title, command, args) => {
    const backend = await open();
    const queue = await openQueue(backend, "q", systemClock, logger);
    await backend.redis?.set("crema:q-on-5:id", "1");
    await queue.put(intent);
    await backend.redis?.call(command, args);
    await queue.put(intent).catch(() => undefined);
    await queue.put(intent);
    expect([await queue.counts(), await backend.redis?.get("crema:q-on-5:id")]).toMatchObject([{ waiting: 1 }, "1"]);
    await queue.close();
    await backend.close();
  });
});

describe("PGlite", () => {
  const valueOf = async (database: QueueDatabase, statement: string): Promise<string> =>
    String(((await database.query(`select (${statement})::text as value`)).rows as { value: string }[])[0]?.value);

  it("frees dead rows and makes a checkpoint every hour, and JOB-5: is replaced if damage shows later", async () => {
    await provideDatabase(folder.path);
    const clock = manualClock(0);
    const database = await QueueDatabase.open(databaseFolder(folder.path), clock, logger);
    const checkpoint = (): Promise<string> => valueOf(database, "select checkpoint_lsn from pg_control_checkpoint()");
    const tableFile = async (): Promise<string> =>
      join(databaseFolder(folder.path), await valueOf(database, "pg_relation_filepath('meta')"));
    const before = await checkpoint();
    await database.query("insert into meta select 'q', n::text, 'x' from generate_series(1, 5000) n");
    await database.query("delete from meta where field <> '1'");
    expect(statSync(await tableFile()).size).toBeGreaterThan(100_000);
    clock.advance(MAINTAIN_EVERY_MS);
    await expect.poll(checkpoint, PATIENCE).not.toBe(before);
    expect(statSync(await tableFile()).size).toBe(8_192);

    const heard: string[] = [];
    database.onNotification((channel) => heard.push(channel));
    await database.query("LISTEN jobs");
    DAMAGE.missing(dirname(await tableFile()));
    await expect(database.query("vacuum full meta")).rejects.toThrow(/could not/);
    expect(await valueOf(database, "select count(*) from meta")).toBe("0");
    await database.query("NOTIFY jobs");
    await expect.poll(() => heard).toEqual(["jobs"]);
    await expect(database.query("select 1 / 0")).rejects.toThrow(/division/);
    expect(logger.warnings).toEqual([expect.stringContaining("damaged")]);
    await database.close();
  });
});
