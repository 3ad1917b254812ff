import { ExpectedError } from "../../src/base/runtime/exitCode.ts";
import { FileSystemError, type Unlock } from "../../src/base/storage/fileSystem.ts";
import { lockPath } from "../../src/base/storage/lock.ts";

/** Another process still uses the folder. */
export class FolderInUseError extends ExpectedError {
  override readonly name = "FolderInUseError";
}

/** Locks a folder. The lock lies next to it, so that the folder can be replaced while the lock is held. */
export async function lockFolder(folder: string): Promise<Unlock> {
  try {
    return await lockPath(`${folder}-lock`);
  } catch (error) {
    if (!(error instanceof FileSystemError) || error.fault !== "locked") throw error;
    throw new FolderInUseError(`another process is using ${folder}: each relayer needs its own dataDir`);
  }
}
