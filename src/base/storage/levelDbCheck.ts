import { readdir, readFile, stat } from "node:fs/promises";
import { join } from "node:path";

import { codeOf, messageOf } from "../runtime/errors.ts";
import { createChecksum, readLog, readManifest, verifyTable } from "./levelDbFormat.ts";
import { StoreCorruptError, StoreUnavailableError } from "./store.ts";

/** These mean that a file is gone, or is not a file. Any other system error says nothing about the data. */
const DAMAGE_CODES = ["ENOENT", "EISDIR", "ENOTDIR"];

/**
 * Verifies the files of a LevelDB database that no process has open. LevelDB itself does not verify its tables, so
 * damage can hide rows or abort the process. It also skips damaged log records, and silently starts afresh without its
 * CURRENT file. A torn log tail passes, because a crash leaves one.
 *
 * Only the newest tables are read, up to `tableBytesMax`, and the others are checked for their size. Throws
 * `StoreCorruptError` and `StoreUnavailableError`.
 */
export async function checkLevelDb(path: string, tableBytesMax = Infinity): Promise<void> {
  const names = await inspect(path, () =>
    readdir(path).catch((error: unknown) => {
      if (codeOf(error) !== "ENOENT") throw error;
      return [];
    }),
  );
  // The creation of a database may have been interrupted.
  if (!names.some((name) => name === "CURRENT" || /^\d+\.(?:log|ldb)$/.test(name))) return;
  const checksum = await createChecksum();
  const read = <T>(name: string, parse: (file: Buffer) => T): Promise<T> =>
    inspect(join(path, name), async (file) => parse(await readFile(file)));

  const { tables, log } = await read(await read("CURRENT", manifestName), (file) => readManifest(file, checksum));
  const logs = names.filter((name) => /^\d+\.log$/.test(name) && Number.parseInt(name, 10) >= log);
  // If the oldest log is gone, or the manifest is cut short, the newer logs would be applied on top of a gap.
  if (log > 0 && logs.length > 0) await inspect(join(path, fileName(log, "log")), (file) => stat(file));
  for (const name of logs) await read(name, (file) => readLog(file, checksum));

  let left = tableBytesMax;
  for (const [number, size] of [...tables].sort(([a], [b]) => b - a)) {
    await inspect(join(path, fileName(number, "ldb")), async (file) => {
      const found = (await stat(file)).size;
      if (found !== size) throw new RangeError(`it has ${found} bytes instead of ${size}`);
      left -= size;
      if (left >= 0) verifyTable(await readFile(file), checksum);
    });
  }
}

function fileName(number: number, extension: string): string {
  return `${String(number).padStart(6, "0")}.${extension}`;
}

function manifestName(current: Buffer): string {
  const name = /^(MANIFEST-\d+)\n$/.exec(current.toString("latin1"))?.[1];
  if (name === undefined) throw new RangeError("it does not name a manifest");
  return name;
}

async function inspect<T>(file: string, work: (file: string) => Promise<T>): Promise<T> {
  try {
    return await work(file);
  } catch (error) {
    const isDamage = error instanceof RangeError || DAMAGE_CODES.includes(codeOf(error) ?? "");
    throw isDamage ? new StoreCorruptError(file, undefined, messageOf(error)) : new StoreUnavailableError(file, error);
  }
}
