import { join } from "node:path";

import { codeOf } from "../../src/base/runtime/errors.ts";
import type { Logger } from "../../src/base/runtime/logger.ts";
import { checkFolderFormat } from "../../src/base/storage/format.ts";
import { BackendError, BackendUnavailableError, type BackendKind, type QueueBackend } from "./backend.ts";
import { repairingJobs } from "./damagedJobs.ts";
import { lockFolder } from "./folderLock.ts";
import { findServer, startPrivateRedis } from "./privateRedis.ts";
import { redisBackend } from "./redis.ts";

export interface BackendChoice {
  readonly kind: "auto" | "redis" | "private-redis" | "pglite";
  readonly redisUrl: string | undefined;
  readonly dataDir: string;
  /** The value of PATH, which is searched for a Redis server. */
  readonly path: string;
}

export function databaseFolder(dataDir: string): string {
  return join(dataDir, "queue-pglite");
}

/** Uses REDIS_URL if it is set, otherwise starts a private server from PATH, and falls back to PGlite. */
export async function openBackend(choice: BackendChoice, logger: Logger): Promise<QueueBackend> {
  const { kind, redisUrl } = choice;
  if (kind === "redis" || (kind === "auto" && redisUrl !== undefined)) {
    if (redisUrl === undefined) throw new BackendError("queue redis needs REDIS_URL");
    return openRedis("redis", redisUrl, logger);
  }
  const server = kind === "pglite" ? undefined : findServer(choice.path);
  if (server !== undefined) {
    const files = join(choice.dataDir, "queue-redis");
    return whileLocked(files, () => openPrivate(server, files, logger));
  }
  if (kind === "private-redis") throw new BackendError("no redis-server or valkey-server on PATH");
  const folder = databaseFolder(choice.dataDir);
  const message = "queue: no Redis found, using PGlite, for one relayer only (set REDIS_URL or install redis-server)";
  logger.info(message, { folder });
  // PGlite is large, so it is loaded only when needed.
  const { pgliteBackend } = await import("./pglite.ts");
  return whileLocked(folder, () => pgliteBackend(folder, logger));
}

/** Opens a backend whose folder only one process may use. */
async function whileLocked(folder: string, open: () => Promise<QueueBackend>): Promise<QueueBackend> {
  checkFolderFormat({ name: "the relayer's queue", version: 1 }, folder);
  const unlock = await lockFolder(folder);
  try {
    const backend = await open();
    return { ...backend, close: () => backend.close().finally(unlock) };
  } catch (error) {
    await unlock();
    throw error;
  }
}

async function openRedis(kind: BackendKind, target: string, logger: Logger): Promise<QueueBackend> {
  const backend = repairingJobs(await redisBackend(kind, target, logger), logger);
  // While Redis is disconnected, a command fails without saying why.
  let cause: string | undefined;
  backend.redis?.on("error", (error) => (cause = error.message || codeOf(error)));
  backend.redis?.on("ready", () => (cause = undefined));
  const explain = (error: unknown): never => {
    throw cause === undefined ? error : new BackendUnavailableError(`Redis is not responding: ${cause}`);
  };
  return { ...backend, ping: () => backend.ping().catch(explain) };
}

async function openPrivate(server: string, folder: string, logger: Logger): Promise<QueueBackend> {
  const started = await startPrivateRedis(server, folder, logger);
  logger.info("queue: private Redis", { server, socket: started.socket });
  try {
    const backend = await openRedis("private-redis", started.socket, logger);
    return {
      ...backend,
      ping: () => {
        const failure = started.failure();
        return failure === undefined ? backend.ping() : Promise.reject(new BackendUnavailableError(failure));
      },
      close: async () => {
        await backend.close();
        await started.stop();
      },
    };
  } catch (error) {
    await started.stop();
    throw error;
  }
}
