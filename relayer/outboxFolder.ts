import { renameSync, statSync } from "node:fs";
import { dirname } from "node:path";

import type { Clock } from "../src/base/runtime/clock.ts";
import { messageOf } from "../src/base/runtime/errors.ts";
import { ExpectedError } from "../src/base/runtime/exitCode.ts";
import type { Logger } from "../src/base/runtime/logger.ts";
import { retry, type Backoff } from "../src/base/runtime/retry.ts";
import type { Unlock } from "../src/base/storage/fileSystem.ts";
import { checkFolderFormat } from "../src/base/storage/format.ts";
import { FolderInUseError, lockFolder } from "./backends/folderLock.ts";
import { discard, isShortage } from "./discard.ts";
import { KeyInUseError, openLevelStore, type LevelStore } from "./tx/levelStore.ts";
import { decodeRecord, recordKey } from "./tx/records.ts";

const LOCK_BACKOFF: Backoff = { firstMs: 250, maxMs: 250 };

export interface OutboxFolderOptions {
  readonly folder: string;
  /** How long to wait for a predecessor that is still exiting. */
  readonly patienceMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The outbox cannot be used at the moment, but is not known to be damaged. */
export class OutboxUnavailableError extends ExpectedError {
  override readonly name = "OutboxUnavailableError";
}

/**
 * OUT-5: opens the outbox on disk, and replaces it with an empty one whenever it turns out to be damaged. Rejects with
 * `KeyInUseError` if another process keeps it open.
 */
export function openOutboxFolder(options: OutboxFolderOptions): Promise<LevelStore> {
  const { folder, patienceMs, clock, logger } = options;
  const deadline = clock.monotonicMs() + patienceMs;
  const isTransient = (error: unknown): boolean => error instanceof KeyInUseError && clock.monotonicMs() < deadline;
  let hasWarned = false;
  const onFailure = (): void => {
    if (!hasWarned) logger.warn("another process has the outbox open: waiting for it to exit", { folder });
    hasWarned = true;
  };
  return retry({ clock, backoff: LOCK_BACKOFF, isTransient, onFailure }, () => openLocked(options));
}

async function openLocked({ folder, logger }: OutboxFolderOptions): Promise<LevelStore> {
  checkFolderFormat({ name: "the relayer's outbox", version: 1 }, folder);
  if (statSync(dirname(folder), { throwIfNoEntry: false })?.isFile() === true) discard(dirname(folder));
  const unlock = await lockOutbox(folder);
  let store: LevelStore | undefined;
  const opened = async (): Promise<LevelStore> => (store ??= await openLevelStore(folder));
  const release = async (): Promise<void> => {
    const closing = store?.close();
    store = undefined;
    await closing;
  };
  const load: LevelStore["load"] = async () => {
    try {
      return checked(await (await opened()).load());
    } catch (error) {
      const reason = damageIn(folder, error);
      const movedTo = `${folder}.damaged`;
      logger.warn("the outbox is damaged: starting with an empty one", { folder, movedTo, error: reason });
      await release().catch(() => undefined);
      discard(movedTo);
      renameSync(folder, movedTo);
      return (await opened()).load();
    }
  };
  const close = (): Promise<void> => release().finally(unlock);
  try {
    await load();
  } catch (error) {
    await close();
    throw error;
  }
  // After a failed commit, the relayer loads the outbox again, which finds any damage.
  return { load, close, commit: async (puts, deletes) => (await opened()).commit(puts, deletes) };
}

/** LevelDB's own lock is not enough, because it moves with a damaged folder. */
function lockOutbox(folder: string): Promise<Unlock> {
  return lockFolder(folder).catch((error: unknown) => {
    if (!(error instanceof FolderInUseError)) throw error;
    throw new KeyInUseError(`another process is using the key of outbox ${folder}`);
  });
}

/** LevelDB does not verify its checksums on reads, so damage may show only as a record that makes no sense. */
function checked(records: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  for (const [key, text] of records) {
    if (recordKey(decodeRecord(text)) !== key) throw new Error("a record is stored under the wrong key");
  }
  return records;
}

/** Describes the damage that an error reveals. Throws if the error has another cause. */
function damageIn(folder: string, error: unknown): string {
  if (error instanceof KeyInUseError) throw error;
  const reason = messageOf(error instanceof Error ? (error.cause ?? error) : error);
  const failure = `the outbox in ${folder} cannot be opened: ${reason}`;
  if (isShortage(reason)) throw new OutboxUnavailableError(failure);
  // Without access to its lock, nobody can tell whether another user's relayer is working in the folder.
  if (/LOCK: Permission denied|^EACCES/.test(reason)) {
    throw new OutboxUnavailableError(`${failure}. Give the folder and its files to the relayer's user, or delete it`);
  }
  return reason;
}
