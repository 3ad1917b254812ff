import { codeOf } from "../../src/base/runtime/errors.ts";
import { SetupError } from "../../src/base/runtime/exitCode.ts";
import { openLevelDb } from "../../src/base/storage/levelDb.ts";
import type { OutboxStore } from "./outbox.ts";

/** Another process uses the same key. */
export class KeyInUseError extends SetupError {
  override readonly name = "KeyInUseError";
}

export interface LevelStore extends OutboxStore {
  close(): Promise<void>;
}

/**
 * OUT-2: the outbox on disk. LevelDB writes batches atomically, syncs them before it reports success, and drops an
 * incomplete last entry after `kill -9`. LOCK-2: it also locks the folder until the process exits, so only one process
 * on a machine uses a key.
 */
export async function openLevelStore(folder: string): Promise<LevelStore> {
  const db = await openLevelDb<string, string>(folder, { keyEncoding: "utf8", valueEncoding: "utf8" }).catch(
    (error: unknown) => {
      throw isLocked(error) ? new KeyInUseError(`another process is using the key of outbox ${folder}`) : error;
    },
  );
  return {
    load: async () => new Map(await (await db.reader()).iterator().all()),
    commit: (puts, deletes) => {
      const removals = deletes.map((key) => ({ type: "del" as const, key }));
      const writes = [...puts].map(([key, value]) => ({ type: "put" as const, key, value }));
      return db.write([...removals, ...writes], { sync: true });
    },
    close: () => db.close(),
  };
}

/** Whether LevelDB could not open a folder because another process has it open. */
function isLocked(error: unknown): boolean {
  return error instanceof Error && codeOf(error.cause) === "LEVEL_LOCKED";
}
