import { existsSync, readFileSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";

import { ClassicLevel } from "classic-level";

import { fromHex, type Hex } from "../base/codec/hex.ts";
import { expectPresent } from "../base/runtime/assert.ts";
import type { Logger } from "../base/runtime/logger.ts";
import { openDiskStore } from "../base/storage/diskStore.ts";
import { writeFileDurably } from "../base/storage/durableFile.ts";
import { checkFolderFormat, type Format } from "../base/storage/format.ts";
import { lockPath } from "../base/storage/lock.ts";
import { put, type Store } from "../base/storage/store.ts";
import { inspect, type Inspection } from "./inspection.ts";

/** The market maker does not quote while this file exists. */
export const LOSS_FILE = "RECORDS-LOST.txt";

const FORMAT: Format = { name: "the market maker's store", version: 1 };

export interface SwapStore extends Store {
  /** Undefined unless records may have been lost. Names the damage and the remedy. */
  readonly loss: string | undefined;
}

/**
 * SWAP-4: opens the swap records. They cannot be rebuilt from the chains, and a database cannot tell that its log was cut short.
 * So every write goes to two databases, and each is restored from the other. A record that only one of them has is kept,
 * because a record too many is harmless.
 */
export async function openSwapStore(dataDir: string, logger: Logger): Promise<SwapStore> {
  for (const folder of [dataDir, join(dataDir, "mirror")]) checkFolderFormat(FORMAT, folder);
  await mkdir(dataDir, { recursive: true, mode: 0o700 });
  const unlock = await lockPath(join(dataDir, "in-use"));
  const stores: Store[] = [];
  const close = async (): Promise<void> => {
    await Promise.all(stores.map((store) => store.close()));
    await unlock();
  };
  try {
    const keepIn = join(dataDir, "damaged");
    const found = [await inspect(dataDir, keepIn), await inspect(join(dataDir, "mirror"), keepIn)];
    const loss = noteLoss(join(dataDir, LOSS_FILE), found, logger);
    const all = new Map(found.flatMap(({ values }) => [...values]));
    // A damaged database is replaced only after the other one holds what was rescued from it.
    const ordered = found.toSorted(
      (one, other) => Number(one.damage !== undefined) - Number(other.damage !== undefined),
    );
    for (const each of ordered) {
      // A power cut can leave a new database with an empty manifest, which LevelDB refuses to open.
      if (each.isNew || each.damage !== undefined) await ClassicLevel.destroy(each.path);
      const store = await openDiskStore(each.path);
      stores.push(store);
      await complete(store, each, all, logger);
    }
    return { ...mirrored(stores), loss, close };
  } catch (error) {
    await close();
    throw error;
  }
}

/** Writes the loss down before anything is repaired, so that a restart does not hide it. */
function noteLoss(file: string, found: readonly Inspection[], logger: Logger): string | undefined {
  const damage = found.flatMap((each) => each.damage ?? []).join("; ");
  const hasIntact = found.some((each) => !each.isNew && each.damage === undefined);
  // Both logs are written at the same time, so one power cut can leave the same mark on both.
  const isWhole = hasIntact || found.every((each) => each.mayBePowerCut);
  if (damage !== "" && isWhole) logger.warn("restoring the swap records from their second copy", { damage });
  else if (damage !== "") writeFileDurably(file, `${damage}\n`, { mode: 0o600 });
  if (!existsSync(file)) return undefined;
  const remedy = `Check the escrows for locks of this account that are still open (see "Damaged records" in docs/operating/market-maker.md), then delete ${file} and start again`;
  return `swap records may be lost: ${readFileSync(file, "utf8").trim()}. ${remedy}`;
}

async function complete(
  store: Store,
  found: Inspection,
  all: ReadonlyMap<Hex, Uint8Array>,
  logger: Logger,
): Promise<void> {
  const missing = [...all].filter(([id]) => found.damage !== undefined || !found.values.has(id));
  if (missing.length === 0) return;
  await store.batch(
    missing.map(([id, value]) => put(fromHex(id), value)),
    { sync: true },
  );
  logger.info("copied swap records to a database that lacked them", { path: found.path, records: missing.length });
}

function mirrored(stores: readonly Store[]): Omit<Store, "close"> {
  const first = expectPresent(stores[0], "a store");
  return {
    get: (key) => first.get(key),
    range: (range) => first.range(range),
    batch: async (operations, options) => {
      await Promise.all(stores.map((store) => store.batch(operations, options)));
    },
  };
}
