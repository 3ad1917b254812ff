import { mkdir, readdir, rm, rmdir, stat, unlink } from "node:fs/promises";
import { join } from "node:path";

import { ClassicLevel } from "classic-level";

import { codeOf, messageOf } from "../runtime/errors.ts";
import { Serial } from "../runtime/serial.ts";
import { FileSystemError, fileSystemError, type FileFault, type Unlock } from "./fileSystem.ts";

/**
 * Node has no file locks, but LevelDB holds an fcntl lock on one file of a database, so an empty database serves as a
 * lock. Only that file matters. It is never removed or opened here: another process could lock its replacement, and
 * closing any descriptor of it would release this process's lock. All other files are disposable.
 */

const LOCKED_FILE = "LOCK";
/** One repair is enough, unless another process repairs the same lock and removes our new files. */
const ATTEMPTS_MAX = 8;

/** LevelDB reports an error of the operating system only as text. */
const FAULTS: readonly (readonly [RegExp, FileFault])[] = [
  [/No space left|quota exceeded|File too large/i, "no-space"],
  [/Permission denied|not permitted|Read-only file system/i, "denied"],
];

/** The files that this process has locked. LevelDB would release the lock while refusing a second attempt. */
const held = new Set<string>();
const turns = new Serial();

/**
 * Takes the lock at `path`, a folder that contains nothing else, until the process exits or calls the returned function.
 * A damaged lock is repaired. Rejects with `FileSystemError`, whose fault is `locked` if the lock is taken.
 */
export function lockPath(path: string): Promise<Unlock> {
  const locking = turns.run(() => acquire(path));
  return locking.catch((error: unknown) => {
    throw fileSystemError(path, error);
  });
}

async function acquire(path: string): Promise<Unlock> {
  if (held.has(await lockedFileId(path))) throw new FileSystemError("locked", path, "already in use by this process");
  for (let attempt = 1; ; attempt++) {
    try {
      return await hold(path);
    } catch (error) {
      const failure = typedError(path, error);
      if (!mayBeDamage(failure) || attempt === ATTEMPTS_MAX) throw failure;
      await repair(path);
    }
  }
}

function mayBeDamage({ fault, message }: FileSystemError): boolean {
  // A file that we may not read is as useless as a damaged one, but the locked file cannot be replaced.
  if (fault === "denied") return !message.includes(`/${LOCKED_FILE}: `);
  return fault !== "locked" && fault !== "no-space";
}

async function hold(path: string): Promise<Unlock> {
  await mkdir(path, { recursive: true });
  const database = new ClassicLevel(path, { writeBufferSize: 4096, cacheSize: 0 });
  await database.open();
  const id = await lockedFileId(path);
  if (id !== "") held.add(id);
  let released: Promise<void> | undefined;
  return () => (released ??= database.close().finally(() => held.delete(id)));
}

/** Identifies the locked file, whichever path leads to it. Empty if there is none. */
async function lockedFileId(path: string): Promise<string> {
  const status = await stat(join(path, LOCKED_FILE), { bigint: true }).catch(() => undefined);
  return status === undefined ? "" : `${status.dev.toString()}:${status.ino.toString()}`;
}

function typedError(path: string, error: unknown): FileSystemError {
  if (!(error instanceof Error) || error.cause === undefined) return fileSystemError(path, error);
  if (codeOf(error.cause) === "LEVEL_LOCKED") return new FileSystemError("locked", path, "in use by another process");
  const message = messageOf(error.cause);
  return new FileSystemError(FAULTS.find(([pattern]) => pattern.test(message))?.[1] ?? "other", path, message);
}

/**
 * Another process may take the lock at any moment, so each step must be harmless to a held lock. `unlink` cannot remove
 * its folder, and `rmdir` cannot remove its locked file. If a step fails, the next attempt reports the cause.
 */
async function repair(path: string): Promise<void> {
  const ignore = (): undefined => undefined;
  if ((await stat(path).catch(ignore))?.isDirectory() !== true) await unlink(path).catch(ignore);
  const lockedFile = join(path, LOCKED_FILE);
  for (const folder of [path, lockedFile]) {
    for (const name of (await readdir(folder).catch(ignore)) ?? []) {
      const file = join(folder, name);
      if (file !== lockedFile) await rm(file, { recursive: true, force: true }).catch(ignore);
    }
  }
  await rmdir(lockedFile).catch(ignore);
}
