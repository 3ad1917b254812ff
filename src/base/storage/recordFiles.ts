import { FileSystemError, type FileSystem } from "./fileSystem.ts";
import { findRollback, followLog, MARKER, MARKER_TEXT, removeWitnesses } from "./recordWitness.ts";
import { WriteAheadLog, WriteAheadLogCorruptError, type WriteAheadLogOptions } from "./writeAheadLog.ts";

/**
 * A slashing-protection record consists of a write-ahead log, a marker file and a witness. The log stores the marker's
 * file system identity, which reveals a copy of the directory. `recordWitness.ts` reveals a backup that was restored
 * into the original directory. Either may lack the latest signatures.
 */

/** The log of an open record. Once `sync` has resolved, a restore that removes the entries so far is detected. */
export type RecordLog = Pick<WriteAheadLog, "append" | "sync" | "truncateBelow" | "close">;

/**
 * `copied` means that the files were restored from a backup or moved without an export. `locked` means that another
 * process is using the key.
 */
export type ProtectionFault = "missing" | "exists" | "copied" | "corrupt" | "other-key" | "other-genesis" | "locked";

export class ProtectionRecordError extends Error {
  override readonly name = "ProtectionRecordError";
  readonly fault: ProtectionFault;
  readonly path: string;

  constructor(fault: ProtectionFault, path: string, detail: string) {
    super(`slashing-protection record ${path}: ${fault}: ${detail}`);
    this.fault = fault;
    this.path = path;
  }
}

const LOST: readonly ProtectionFault[] = ["missing", "copied", "corrupt"];

/** Returns whether the record is lost or damaged. All other faults are configuration errors. */
export function isLost(error: unknown): error is ProtectionRecordError {
  return error instanceof ProtectionRecordError && LOST.includes(error.fault);
}

async function openLog(
  fileSystem: FileSystem,
  directory: string,
  options: WriteAheadLogOptions,
): Promise<WriteAheadLog> {
  try {
    return await WriteAheadLog.open(fileSystem, directory, options);
  } catch (error) {
    if (error instanceof WriteAheadLogCorruptError) {
      throw new ProtectionRecordError("corrupt", directory, error.message);
    }
    if (error instanceof FileSystemError && error.fault === "locked") {
      throw new ProtectionRecordError("locked", directory, "another process is using this key");
    }
    throw error;
  }
}

/** Returns whether the directory contains a record, even a partial one. */
export async function hasRecordFiles(fileSystem: FileSystem, directory: string): Promise<boolean> {
  try {
    return (await fileSystem.list(directory)).includes(MARKER);
  } catch (error) {
    if (error instanceof FileSystemError && error.fault === "missing") return false;
    throw error;
  }
}

/** Creates the files. `first` returns the first entry of the log, which has to contain the identity of the marker. */
export async function createRecordFiles(
  fileSystem: FileSystem,
  directory: string,
  options: WriteAheadLogOptions,
  first: (identity: string) => Uint8Array,
): Promise<void> {
  await fileSystem.makeDirectory(directory);
  if (await hasRecordFiles(fileSystem, directory)) {
    throw new ProtectionRecordError("exists", directory, "a record is never replaced");
  }
  const log = await openLog(fileSystem, directory, options);
  try {
    if (log.nextIndex > 0) throw new ProtectionRecordError("exists", directory, "a record is never replaced");
    await removeWitnesses(fileSystem, directory);
    const marker = await fileSystem.open(`${directory}/${MARKER}`, "create");
    await marker.write(Buffer.from(MARKER_TEXT), 0);
    await marker.sync();
    await marker.close();
    await fileSystem.syncDirectory(directory);
    log.append(first(await fileSystem.identity(`${directory}/${MARKER}`)));
    await log.sync();
    await followLog(fileSystem, directory, log);
  } finally {
    await log.close();
  }
}

/**
 * Opens the files, and reads the log with `load`, which returns undefined if it is empty. No other process can open the files until the
 * log is closed. Throws `ProtectionRecordError`.
 */
export async function openRecordFiles<T extends { readonly identity: string }>(
  fileSystem: FileSystem,
  directory: string,
  options: WriteAheadLogOptions,
  load: (log: WriteAheadLog) => Promise<T | undefined>,
): Promise<{ readonly log: RecordLog; readonly loaded: T }> {
  if (!(await hasRecordFiles(fileSystem, directory))) {
    throw new ProtectionRecordError("missing", directory, "this key has no record, so what it signed is unknown");
  }
  const log = await openLog(fileSystem, directory, options);
  try {
    const loaded = await load(log);
    if (loaded === undefined) throw new ProtectionRecordError("missing", directory, "it was never completed");
    if (!(await fileSystem.matchesIdentity(`${directory}/${MARKER}`, loaded.identity))) {
      throw new ProtectionRecordError("copied", directory, "restored or moved; use export and import");
    }
    const rollback = await findRollback(fileSystem, directory, log);
    if (rollback !== undefined) {
      throw new ProtectionRecordError("copied", directory, `restored from a backup, or cut short: ${rollback}`);
    }
    return { log: witnessed(log, await followLog(fileSystem, directory, log)), loaded };
  } catch (error) {
    // A node tries a lost record every few seconds, and each `close` would make it longer.
    await log.release();
    throw error;
  }
}

function witnessed(log: WriteAheadLog, advance: (length: number) => Promise<void>): RecordLog {
  async function sync(): Promise<void> {
    const length = log.nextIndex;
    await log.sync();
    await advance(length);
  }
  return {
    append: (bytes) => log.append(bytes),
    sync,
    truncateBelow: (index) => log.truncateBelow(index),
    close: async () => {
      // The witness must be at rest before the lock is released. Whoever appended an entry has been told of a failure.
      await sync().catch(() => advance(0).catch(() => undefined));
      await log.close();
    },
  };
}
