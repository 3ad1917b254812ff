import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { access, constants, mkdir, readFile, readlink, realpath, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, delimiter, dirname, join, resolve } from "node:path";

import { sleep, systemClock } from "../../src/base/runtime/clock.ts";
import { codeOf, messageOf } from "../../src/base/runtime/errors.ts";
import { silentLogger, type Logger } from "../../src/base/runtime/logger.ts";
import { withoutRepeats } from "../../src/base/runtime/withoutRepeats.ts";
import { discard, isShortage } from "../discard.ts";
import { FolderInUseError } from "./folderLock.ts";
import {
  askServer,
  PID_FILE,
  POLL_MS,
  ServerStartError,
  startServer,
  STOP_TIMEOUT_MS,
  type ServerProcess,
} from "./serverProcess.ts";

const SERVERS = ["redis-server", "valkey-server"] as const;
/** How often the server is checked, and restarted if necessary. */
const WATCH_MS = 500;

/** Records the socket's folder, so that the next relayer can clean it up after a `kill -9`. */
const SOCKET_DIR_FILE = "redis.place";
const SOCKET_DIR_PREFIX = "crema-redis-";
const SOCKET_FILE = "redis.sock";

export interface PrivateRedis {
  readonly socket: string;
  readonly server: string;
  /** Why the server is down, if it could not be restarted. */
  failure(): string | undefined;
  stop(): Promise<void>;
}

/** The first Redis or Valkey server on PATH. */
export function findServer(path: string): string | undefined {
  const folders = path.split(delimiter).filter((folder) => folder !== "");
  return SERVERS.flatMap((name) => folders.map((folder) => join(folder, name))).find((file) => existsSync(file));
}

/** Runs a server for this process, with a Unix socket and an append-only file in `path`, and keeps it running. */
export async function startPrivateRedis(server: string, path: string, logger = silentLogger): Promise<PrivateRedis> {
  // The server changes to this folder, so the path of its pid file must be absolute.
  const folder = resolve(path);
  await waitForPrevious(folder);
  await removeStaleSocketDir(folder);
  // Socket paths are limited to about 100 bytes, so the socket cannot live in the data folder.
  const { socketDir, removeSocketDir } = createSocketDir();
  const socket = join(socketDir, SOCKET_FILE);
  let running = await startOrReplace(server, folder, socket, logger).catch((error: unknown) => {
    removeSocketDir();
    throw error;
  });
  const quiet = withoutRepeats(logger, systemClock);
  let failure: string | undefined;
  /** The next server listens on the same socket, so the queue's connections are restored. */
  const restart = async (): Promise<void> => {
    quiet.warn("the private Redis has exited or lost its files: restarting it", { output: running.output() });
    try {
      await running.stop();
      await waitForPrevious(folder);
      await restoreSocketDir(socketDir);
      running = await startOrReplace(server, folder, socket, logger);
      failure = undefined;
    } catch (error) {
      failure = messageOf(error);
      quiet.warn("the private Redis could not be restarted", { error: failure });
    }
  };
  let [restarting, isStopping] = [Promise.resolve(), false];
  const watch = (): void => {
    if (!running.isRunning() || !existsSync(socket) || !existsSync(folder)) restarting = restart();
    void restarting.then(() => {
      if (!isStopping) cancel = systemClock.setTimer(WATCH_MS, watch);
    });
  };
  let cancel = systemClock.setTimer(WATCH_MS, watch);
  const stop = async (): Promise<void> => {
    isStopping = true;
    cancel();
    await restarting;
    await running.stop();
    removeSocketDir();
  };
  return { socket, server, stop, failure: () => failure };
}

/** The folder also goes when the process exits, because a relayer that is still starting, or slow to stop, does not wait for `stop`. */
function createSocketDir(): { readonly socketDir: string; readonly removeSocketDir: () => void } {
  const socketDir = mkdtempSync(join(tmpdir(), SOCKET_DIR_PREFIX));
  const removeSocketDir = (): void => {
    process.off("exit", removeSocketDir);
    rmSync(socketDir, { recursive: true, force: true, maxRetries: 3 });
  };
  process.once("exit", removeSocketDir);
  return { socketDir, removeSocketDir };
}

/**
 * JOB-5: replaces the folder if the server cannot load it. Servers and versions word that differently, so the test is an
 * experiment: the server starts in an empty folder, but gives up on this one both before and afterwards.
 */
async function startOrReplace(server: string, folder: string, socket: string, logger: Logger): Promise<ServerProcess> {
  const start = async (): Promise<ServerProcess> => {
    await prepareFolder(folder, dirname(socket), logger);
    return startServer(server, folder, socket);
  };
  try {
    return await start();
  } catch (error) {
    if (!mayBeDamage(error) || !(await startsEmpty(server, folder, socket))) throw error;
  }
  try {
    return await start();
  } catch (error) {
    if (!mayBeDamage(error)) throw error;
    replaceFolder(folder, error, logger);
  }
  return start();
}

function mayBeDamage(error: unknown): boolean {
  return error instanceof ServerStartError && error.hasGivenUp && !isShortage(error.message);
}

/** The trial has its own socket, so that the queue does not connect to it. */
async function startsEmpty(server: string, folder: string, socket: string): Promise<boolean> {
  const trial = `${folder}-trial`;
  discard(trial);
  try {
    await mkdir(trial, { mode: 0o700 });
    await (await startServer(server, trial, join(dirname(socket), "trial.sock"))).stop();
    return true;
  } catch {
    return false;
  } finally {
    discard(trial);
  }
}

function replaceFolder(folder: string, error: unknown, logger: Logger): void {
  logger.warn("the private Redis's files are damaged: starting with an empty queue", {
    folder,
    error: messageOf(error),
  });
  discard(folder);
}

async function prepareFolder(folder: string, socketDir: string, logger: Logger): Promise<void> {
  try {
    await mkdir(folder, { recursive: true, mode: 0o700 });
    await access(folder, constants.R_OK | constants.W_OK | constants.X_OK);
  } catch (error) {
    if (!["EEXIST", "EACCES", "ENOENT", "ELOOP"].includes(codeOf(error) ?? "")) throw error;
    replaceFolder(folder, error, logger);
    await mkdir(folder, { mode: 0o700 });
  }
  for (const name of [PID_FILE, SOCKET_DIR_FILE]) discard(join(folder, name));
  await writeFile(join(folder, SOCKET_DIR_FILE), socketDir);
}

/** A cleaner of temporary files may have removed the folder, and another user may then have taken its name. */
async function restoreSocketDir(socketDir: string): Promise<void> {
  await mkdir(socketDir, { recursive: true, mode: 0o700 });
  if ((await stat(socketDir)).uid !== process.getuid?.()) throw new Error(`${socketDir} belongs to another user`);
}

async function recordedSocketDir(folder: string): Promise<string | undefined> {
  const left = await readFile(join(folder, SOCKET_DIR_FILE), "utf8").catch(() => "");
  const isOurs = dirname(left) === tmpdir() && new RegExp(`^${SOCKET_DIR_PREFIX}\\w{6}$`).test(basename(left));
  return isOurs ? left : undefined;
}

/** Removes the socket's folder that a killed relayer left behind. A copied dataDir may name one that is in use. */
async function removeStaleSocketDir(folder: string): Promise<void> {
  const left = await recordedSocketDir(folder);
  if (left === undefined || (await askServer(join(left, SOCKET_FILE), "PING")) !== undefined) return;
  await rm(left, { recursive: true, force: true }).catch(() => undefined);
}

/** After a `kill -9` of the relayer, its server takes a moment to stop. */
async function waitForPrevious(folder: string): Promise<void> {
  const deadline = systemClock.monotonicMs() + STOP_TIMEOUT_MS;
  while (await hasServer(folder)) {
    if (systemClock.monotonicMs() >= deadline) {
      throw new FolderInUseError(`another relayer is using ${folder}: each one needs its own dataDir`);
    }
    await sleep(systemClock, POLL_MS);
  }
}

/**
 * Whether a server is working in the folder. After a reboot, the recorded pid may belong to any process, even to another
 * Redis, so only the working directory counts. Linux shows it in /proc. Elsewhere, the server has to be asked.
 */
async function hasServer(path: string): Promise<boolean> {
  const none = (): string => "";
  const folder = await realpath(path).catch(none);
  if (folder === "") return false;
  const pid = String(Number(await readFile(join(folder, PID_FILE), "utf8").catch(none)));
  const command = await readFile(`/proc/${pid}/cmdline`, "utf8").catch(none);
  if (/redis|valkey/.test(command) && (await readlink(`/proc/${pid}/cwd`).catch(none)) === folder) return true;
  const socketDir = await recordedSocketDir(folder);
  const answer = socketDir === undefined ? undefined : await askServer(join(socketDir, SOCKET_FILE), "CONFIG GET dir");
  return answer?.includes(`\r\n${folder}\r\n`) === true;
}
