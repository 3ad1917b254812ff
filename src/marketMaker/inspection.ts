import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { cp, mkdir, readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";

import { ClassicLevel } from "classic-level";

import { concatBytes, toHex, type Hex } from "../base/codec/hex.ts";
import { openDiskStore } from "../base/storage/diskStore.ts";
import { writeFileDurably } from "../base/storage/durableFile.ts";
import { checkLevelDb } from "../base/storage/levelDbCheck.ts";
import { createChecksum, salvageLog, verifyTable, writesIn, type Checksum } from "../base/storage/levelDbFormat.ts";
import { StoreCorruptError } from "../base/storage/store.ts";
import { ALL_RECORDS, decodeRecord } from "./records.ts";

/** What one database of swap records contains. */
export interface Inspection {
  readonly path: string;
  /** The readable records, by swap id. */
  readonly values: ReadonlyMap<Hex, Uint8Array>;
  readonly isNew: boolean;
  /** What is damaged, and where the files are kept. Undefined if the database is intact. */
  readonly damage: string | undefined;
  /** Whether the only damage is that the last write reads as zeros. A power cut can do that to a write in progress. */
  readonly mayBePowerCut: boolean;
}

/** The disk store puts a checksum before each value. An intact record of the log needs no second check. */
const CHECKSUM_BYTES = 4;
const DATABASE_FILE = /^(CURRENT|MANIFEST-\d+|\d+\.(log|ldb|sst))$/;
/** LevelDB writes this and CURRENT before a new database has any content. */
const FIRST_MANIFEST = "MANIFEST-000001";
/** Writes take turns, so a power cut interrupts at most one record or probe, and the deletions before it. */
const UNSYNCED_BYTES_MAX = 2 * 1024;
const ZEROED_TAIL = "its log ends in zeros";

/**
 * Reads a database of swap records, and rescues what it can from a damaged one. The damaged files are copied to a folder below
 * `keepIn` before LevelDB opens them, because it deletes what it cannot read.
 */
export async function inspect(path: string, keepIn: string): Promise<Inspection> {
  await mkdir(path, { recursive: true, mode: 0o700 });
  let files = await readFiles(path);
  if (isUnfinished(files)) return { path, values: new Map(), isNew: true, damage: undefined, mayBePowerCut: false };
  const checksum = await createChecksum();
  let fault = await faultIn(path, files, checksum);
  if (fault === undefined) {
    const { values, faults } = await readValues(path);
    if (faults.length === 0) return { path, values, isNew: false, damage: undefined, mayBePowerCut: false };
    fault = faults.slice(0, 10).join("; ");
    files = await readFiles(path);
  }
  const kept = await keep(files, keepIn);
  const values = await rescue(kept, files, checksum);
  const damage = `${path} is damaged (${fault}), and its files are kept in ${kept}`;
  return { path, values, isNew: false, damage, mayBePowerCut: fault === ZEROED_TAIL };
}

async function readFiles(path: string): Promise<ReadonlyMap<string, Buffer>> {
  const files = new Map<string, Buffer>();
  for (const name of (await readdir(path)).filter((each) => DATABASE_FILE.test(each)).sort()) {
    files.set(name, await readFile(join(path, name)));
  }
  return files;
}

/** Whether the database has never been opened. A CURRENT that names a later manifest is what remains of a used one. */
function isUnfinished(files: ReadonlyMap<string, Buffer>): boolean {
  return [...files].every(([name, bytes]) => (name === "CURRENT" ? String(bytes).trim() : name) === FIRST_MANIFEST);
}

/** Finds the damage that LevelDB would pass over. */
async function faultIn(
  path: string,
  files: ReadonlyMap<string, Buffer>,
  checksum: Checksum,
): Promise<string | undefined> {
  const logs = [...files].filter(([name]) => name.endsWith(".log"));
  if (logs.length === 0) return "its log is missing";
  const isDamaged = (bytes: Buffer): boolean => salvageLog(bytes, checksum).state === "damaged";
  const damaged = logs.filter(([, bytes]) => isDamaged(bytes));
  const broken = damaged.find(([, bytes]) => isDamaged(withoutZeroedTail(bytes)));
  if (broken !== undefined) return `${broken[0]} has a damaged record`;
  try {
    await checkLevelDb(path);
  } catch (error) {
    if (error instanceof StoreCorruptError) return error.message;
    throw error;
  }
  // A manifest that has lost its end hides whole tables, which LevelDB would then delete.
  const manifest = files.get(String(files.get("CURRENT")).trim());
  if (manifest === undefined || salvageLog(manifest, checksum).state !== "intact") return "its manifest is damaged";
  return damaged.length > 0 ? ZEROED_TAIL : undefined;
}

function withoutZeroedTail(log: Buffer): Buffer {
  const end = log.findLastIndex((byte) => byte !== 0) + 1;
  return log.length - end <= UNSYNCED_BYTES_MAX ? log.subarray(0, end) : log;
}

/** Reads past damaged values. */
async function readValues(path: string): Promise<{ values: Map<Hex, Uint8Array>; faults: readonly string[] }> {
  const values = new Map<Hex, Uint8Array>();
  const faults: string[] = [];
  const note = (error: unknown): Uint8Array | undefined => {
    if (!(error instanceof StoreCorruptError)) throw error;
    faults.push(error.key === null ? error.message : unreadable(error.key));
    return error.damagedKey;
  };
  const store = await openDiskStore(path).catch((error: unknown) => void note(error));
  try {
    for (let start: Uint8Array | undefined = ALL_RECORDS.start; store !== undefined && start !== undefined;) {
      const range: typeof ALL_RECORDS = { ...ALL_RECORDS, start };
      start = undefined;
      try {
        for await (const { key, value } of store.range(range)) {
          if (decodeRecord(key, value) === undefined) faults.push(unreadable(toHex(key)));
          else values.set(toHex(key), value);
        }
      } catch (error) {
        const key = note(error);
        start = key && concatBytes(key, new Uint8Array(1));
      }
    }
  } finally {
    await store?.close();
  }
  return { values, faults };
}

function unreadable(id: string): string {
  return `the record of swap ${id} cannot be read`;
}

/** The folder is named after its content, so that a start that keeps failing does not fill the disk with copies. */
async function keep(files: ReadonlyMap<string, Buffer>, keepIn: string): Promise<string> {
  const hash = createHash("sha256");
  for (const bytes of files.values()) hash.update(bytes);
  const kept = join(keepIn, hash.digest("hex").slice(0, 12));
  await mkdir(kept, { recursive: true, mode: 0o700 });
  for (const [name, bytes] of files) writeFileDurably(join(kept, name), bytes, { mode: 0o600 });
  return kept;
}

/** LevelDB's repair recovers the tables. The logs are then replayed here, because the repair drops a log's intact records too. */
async function rescue(
  kept: string,
  files: ReadonlyMap<string, Buffer>,
  checksum: Checksum,
): Promise<ReadonlyMap<Hex, Uint8Array>> {
  const scratch = `${kept}.repair`;
  // A damaged table still has readable records, but it can make LevelDB abort the process. The next start then leaves it out.
  const hasCrashed = existsSync(scratch);
  try {
    await rm(scratch, { recursive: true, force: true });
    await cp(kept, scratch, { recursive: true });
    for (const [name, bytes] of files) {
      if (hasCrashed && name.endsWith(".ldb") && !isIntactTable(bytes, checksum)) await rm(join(scratch, name));
    }
    await ClassicLevel.repair(scratch);
    const { values } = await readValues(scratch);
    const logs = [...files].filter(([name]) => name.endsWith(".log"));
    for (const { key, value } of logs.flatMap(([, bytes]) => salvageLog(bytes, checksum).records).flatMap(writesIn)) {
      const content = value?.subarray(CHECKSUM_BYTES);
      if (content === undefined) values.delete(toHex(key));
      else if (decodeRecord(key, content) !== undefined) values.set(toHex(key), content);
    }
    return values;
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

function isIntactTable(bytes: Buffer, checksum: Checksum): boolean {
  try {
    verifyTable(bytes, checksum);
    return true;
  } catch (error) {
    if (error instanceof RangeError) return false;
    throw error;
  }
}
