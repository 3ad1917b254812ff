import {
  appendFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { ClassicLevel } from "classic-level";
import { afterAll, describe, expect, it } from "vitest";

import { hashBytes } from "../../src/base/crypto/hash.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import { silentLogger } from "../../src/base/runtime/logger.ts";
import { openDiskStore } from "../../src/base/storage/diskStore.ts";
import { SwapRecords } from "../../src/marketMaker/records.ts";
import { LOSS_FILE, openSwapStore } from "../../src/marketMaker/swapStore.ts";
import { temporaryFolder } from "../support/programWorld.ts";
import { recordOf, storeSwaps } from "./storedSwaps.ts";

/** The first five end up in a table, and the others in the log. */
const NONCES = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9];

const originals = new Map<typeof openDiskStore, string>();
afterAll(() => {
  for (const original of originals.values()) rmSync(original, { recursive: true });
});

/** Filling a store takes longer than most tests, so each of them gets a copy. */
async function filled(open: typeof openDiskStore): Promise<string> {
  let original = originals.get(open);
  if (original === undefined) {
    original = mkdtempSync(join(tmpdir(), "crema-swaps-"));
    originals.set(open, original);
    await storeSwaps(open(original), NONCES.slice(0, 5));
    await storeSwaps(open(original), NONCES.slice(5));
  }
  const folder = temporaryFolder();
  cpSync(original, folder, { recursive: true });
  return folder;
}

const openMirrored = (folder: string) => openSwapStore(folder, silentLogger);

async function reopen(folder: string): Promise<{ nonces: number[]; loss: string | undefined }> {
  const store = await openMirrored(folder);
  const records = await new SwapRecords(store).all().finally(() => store.close());
  return { nonces: records.map(({ nonce }) => nonce).sort((one, other) => one - other), loss: store.loss };
}

function fileIn(folder: string, pattern: RegExp): string {
  return join(
    folder,
    expectPresent(
      readdirSync(folder).find((name) => pattern.test(name)),
      "a file",
    ),
  );
}

function flip(file: string, at: number, bits = 0x10): void {
  const bytes = readFileSync(file);
  bytes.writeUInt8(bytes.readUInt8(at) ^ bits, at);
  writeFileSync(file, bytes);
}

const logIn = (folder: string): string => fileIn(folder, /\.log$/);

async function overwrite(folder: string, nonce: number): Promise<void> {
  const database = new ClassicLevel<Uint8Array, string>(folder, { keyEncoding: "view" });
  await database.put(hashBytes(recordOf(nonce).id), "something else");
  await database.close();
}

/** Each kind of damage, and the nonces of the swaps that it destroys. */
const DAMAGES: readonly (readonly [string, (folder: string) => unknown, readonly number[]])[] = [
  ["a flipped bit in the log", (folder) => flip(logIn(folder), 100), [5]],
  ["a length in the log that points beyond its end", (folder) => flip(logIn(folder), 5, 0x40), [5]],
  ["a log full of zeros", (folder) => writeFileSync(logIn(folder), Buffer.alloc(3_000)), NONCES.slice(5)],
  ["a missing log", (folder) => rmSync(logIn(folder)), NONCES.slice(5)],
  ["an empty CURRENT", (folder) => truncateSync(join(folder, "CURRENT")), []],
  ["a missing CURRENT", (folder) => rmSync(join(folder, "CURRENT")), []],
  ["a damaged manifest", (folder) => flip(fileIn(folder, /^MANIFEST/), 20), []],
  ["a short manifest", (folder) => truncateSync(fileIn(folder, /^MANIFEST/), 60), []],
  ["a short table", (folder) => truncateSync(fileIn(folder, /\.ldb$/), 100), NONCES.slice(0, 5)],
  [
    "a damaged table",
    (folder) => flip(fileIn(folder, /\.ldb$/), statSync(fileIn(folder, /\.ldb$/)).size - 2),
    NONCES.slice(0, 5),
  ],
  ["a missing table", (folder) => rmSync(fileIn(folder, /\.ldb$/)), NONCES.slice(0, 5)],
  [
    "the loss of everything but CURRENT",
    (folder) => {
      for (const pattern of [/^MANIFEST/, /\.log$/, /\.ldb$/]) rmSync(fileIn(folder, pattern));
    },
    NONCES,
  ],
  ["one unreadable record", (folder) => overwrite(folder, 2), [2]],
];

describe("SWAP-4: swap records that have a mirror", () => {
  const emptyLog = [
    "an empty log, which looks like no damage",
    (folder: string) => truncateSync(logIn(folder)),
    [],
  ] as const;

  it.each([...DAMAGES, emptyLog])("survive %s", async (_title, damage) => {
    const folder = await filled(openMirrored);
    await damage(folder);
    expect(await reopen(folder)).toEqual({ nonces: NONCES, loss: undefined });
  });

  it("survive the loss of one database after the other", async () => {
    const folder = await filled(openMirrored);
    for (const database of ["mirror", ".", "mirror"]) {
      for (const pattern of [/\.ldb$/, /\.log$/]) rmSync(fileIn(join(folder, database), pattern));
      await storeSwaps(openMirrored(folder), []);
      expect(await reopen(folder)).toEqual({ nonces: NONCES, loss: undefined });
    }
  });

  it("are reported as lost if both databases are damaged, and each gives what it has", async () => {
    const folder = await filled(openMirrored);
    await overwrite(folder, 2);
    await overwrite(join(folder, "mirror"), 3);
    expect(await reopen(folder)).toEqual({ nonces: NONCES, loss: expect.stringContaining(recordOf(2).id) as unknown });
  });

  it.each<[string, (log: string) => void]>([
    ["all", (log) => appendFileSync(log, Buffer.alloc(53))],
    ["the end", (log) => writeFileSync(log, readFileSync(log).fill(0, statSync(log).size - 20))],
  ])("are not reported as lost if a power cut leaves zeros for %s of the last write in both logs", async (_, cut) => {
    const folder = await filled(openMirrored);
    const store = await openMirrored(folder);
    await new SwapRecords(store).put(recordOf(10));
    await new SwapRecords(store).probe();
    await store.close();
    for (const database of [".", "mirror"]) cut(logIn(join(folder, database)));
    expect(await reopen(folder)).toEqual({ nonces: [...NONCES, 10], loss: undefined });
  });

  it("are reported as lost if both logs end in more zeros than a power cut explains", async () => {
    const folder = await filled(openMirrored);
    for (const log of [logIn(folder), logIn(join(folder, "mirror"))]) writeFileSync(log, readFileSync(log).fill(0));
    expect((await reopen(folder)).loss).toContain(LOSS_FILE);
  });

  it.each([".", "mirror"])("survive a crash while the database in %s is replaced", async (database) => {
    const folder = await filled(openMirrored);
    const path = join(folder, database);
    for (const name of readdirSync(path)) if (/^(MANIFEST|\d)/.test(name)) rmSync(join(path, name));
    expect(await reopen(folder)).toEqual({ nonces: NONCES, loss: undefined });
  });

  it("survive a power cut while the mirror is created", async () => {
    const folder = await filled(openDiskStore);
    mkdirSync(join(folder, "mirror"));
    // LevelDB syncs CURRENT, but not its first manifest.
    writeFileSync(join(folder, "mirror", "CURRENT"), "MANIFEST-000001\n");
    writeFileSync(join(folder, "mirror", "MANIFEST-000001"), "");
    expect(await reopen(folder)).toEqual({ nonces: NONCES, loss: undefined });
  });

  it("stay deleted, and a probe leaves nothing behind", async () => {
    const folder = await filled(openMirrored);
    const store = await openMirrored(folder);
    await new SwapRecords(store).probe();
    await new SwapRecords(store).delete(recordOf(0).id);
    await store.close();
    expect(await reopen(folder)).toEqual({ nonces: NONCES.slice(1), loss: undefined });
  });
});

describe("SWAP-4: swap records in a single database, as the first release wrote them", () => {
  it("open whole, even if the log spans several blocks and a crash has cut its last write short", async () => {
    const folder = temporaryFolder();
    const nonces = Array.from({ length: 120 }, (_, nonce) => nonce);
    await storeSwaps(openDiskStore(folder), nonces);
    truncateSync(logIn(folder), statSync(logIn(folder)).size - 10);
    expect(await reopen(folder)).toEqual({ nonces: nonces.slice(0, -1), loss: undefined });
  });

  it.each(DAMAGES)(
    "report %s until the operator has seen it, and keep the other swaps",
    async (_title, damage, lost) => {
      const folder = await filled(openDiskStore);
      await damage(folder);
      const nonces = NONCES.filter((nonce) => !lost.includes(nonce));
      const reported = { nonces, loss: expect.stringContaining(`delete ${join(folder, LOSS_FILE)}`) as unknown };
      expect([await reopen(folder), await reopen(folder)]).toEqual([reported, reported]);
      rmSync(join(folder, LOSS_FILE));
      expect(await reopen(folder)).toEqual({ nonces, loss: undefined });
    },
  );

  it("keep the bytes of a damaged log, which LevelDB would delete", async () => {
    const folder = await filled(openDiskStore);
    flip(logIn(folder), 100);
    const damaged = readFileSync(logIn(folder));
    await reopen(folder);
    expect(readFileSync(logIn(fileIn(join(folder, "damaged"), /./)))).toEqual(damaged);
  });
});
