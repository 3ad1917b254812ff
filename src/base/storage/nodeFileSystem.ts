import { constants } from "node:fs";
import { chmod, mkdir, open, readdir, rename, rm, stat } from "node:fs/promises";
import { dirname, resolve } from "node:path";

import { sleep, systemClock } from "../runtime/clock.ts";
import { fileSystemError, type FileHandle, type FileSystem, type OpenMode } from "./fileSystem.ts";
import { lockPath } from "./lock.ts";
import { dropFromCache } from "./pageCache.ts";

const LOCK_NAME = "lock";

async function attempt<T>(path: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw fileSystemError(path, error);
  }
}

/**
 * With O_DSYNC, a write and its sync are one trip to the thread pool instead of two, and every vote waits for two of
 * them. Only Linux guarantees that the flag flushes the disk's cache.
 */
const ARE_WRITES_DURABLE = process.platform === "linux";
const WRITABLE = constants.O_RDWR | (ARE_WRITES_DURABLE ? constants.O_DSYNC : 0);
const OPEN_FLAGS: Readonly<Record<OpenMode, number>> = {
  create: WRITABLE | constants.O_CREAT | constants.O_EXCL,
  existing: WRITABLE,
  read: constants.O_RDONLY,
};

async function openFile(path: string, mode: OpenMode): Promise<FileHandle> {
  const file = await open(path, OPEN_FLAGS[mode], 0o600);
  // What an earlier process wrote may still be only in the cache.
  let needsSync = true;
  return {
    write: (bytes, position) =>
      attempt(path, async () => {
        let written = 0;
        while (written < bytes.length) {
          const result = await file.write(bytes, written, bytes.length - written, position + written);
          written += result.bytesWritten;
        }
      }),
    writev: (parts, position) =>
      attempt(path, async () => {
        const length = parts.reduce((sum, part) => sum + part.length, 0);
        let { bytesWritten: written } = await file.writev([...parts], position);
        // A short write is rare, and usually means that the next one reports a full disk.
        while (written < length) {
          written += (await file.write(Buffer.concat(parts), written, length - written, position + written))
            .bytesWritten;
        }
      }),
    read: (position, length) =>
      attempt(path, async () => {
        const out = Buffer.allocUnsafe(length);
        let read = 0;
        while (read < length) {
          const { bytesRead } = await file.read(out, read, length - read, position + read);
          if (bytesRead === 0) break;
          read += bytesRead;
        }
        return out.subarray(0, read);
      }),
    dropFromCache: (position, length) => dropFromCache(file.fd, position, length),
    size: () => attempt(path, async () => (await file.stat()).size),
    truncate: async (size) => {
      await attempt(path, () => file.truncate(size));
      needsSync = true;
    },
    sync: async () => {
      if (needsSync) await attempt(path, () => file.datasync());
      needsSync = !ARE_WRITES_DURABLE;
    },
    close: () => attempt(path, () => file.close()),
  };
}

/** A new directory is an entry of its parent, which has to be made durable as well. */
async function makeDirectory(path: string): Promise<void> {
  const first = await mkdir(path, { recursive: true, mode: 0o700 });
  if (first === undefined) return;
  const top = dirname(resolve(first));
  for (let parent = dirname(resolve(path)); parent.length >= top.length; parent = dirname(parent)) {
    await syncDirectory(parent);
    if (parent === top) return;
  }
}

async function syncDirectory(directory: string): Promise<void> {
  const handle = await open(directory, "r");
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/** Longer than the resolution of any file system's timestamps. */
const TIME_TICK_MS = 25;

/**
 * Returns the inode and birth time. The inode alone is not enough, because file systems reuse the inodes of deleted
 * files. If a file system does not record birth times, Node reports the ctime instead. To detect this, the function
 * touches a file whose two times are equal. If the birth time also changes, only the inode is used.
 */
async function identity(path: string): Promise<string> {
  let status = await stat(path, { bigint: true });
  if (status.birthtimeNs === status.ctimeNs) {
    await sleep(systemClock, TIME_TICK_MS);
    await chmod(path, Number(status.mode) & 0o7777);
    status = await stat(path, { bigint: true });
  }
  const born = status.birthtimeNs === status.ctimeNs ? 0n : status.birthtimeNs;
  return `${status.ino.toString()}:${born.toString()}`;
}

async function matchesIdentity(path: string, known: string): Promise<boolean> {
  const [inode, born] = (await identity(path)).split(":");
  const [knownInode, knownBorn] = known.split(":");
  return inode === knownInode && (born === "0" || knownBorn === "0" || born === knownBorn);
}

export const nodeFileSystem: FileSystem = {
  makeDirectory: (path) => attempt(path, () => makeDirectory(path)),
  list: (directory) =>
    attempt(directory, async () => {
      const entries = await readdir(directory, { withFileTypes: true });
      return entries
        .filter((entry) => entry.isFile())
        .map((entry) => entry.name)
        .sort();
    }),
  open: (path, mode) => attempt(path, () => openFile(path, mode)),
  remove: (path) => attempt(path, () => rm(path)),
  rename: (from, to) => attempt(from, () => rename(from, to)),
  syncDirectory: (directory) => attempt(directory, () => syncDirectory(directory)),
  identity: (path) => attempt(path, () => identity(path)),
  matchesIdentity: (path, known) => attempt(path, () => matchesIdentity(path, known)),
  lock: (directory) => lockPath(`${directory}/${LOCK_NAME}`),
};
