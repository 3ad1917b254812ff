import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";

import { afterEach, beforeEach, describe, expect, it } from "vitest";

import { FolderInUseError } from "../../../relayer/backends/folderLock.ts";
import { databaseFolder, openBackend } from "../../../relayer/backends/open.ts";
import { startPrivateRedis } from "../../../relayer/backends/privateRedis.ts";
import { silentLogger, type Logger } from "../../../src/base/runtime/logger.ts";
import { temporaryFolder, type TemporaryFolder } from "../../support/temporaryFolder.ts";
import { provideDatabase, redisServerPath } from "../support/backends.ts";

describe.runIf(redisServerPath !== undefined)("the socket folder of a killed relayer's private server", () => {
  it("is removed by the next relayer with the same data folder, and nothing else is", async () => {
    const folder = temporaryFolder();
    const [stale, foreign] = [
      mkdtempSync(join(tmpdir(), "crema-redis-")),
      mkdtempSync(join(tmpdir(), "crema-relayer-")),
    ];
    for (const left of [stale, foreign]) {
      writeFileSync(join(folder.path, "redis.place"), left);
      const started = await startPrivateRedis(redisServerPath ?? "", folder.path);
      await started.stop();
      expect(existsSync(dirname(started.socket))).toBe(false);
    }
    expect([existsSync(stale), existsSync(foreign)]).toEqual([false, true]);
    rmSync(foreign, { recursive: true });
    folder.remove();
  });

  it("is removed at once if the relayer exits without stopping its server", () => {
    const folder = temporaryFolder();
    const source = JSON.stringify(new URL("../../../relayer/backends/privateRedis.ts", import.meta.url).href);
    const program = `const { startPrivateRedis } = await import(${source});
      console.log((await startPrivateRedis(...process.argv.slice(1))).socket);
      process.exit();`;
    const args = ["--input-type=module", "-e", program, redisServerPath ?? "", folder.path];
    const socketDir = dirname(execFileSync(process.execPath, args, { encoding: "utf8" }));
    expect([dirname(socketDir), existsSync(socketDir)]).toEqual([tmpdir(), false]);
    rmSync(folder.path, { recursive: true, force: true, maxRetries: 10 });
  });
});

describe.runIf(redisServerPath !== undefined)("a private server that was killed", () => {
  it.each(["the server", "its guard"])("comes back with its jobs: %s", async (victim) => {
    const folder = temporaryFolder();
    const path = dirname(redisServerPath ?? "");
    const backend = await openBackend(
      { kind: "private-redis", redisUrl: undefined, dataDir: folder.path, path },
      silentLogger,
    );
    const queue = backend.queue("kept", {});
    await queue.add("job", {}, {});
    const pid = (): string => readFileSync(join(folder.path, "queue-redis", "redis.pid"), "utf8").trim();
    const first = pid();
    const guard = execFileSync("ps", ["-o", "ppid=", "-p", first], { encoding: "utf8" });
    process.kill(Number(victim === "the server" ? first : guard), "SIGKILL");
    await expect.poll(pid).not.toBe(first);
    await expect.poll(() => queue.getJobCounts().catch(() => ({}))).toMatchObject({ waiting: 1 });
    await backend.close();
    folder.remove();
  });
});

describe("REDIS_URL, else a server on PATH, else PGlite", () => {
  let folder: TemporaryFolder;
  beforeEach(() => (folder = temporaryFolder()));
  afterEach(() => {
    folder.remove();
  });

  it("falls back to PGlite without a server, and logs it", async () => {
    const lines: string[] = [];
    const logger: Logger = { ...silentLogger, info: (message) => void lines.push(message) };
    const backend = await openBackend({ kind: "auto", redisUrl: undefined, dataDir: folder.path, path: "" }, logger);
    expect([backend.kind, backend.redis]).toEqual(["pglite", undefined]);
    expect(lines.join()).toMatch(/no Redis .* PGlite/);
    await backend.ping();
    await backend.close();
  });

  it("PGlite serves one process, and a damaged database is replaced", async () => {
    await provideDatabase(folder.path);
    const open = () =>
      openBackend({ kind: "pglite", redisUrl: undefined, dataDir: folder.path, path: "" }, silentLogger);
    const backend = await open();
    await expect(open()).rejects.toThrow(FolderInUseError);
    await backend.close();
    truncateSync(join(databaseFolder(folder.path), "global", "pg_control"), 100);
    const again = await open();
    await again.ping();
    await again.close();
  });
});
