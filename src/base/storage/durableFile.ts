import { randomUUID } from "node:crypto";
import * as fs from "node:fs";
import { rename, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";

import { codeOf } from "../runtime/errors.ts";

export interface DurableFileOptions {
  /** The permissions of a new file. A file that is replaced keeps its own. */
  readonly mode?: number;
  /** Fails with `EEXIST` instead of replacing a file. */
  readonly exclusive?: boolean;
}

/** The folder is not writable, the file is a mount point, or the file system has no hard links. */
const CANNOT_REPLACE = ["EACCES", "EPERM", "EROFS", "EBUSY", "ENOTSUP", "ENOSYS"];

/**
 * Works like `writeFileSync`, but the file is on disk when it returns, and a crash or a full disk leaves either the old
 * file or the whole new one. Where a file cannot be swapped, it is written in place and synced.
 */
export function writeFileDurably(path: string, data: string | Uint8Array, options: DurableFileOptions = {}): void {
  const { mode = 0o666, exclusive = false } = options;
  const old = exclusive ? undefined : fs.statSync(path, { throwIfNoEntry: false });
  const isLink = !exclusive && fs.lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true;
  // A pipe or a device has nothing to sync. /dev/stdout may also lead to a file that the shell holds open.
  if (old !== undefined && (!old.isFile() || /^\/dev\/(?:std|fd\/)/.test(path))) {
    fs.writeFileSync(path, data);
    return;
  }
  if (isLink && old === undefined) {
    fs.writeFileSync(path, data, { mode, flush: true });
    return;
  }
  if (old !== undefined) fs.accessSync(path, fs.constants.W_OK);
  const target = isLink ? fs.realpathSync(path) : path;
  const temporary = join(dirname(target), `.${randomUUID()}.incomplete`);
  try {
    fs.writeFileSync(temporary, data, { mode: old?.mode ?? mode, flag: "wx", flush: true });
    if (old !== undefined) {
      fs.chownSync(temporary, old.uid, old.gid);
      fs.chmodSync(temporary, old.mode);
    }
    // Unlike a rename, a link fails if the name is taken.
    if (exclusive) fs.linkSync(temporary, target);
    else fs.renameSync(temporary, target);
  } catch (error) {
    if (!CANNOT_REPLACE.includes(codeOf(error) ?? "")) throw naming(error, temporary, path);
    fs.writeFileSync(target, data, { mode, flag: exclusive ? "wx" : "w", flush: true });
  } finally {
    if (fs.existsSync(temporary)) fs.rmSync(temporary);
  }
  syncFolder(dirname(target));
}

/**
 * For a private file that a running service owns and alone writes. A power cut leaves the old file or the new one. Unlike
 * `writeFileDurably`, it does not block while the disk syncs, and it replaces whatever is at `path`, even a folder.
 */
export async function replaceOwnFile(path: string, data: string | Uint8Array): Promise<void> {
  // The name is fixed, so that crashes cannot pile up leftovers.
  const temporary = `${path}.new`;
  await rm(temporary, { recursive: true, force: true });
  await writeFile(temporary, data, { mode: 0o600, flush: true });
  try {
    await rename(temporary, path);
  } catch (error) {
    if (codeOf(error) !== "EISDIR") throw error;
    await rm(path, { recursive: true });
    await rename(temporary, path);
  }
}

/** The user has never heard of the temporary file. */
function naming(error: unknown, temporary: string, path: string): unknown {
  if (!(error instanceof Error)) return error;
  const message = error.message.replace(`'${temporary}' -> `, "").replace(temporary, () => path);
  return Object.assign(error, { path, message: message.includes(path) ? message : `${message} '${path}'` });
}

function syncFolder(folder: string): void {
  let descriptor: number | undefined;
  try {
    descriptor = fs.openSync(folder, "r");
    fs.fsyncSync(descriptor);
  } catch (error) {
    // Some file systems cannot sync a folder, and a folder may be writable without being readable.
    if (!["EINVAL", "ENOTSUP", "EACCES", "EPERM", "EISDIR"].includes(codeOf(error) ?? "")) throw error;
  } finally {
    if (descriptor !== undefined) fs.closeSync(descriptor);
  }
}
