import { Queue, Worker } from "bullmq";
import { Redis, type RedisOptions } from "ioredis";

import { systemClock } from "../../src/base/runtime/clock.ts";
import { ExpectedError } from "../../src/base/runtime/exitCode.ts";
import type { Logger } from "../../src/base/runtime/logger.ts";
import { backoffMs, type Backoff } from "../../src/base/runtime/retry.ts";
import { withTimeout } from "../../src/base/runtime/timeLimit.ts";
import { checkFormat, type Format } from "../../src/base/storage/format.ts";
import { BackendError, BackendUnavailableError, type BackendKind, type QueueBackend } from "./backend.ts";
import { tlsFor } from "./redisTls.ts";
import { parseSentinelUrl } from "./redisUrl.ts";

/** The timeout for producers and locks. */
const COMMAND_TIMEOUT_MS = 5_000;
/** The socket timeout for workers, which block for up to ten seconds while waiting for a job. */
const WORKER_SILENCE_MS = 12_000;
const RECONNECT: Backoff = { firstMs: 100, maxMs: 2_000 };
/** How long a worker waits after an error before fetching the next job. */
const WORKER_RETRY_MS = 1_000;

interface Tuning {
  readonly maxRetriesPerRequest: number | null;
  readonly commandTimeout?: number;
  readonly socketTimeout: number;
}

/** Separates the relayer's keys from others on the same server. */
const PREFIX = "crema";

/** The key written to check that Redis accepts writes. */
const PROBE_KEY = `${PREFIX}:relayer:probe`;
const PROBE_LIFE_MS = 1_000;

/** FORMAT-1: the version of the jobs and outboxes that replicas share. Version 1 does not write it. */
export const FORMAT_KEY = `${PREFIX}:relayer:format`;
const FORMAT: Format = { name: "the relayer's data in Redis", version: 1 };

/**
 * BullMQ on Redis or Valkey. Producers and locks fail fast, because their callers retry anyway. Workers wait
 * indefinitely. `target` is a URL or the path of a Unix socket.
 */
export async function redisBackend(kind: BackendKind, target: string, logger: Logger): Promise<QueueBackend> {
  const open = (tuning: Tuning): Redis => {
    const connection = connect(target, tuning);
    connection.on("error", (error: Error) => {
      logger.debug("redis connection", { error: error.message });
    });
    return connection;
  };
  const timeouts = { commandTimeout: COMMAND_TIMEOUT_MS, socketTimeout: COMMAND_TIMEOUT_MS };
  const fast = open({ ...timeouts, maxRetriesPerRequest: 1 });
  const ping = async (): Promise<void> => {
    await fast.set(PROBE_KEY, "", "PX", PROBE_LIFE_MS);
  };
  try {
    await ready(fast);
    await checkServer(fast, logger);
    checkFormat(FORMAT, FORMAT_KEY, Number((await fast.get(FORMAT_KEY)) ?? 1));
    await ping();
  } catch (error) {
    fast.disconnect();
    throw toBackendError(error);
  }
  // From now on, commands fail while disconnected instead of queuing in memory.
  fast.options.enableOfflineQueue = false;
  logOutages(fast, logger);
  const blocking = open({ socketTimeout: WORKER_SILENCE_MS, maxRetriesPerRequest: null });
  return {
    kind,
    // BullMQ asks for the version only once, and if that request times out, the queue fails for good. The worker's
    // connection has no such timeout, so the check is left to it.
    queue: (name, jobs) =>
      new Queue(name, { connection: fast, prefix: PREFIX, defaultJobOptions: jobs, skipVersionCheck: true }),
    worker: (name, processor, settings) =>
      new Worker(name, processor, {
        runRetryDelay: WORKER_RETRY_MS,
        ...settings,
        connection: blocking,
        prefix: PREFIX,
      }),
    redis: fast,
    ping,
    close: () => {
      fast.disconnect();
      blocking.disconnect();
      return Promise.resolve();
    },
  };
}

function connect(target: string, tuning: Tuning): Redis {
  const options = {
    ...tuning,
    connectTimeout: COMMAND_TIMEOUT_MS,
    sentinelCommandTimeout: COMMAND_TIMEOUT_MS,
    retryStrategy: (times) => backoffMs(RECONNECT, times),
    // After a failover, the old master is a replica, so reconnect to find the new one. Returning 2 also
    // resends the failed command.
    reconnectOnError: ({ message }) =>
      /READONLY|UNBLOCKED/.test(message) && (tuning.maxRetriesPerRequest === null ? 2 : 1),
  } satisfies RedisOptions;
  if (target.startsWith("rediss://")) return new Redis(target, { ...options, tls: tlsFor(new URL(target).hostname) });
  if (target.startsWith("redis://")) return new Redis(target, options);
  return new Redis({ ...options, ...(parseSentinelUrl(target) ?? { path: target }) });
}

/** Logs the start and the end of each outage. In between, every attempt to reconnect fails again. */
function logOutages(connection: Redis, logger: Logger): void {
  let isDown = false;
  connection.on("error", (error: Error) => {
    if (!isDown) logger.warn("Redis is not responding", { error: error.message });
    isDown = true;
  });
  connection.on("ready", () => {
    if (isDown) logger.info("Redis is responding again");
    isDown = false;
  });
}

/** Waits for the first connection. On a timeout, rejects with the last connection error. */
function ready(connection: Redis): Promise<void> {
  let last = "timed out";
  const connected = new Promise<void>((resolve, reject) => {
    const onError = (error: Error): void => {
      last = error.message;
      if (toBackendError(error) instanceof BackendError) reject(error);
    };
    connection.on("error", onError);
    connection.on("sentinelError", onError);
    connection.once("ready", resolve);
  });
  const error = (): Error => new BackendUnavailableError(`Redis is not responding: ${last}`);
  return withTimeout({ clock: systemClock, ms: COMMAND_TIMEOUT_MS, error }, () => connected);
}

/** Translates a Redis or Sentinel error into one that an operator can act on. */
function toBackendError(error: unknown): unknown {
  if (!(error instanceof Error) || error instanceof ExpectedError) return error;
  const { message } = error;
  if (/NOAUTH/.test(message)) return new BackendError("REDIS_URL lacks a password that Redis or Sentinel requires");
  if (/WRONGPASS|NOPERM|invalid password/.test(message)) {
    return new BackendError(`Redis rejected the username or password in REDIS_URL: ${message}`);
  }
  if (/No such master|invalid reply: null/.test(message)) {
    return new BackendError(`Sentinel does not know the name of the master in REDIS_URL: ${message}`);
  }
  return new BackendUnavailableError(`Redis is not accepting jobs: ${message}`);
}

/** Throws if the server cannot host the queue, and warns if it may lose jobs. */
async function checkServer(connection: Redis, logger: Logger): Promise<void> {
  const info = await connection.info();
  const setting = (name: string): string | undefined => new RegExp(`^${name}:(.*?)\\r?$`, "m").exec(info)?.[1];
  if (setting("cluster_enabled") === "1") {
    throw new BackendError(
      "REDIS_URL points to a Redis Cluster, which is not supported: use a server with cluster mode off, with or without replicas",
    );
  }
  const policy = setting("maxmemory_policy");
  if (policy !== undefined && policy !== "noeviction") {
    logger.warn("Redis may evict jobs: set maxmemory-policy noeviction", { policy });
  }
  if (setting("aof_enabled") === "0" && !(await takesSnapshots(connection))) {
    logger.warn("Redis loses all jobs when it restarts: set appendonly yes");
  }
}

/** Defaults to true if unknown. Managed servers may disable CONFIG and provide their own persistence. */
async function takesSnapshots(connection: Redis): Promise<boolean> {
  try {
    const answer = await connection.call("CONFIG", "GET", "save");
    return !Array.isArray(answer) || answer[1] !== "";
  } catch {
    return true;
  }
}
