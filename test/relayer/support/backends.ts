import { cpSync, existsSync, renameSync, rmSync } from "node:fs";
import { fileURLToPath } from "node:url";

import type { BackendKind, QueueBackend } from "../../../relayer/backends/backend.ts";
import { databaseFolder, openBackend } from "../../../relayer/backends/open.ts";
import { pgliteBackend } from "../../../relayer/backends/pglite.ts";
import { findServer } from "../../../relayer/backends/privateRedis.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { temporaryFolder } from "../../support/temporaryFolder.ts";
import { startRedisServer } from "./redisServer.ts";

export interface OpenedBackend {
  readonly backend: QueueBackend;
  close(): Promise<void>;
}

const EMPTY_DATABASE = fileURLToPath(new URL("../../../node_modules/.cache/crema/queue-pglite", import.meta.url));

export const redisServerPath = findServer(process.env["PATH"] ?? "");

/**
 * Returns and logs the backends available on this machine. Redis is optional for developers but required in CI, so that
 * CI never skips a backend.
 */
export function presentBackends(): readonly BackendKind[] {
  if (redisServerPath === undefined && process.env["CI"] === "true") {
    throw new Error("CI must have redis-server or valkey-server: apt-get install redis-server");
  }
  const kinds: BackendKind[] = redisServerPath === undefined ? ["pglite"] : ["redis", "private-redis", "pglite"];
  console.log(`relayer queue backends under test: ${kinds.join(", ")}`);
  return kinds;
}

/**
 * Gives a relayer a copy of an empty database, because creating one takes five seconds. The first test that needs it
 * creates the template, and BullMQ migrates an outdated one.
 */
export async function provideDatabase(dataDir: string): Promise<void> {
  const folder = databaseFolder(dataDir);
  if (existsSync(folder)) return;
  if (!existsSync(EMPTY_DATABASE)) {
    const made = `${EMPTY_DATABASE}-${String(process.pid)}`;
    await (await pgliteBackend(made)).close();
    try {
      renameSync(made, EMPTY_DATABASE);
    } catch {
      // Another test was faster.
      rmSync(made, { recursive: true });
    }
  }
  cpSync(EMPTY_DATABASE, folder, { recursive: true });
}

/** A server on a free TCP port, as an operator's would be. */
export async function openForTest(kind: BackendKind): Promise<OpenedBackend> {
  const folder = temporaryFolder();
  if (kind !== "redis" || redisServerPath === undefined) {
    if (kind === "pglite") await provideDatabase(folder.path);
    const choice = { kind, redisUrl: undefined, dataDir: folder.path, path: process.env["PATH"] ?? "" };
    const backend = await openBackend(choice, silentLogger);
    return {
      backend,
      close: async () => {
        await backend.close();
        folder.remove();
      },
    };
  }
  const own = await startRedisServer(redisServerPath, folder.path, "only-for-tests");
  const choice = { kind, redisUrl: own.url, dataDir: folder.path, path: "" };
  const backend = await openBackend(choice, silentLogger);
  return {
    backend,
    close: async () => {
      await backend.close();
      await own.stop();
      folder.remove();
    },
  };
}
