import { mkdir } from "node:fs/promises";

import { ClassicLevel, type DatabaseOptions } from "classic-level";

import { Serial } from "../runtime/serial.ts";

export type Row<K, V> =
  { readonly type: "put"; readonly key: K; readonly value: V } | { readonly type: "del"; readonly key: K };

/**
 * DISK-2: a LevelDB database that keeps every write it acknowledges. A failed write, on a full disk for example, leaves
 * a torn record in LevelDB's log. LevelDB then accepts more writes, but drops them on the next start. Reopening the
 * database starts a new log.
 */
export interface LevelDb<K, V> {
  /** The database, for reading only. */
  reader(): Promise<Pick<ClassicLevel<K, V>, "get" | "iterator">>;
  /** Applies the rows atomically, after all earlier writes. A write that fails may still have been applied. */
  write(rows: Row<K, V>[], options: { readonly sync: boolean }): Promise<void>;
  /** Waits for the pending writes. */
  close(): Promise<void>;
}

/** Opens a database, and creates its directory if there is none. All errors are LevelDB's own. */
export async function openLevelDb<K, V>(path: string, options: DatabaseOptions<K, V>): Promise<LevelDb<K, V>> {
  await mkdir(path, { recursive: true, mode: 0o700 });
  const database = new ClassicLevel<K, V>(path, options);
  await database.open();
  let hasFailed = false;
  // Writes take turns, because one that is already queued in LevelDB would land behind the torn record.
  const turns = new Serial();

  async function recover(): Promise<void> {
    if (!hasFailed) return;
    await database.close();
    await database.open();
    hasFailed = false;
  }

  return {
    reader: async () => {
      if (hasFailed) await turns.run(recover);
      return database;
    },
    write: (rows, { sync }) =>
      turns.run(async () => {
        await recover();
        try {
          await database.batch(rows, { sync });
        } catch (error) {
          // A write to a database that its owner has closed must not reopen it.
          hasFailed = database.status === "open";
          throw error;
        }
      }),
    close: () =>
      turns.run(async () => {
        hasFailed = false;
        await database.close();
      }),
  };
}
