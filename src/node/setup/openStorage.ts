import { existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import type { Logger } from "../../base/runtime/logger.ts";
import { openDiskStore } from "../../base/storage/diskStore.ts";
import { checkFileFormat, checkFolderFormat } from "../../base/storage/format.ts";
import { checkLevelDb } from "../../base/storage/levelDbCheck.ts";
import { nodeFileSystem } from "../../base/storage/nodeFileSystem.ts";
import { moveAside } from "../../base/storage/setAside.ts";
import { StoreCorruptError, type Store } from "../../base/storage/store.ts";
import { watchedStore } from "../../base/storage/watchedStore.ts";
import { WriteAheadLog, WriteAheadLogCorruptError } from "../../base/storage/writeAheadLog.ts";
import { EVENT_FILE_FORMAT } from "../../l1/follower/eventFile.ts";
import { ChainStore } from "../chain/chainStore.ts";
import { openPayloadFiles, type PayloadFiles } from "../chain/payloadFiles.ts";

export const CHAIN_DIRECTORY = "chain";
export const JOURNAL_DIRECTORY = "journal";

/** These are in the chain's directory, so that they are set aside together. */
export const BLOCKS_DIRECTORY = join(CHAIN_DIRECTORY, "blocks");
export const PAYLOADS_DIRECTORY = join(CHAIN_DIRECTORY, "payloads");
export const INDEX_FILE = join(CHAIN_DIRECTORY, "index.sqlite");
/** This file exists until the database is closed without an error. Damage can abort the process before it says why. */
const UNCLEAN_FILE = join(BLOCKS_DIRECTORY, "UNCLEAN");
/** This file tells the next start about damage that was found while the node was running. */
const DAMAGED_FILE = join(BLOCKS_DIRECTORY, "DAMAGED");

/** After a clean stop, only this much of the database is verified, so that an upgrade is quick however long the chain is. */
export const CHECKED_BYTES_MAX = 256 * 1024 * 1024;

/** The folders that can get a format marker. Each can change its format without the others. */
const FOLDERS = {
  "": "the node's data directory",
  [CHAIN_DIRECTORY]: "the chain's directory",
  [BLOCKS_DIRECTORY]: "the block store",
  [PAYLOADS_DIRECTORY]: "the store of payloads",
  [JOURNAL_DIRECTORY]: "the vote journal",
};

/** FORMAT-1: looks at all stores at once, so that none is repaired before another is refused. */
function checkFormats(dataDir: string): void {
  for (const [folder, name] of Object.entries(FOLDERS)) checkFolderFormat({ name, version: 1 }, join(dataDir, folder));
  checkFileFormat(EVENT_FILE_FORMAT, join(dataDir, "l1-events"));
}

export function isDatabaseDamage(error: unknown): error is StoreCorruptError {
  return error instanceof StoreCorruptError;
}

/** HEAL-2: renames a damaged database with its payloads. The node will fetch all final blocks from peers again. */
export function setAside(dataDir: string, error: StoreCorruptError, logger: Logger): void {
  const aside = moveAside(join(dataDir, CHAIN_DIRECTORY));
  logger.error("moved the damaged block store aside; all blocks will be fetched again", {
    file: error.path,
    aside,
    reason: error.message,
  });
}

export interface OpenedChain {
  readonly store: Store;
  readonly payloads: PayloadFiles;
}

/**
 * Opens the chain, or an empty one if it is damaged. Open the journal first: its lock keeps other processes from
 * changing the files while they are verified.
 */
export async function openChain(dataDir: string, logger: Logger): Promise<OpenedChain> {
  checkFormats(dataDir);
  try {
    await checkFiles(dataDir, logger);
    return await openAndCheck(dataDir, logger);
  } catch (error) {
    if (!isDatabaseDamage(error)) throw error;
    setAside(dataDir, error, logger);
    return openAndCheck(dataDir, logger);
  }
}

async function checkFiles(dataDir: string, logger: Logger): Promise<void> {
  for (const directory of [CHAIN_DIRECTORY, BLOCKS_DIRECTORY, PAYLOADS_DIRECTORY]) {
    const path = join(dataDir, directory);
    if (isFile(path)) throw new StoreCorruptError(path, undefined, "it is not a directory");
  }
  const [blocks, damaged] = [join(dataDir, BLOCKS_DIRECTORY), join(dataDir, DAMAGED_FILE)];
  if (existsSync(damaged)) {
    throw new StoreCorruptError(blocks, undefined, `the last run found damage: ${readFileSync(damaged, "utf8")}`);
  }
  const isUnclean = existsSync(join(dataDir, UNCLEAN_FILE));
  if (isUnclean) logger.info("verifying the whole block store, because the last run did not stop cleanly");
  await checkLevelDb(blocks, isUnclean ? Infinity : CHECKED_BYTES_MAX);
}

async function openAndCheck(dataDir: string, logger: Logger): Promise<OpenedChain> {
  const store = await openBlocks(dataDir, logger);
  try {
    const payloads = await openPayloadFiles(nodeFileSystem, join(dataDir, PAYLOADS_DIRECTORY));
    await ChainStore.check(store, payloads);
    return { store, payloads };
  } catch (error) {
    await store.close();
    throw error;
  }
}

/** The two marker files are not synced. If a power cut loses one, the damage is found again. */
async function openBlocks(dataDir: string, logger: Logger): Promise<Store> {
  const [blocks, unclean] = [join(dataDir, BLOCKS_DIRECTORY), join(dataDir, UNCLEAN_FILE)];
  mkdirSync(blocks, { recursive: true, mode: 0o700 });
  if (!existsSync(unclean)) writeFileSync(unclean, "");
  return watchedStore(await openDiskStore(blocks), {
    onDamage: (error) => {
      try {
        writeFileSync(join(dataDir, DAMAGED_FILE), error.message);
      } catch (failure) {
        logger.warn("could not record that the block store is damaged", { error: failure });
      }
    },
    onCleanClose: () => rmSync(unclean, { force: true }),
  });
}

/**
 * HEAL-6: opens the vote journal. A damaged journal is moved aside and replaced with an empty one. This is safe because
 * the signing record prevents conflicting votes.
 */
export async function openJournal(dataDir: string, logger: Logger): Promise<WriteAheadLog> {
  checkFormats(dataDir);
  const path = join(dataDir, JOURNAL_DIRECTORY);
  try {
    if (isFile(path)) throw new WriteAheadLogCorruptError(path, 0, "it is not a directory");
    return await WriteAheadLog.open(nodeFileSystem, path);
  } catch (error) {
    if (!(error instanceof WriteAheadLogCorruptError)) throw error;
    logger.error("moved the damaged vote journal aside", { aside: moveAside(path), reason: error.message });
    return WriteAheadLog.open(nodeFileSystem, path);
  }
}

function isFile(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isFile() === true;
}
