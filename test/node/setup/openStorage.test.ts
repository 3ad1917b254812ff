import {
  appendFileSync,
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";

import { afterAll, beforeAll, describe, expect, it } from "vitest";

import { toHex } from "../../../src/base/codec/hex.ts";
import { createNativeBls } from "../../../src/base/crypto/blsNative.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { openDiskStore } from "../../../src/base/storage/diskStore.ts";
import { checkLevelDb } from "../../../src/base/storage/levelDbCheck.ts";
import { nodeFileSystem } from "../../../src/base/storage/nodeFileSystem.ts";
import { SET_ASIDE_MAX } from "../../../src/base/storage/setAside.ts";
import { put, StoreCorruptError, type Operation } from "../../../src/base/storage/store.ts";
import { WriteAheadLog } from "../../../src/base/storage/writeAheadLog.ts";
import * as Keys from "../../../src/node/chain/chainKeys.ts";
import { ChainStore } from "../../../src/node/chain/chainStore.ts";
import { readPayload } from "../../../src/node/chain/payloadFiles.ts";
import { isDatabaseDamage, openChain, openJournal, setAside } from "../../../src/node/setup/openStorage.ts";
import type * as Committee from "../../../src/protocol/Committee.ts";
import * as Genesis from "../../../src/protocol/Genesis.ts";
import { CommitteeId, Epoch, Height, ValidatorId } from "../../../src/protocol/scalars.ts";
import { writeLongChain } from "../../bench/longChain.ts";
import { campaignSize } from "../../support/campaignSize.ts";
import { seededRandom } from "../../support/seededRandom.ts";
import { config, domain } from "../engine/support/fourMembers.ts";

const directories: string[] = [];
const BLOCKS = 60;
/** The short run takes every third file, starting at a different one for each kind of damage. */
const STRIDE = campaignSize({ short: 3, full: 1 });
const EVERYTHING = { start: Uint8Array.of(0), end: Uint8Array.of(255) };

function temporary(): string {
  const directory = mkdtempSync(join(tmpdir(), "crema-storage-"));
  directories.push(directory);
  return directory;
}

afterAll(() => {
  for (const directory of directories) rmSync(directory, { recursive: true });
});

async function aChain(): Promise<string> {
  const bls = await createNativeBls();
  const secretKeys = [1, 2, 3, 4].map((byte) => new Uint8Array(32).fill(byte));
  const members = secretKeys.map((secretKey, seat): Committee.Member => ({
    weight: 1n,
    transportKey: new Uint8Array(32).fill(seat + 1),
    address: "",
    validator: ValidatorId(BigInt(seat) + 1n),
    key: bls.publicKey(secretKey),
  }));
  const genesis = Genesis.hash(config);
  const directory = temporary();
  await writeLongChain(join(directory, "chain"), {
    blocks: BLOCKS,
    payloadBytes: 900,
    config,
    domain,
    secretKeys,
    committee: { id: CommitteeId(1n), members, randomness: genesis, createdNumber: 1n, createdAt: 1n },
    anchor: { number: 10n, hash: genesis },
  });
  // Reopening the store moves the log's contents into a table.
  await (await openDiskStore(join(directory, "chain", "blocks"))).close();
  return directory;
}

/** The database has a table and a log. The journal has three segments. */
async function aDataDirectory(): Promise<string> {
  const directory = await aChain();
  const blocks = join(directory, "chain", "blocks");
  const source = await openDiskStore(blocks);
  const rows: Operation[] = [];
  for await (const { key, value } of source.range(EVERYTHING)) rows.push(put(key, value));
  // Writing the same rows again fills several of the log's 32 KiB blocks.
  for (const row of [...rows, ...rows]) await source.batch([row], { sync: false });
  await source.close();
  const journal = await WriteAheadLog.open(nodeFileSystem, join(directory, "journal"), { segmentBytes: 200 });
  for (let entry = 0; entry < 12; entry++) {
    journal.append(Buffer.from(`the entry with number ${String(entry)}`));
    await journal.sync();
  }
  await journal.close();
  return directory;
}

function copyOf(directory: string): string {
  const copy = temporary();
  cpSync(directory, copy, { recursive: true });
  return copy;
}

interface Contents {
  readonly height: bigint;
  readonly rows: readonly string[];
  readonly payloads: readonly (string | undefined)[];
}

/** Opens a data directory as a node does, reads everything in it, and writes to it. */
async function use(directory: string): Promise<Contents> {
  const journal = await openJournal(directory, silentLogger);
  for await (const { index, data } of journal.replay()) {
    expect(Buffer.from(data).toString()).toMatch(new RegExp(`^(the entry with number ${String(index)}|new)$`));
  }
  journal.append(Buffer.from("new"));
  await journal.close();
  const { store, payloads: files } = await openChain(directory, silentLogger);
  const chain = await ChainStore.open(store, files, Genesis.header(config));
  const rows: string[] = [];
  for await (const { key, value } of store.range(EVERYTHING)) {
    // A lookup also goes through the table's filter.
    if (key[0] === Keys.tip[0] || rows.length % 8 === 0) expect(await store.get(key)).toEqual(value);
    rows.push(`${toHex(key)} ${toHex(value)}`);
  }
  const payloads: (string | undefined)[] = [];
  for await (const block of chain.blocks(Height(1n), chain.height)) {
    const payload = await readPayload(files, block);
    payloads.push(payload && toHex(payload));
  }
  await store.batch([{ kind: "delete", key: Keys.fork }], { sync: false });
  await Promise.all([store.close(), files.close()]);
  return { height: chain.height, rows, payloads };
}

function flip(path: string, fraction: number): void {
  const bytes = readFileSync(path);
  const bit = Math.floor(fraction * bytes.length * 8);
  if (bytes.length > 0) bytes.writeUInt8(bytes.readUInt8(bit >> 3) ^ (1 << (bit & 7)), bit >> 3);
  writeFileSync(path, bytes);
}

const DAMAGE: Record<string, (path: string, fraction: number) => void> = {
  empty: (path) => truncateSync(path),
  zeroed: (path) => writeFileSync(path, Buffer.alloc(statSync(path).size)),
  truncated: (path, fraction) => truncateSync(path, Math.floor(fraction * statSync(path).size)),
  "changed by one bit": flip,
  missing: (path) => rmSync(path),
};

function blocksFile(directory: string, pattern: RegExp): string {
  const blocks = join(directory, "chain", "blocks");
  return join(blocks, readdirSync(blocks).find((name) => pattern.test(name)) ?? "");
}

async function change(directory: string, operation: Operation): Promise<void> {
  const store = await openDiskStore(join(directory, "chain", "blocks"));
  await store.batch([operation], { sync: false });
  await store.close();
}

let sound: string;
let expected: Contents;
beforeAll(async () => {
  sound = await aDataDirectory();
  expected = await use(copyOf(sound));
});

describe("damaged files", () => {
  it("a sound data directory opens whole, also after its node was killed", async () => {
    expect(expected.height).toBe(BigInt(BLOCKS));
    const running = copyOf(sound);
    const { store } = await openChain(running, silentLogger);
    const killed = copyOf(running);
    await store.close();
    // A compaction was writing a table, and the last write is torn.
    writeFileSync(join(killed, "chain", "blocks", "000900.ldb"), "half a table");
    appendFileSync(blocksFile(killed, /\.log$/), "half a record");
    expect(await use(killed)).toEqual(expected);
  });

  it.each(Object.entries(DAMAGE))("HEAL-1, HEAL-2, HEAL-6: opening heals any file that is %s", async (_, damage) => {
    const random = seededRandom(7n);
    const files = readdirSync(sound, { recursive: true, encoding: "utf8" }).filter((name) =>
      statSync(join(sound, name)).isFile(),
    );
    expect(files.join()).toMatch(/(?=.*\.ldb)(?=.*\.log)(?=.*\.payloads)(?=.*\.wal)(?=.*lock.CURRENT)/);
    const turn = Object.values(DAMAGE).indexOf(damage);
    for (const name of files.filter((_name, index) => (index + turn) % STRIDE === 0)) {
      const copy = copyOf(sound);
      damage(join(copy, name), random.fraction());
      const { height, rows, payloads } = await use(copy);
      // The node either has every row, or starts from genesis. Only damage to the database may cost it.
      if (height === 0n) expect(name).toMatch(/^chain.blocks.(?:CURRENT|MANIFEST|\d)/);
      else expect(rows, name).toEqual(expected.rows);
      for (const [index, payload] of payloads.entries()) {
        if (payload !== undefined || !name.endsWith(".payloads")) expect(payload, name).toBe(expected.payloads[index]);
      }
    }
  });

  it.each(["chain", "chain/blocks", "chain/payloads", "journal"])("heals a file in place of %s", async (name) => {
    const copy = copyOf(sound);
    rmSync(join(copy, name), { recursive: true });
    writeFileSync(join(copy, name), "");
    expect((await use(copy)).height).toBe(name === "journal" ? expected.height : 0n);
  });

  it("HEAL-2: a flipped bit is found wherever it is in a table", async () => {
    const copy = copyOf(sound);
    const table = blocksFile(copy, /\.ldb$/);
    const { size } = statSync(table);
    // The filter and the indexes are near the end. The padding of the footer has no meaning.
    const offsets = [size - 1, size - 48, ...Array.from({ length: 40 }, (_, step) => size - 49 - step ** 2 * 7)];
    for (const offset of offsets) {
      flip(table, (offset + 0.5) / size);
      await expect(checkLevelDb(dirname(table))).rejects.toMatchObject({ name: "StoreCorruptError", path: table });
      await checkLevelDb(dirname(table), size - 1);
      flip(table, (offset + 0.5) / size);
    }
    await checkLevelDb(dirname(table), size);
  });

  it("HEAL-2: a gap in the log is damage, although LevelDB would skip it", async () => {
    const copy = copyOf(sound);
    flip(blocksFile(copy, /\.log$/), 0.1);
    expect((await use(copy)).height).toBe(0n);
  });

  const garbage = Uint8Array.of(9, 9, 9);
  it.each<[string, Operation]>([
    ["a malformed tip", put(Keys.tip, garbage)],
    ["a missing tip", { kind: "delete", key: Keys.tip }],
    ["a missing genesis", { kind: "delete", key: Keys.block(Height(0n)) }],
    ["a missing block", { kind: "delete", key: Keys.block(Height(30n)) }],
    ["a malformed block", put(Keys.block(Height(30n)), garbage)],
    ["malformed evidence", put(Keys.evidence(0), garbage)],
    ["a malformed resume", put(Keys.resume(Epoch(3n)), garbage)],
    ["a malformed committee", put(Keys.committee(CommitteeId(1n)), garbage)],
    ["a malformed fork", put(Keys.fork, garbage)],
  ])("HEAL-2: opening heals %s", async (_, operation) => {
    const copy = copyOf(sound);
    await change(copy, operation);
    expect((await use(copy)).height).toBe(0n);
  });

  it("HEAL-2: damage that a later read finds fails the next write, and the next start heals it", async () => {
    const copy = copyOf(sound);
    await change(copy, put(Keys.finalization(Height(7n)), garbage));
    const { store, payloads } = await openChain(copy, silentLogger);
    const chain = await ChainStore.open(store, payloads, Genesis.header(config));
    await expect(chain.finalization(Height(7n), Height(7n), false)).rejects.toSatisfy(isDatabaseDamage);
    await expect(chain.saveLightClient("live")).rejects.toSatisfy(isDatabaseDamage);
    await store.close();
    expect((await use(copy)).height).toBe(0n);
  });

  it("an error that is not damage sets nothing aside", async () => {
    const copy = copyOf(sound);
    // Permissions do not stop root, but a link to itself gives an error that says just as little about the data.
    const table = blocksFile(copy, /\.ldb$/);
    renameSync(table, join(copy, "table"));
    symlinkSync(table, table);
    await expect(openChain(copy, silentLogger)).rejects.toMatchObject({ name: "StoreUnavailableError", path: table });
    renameSync(join(copy, "table"), table);
    expect(await use(copy)).toEqual(expected);
  });

  it.each([false, true])("HEAL-2: only the newest damaged copies are kept (chain is a link: %s)", async (isLink) => {
    const [directory, disk] = [temporary(), temporary()];
    if (isLink) symlinkSync(disk, join(directory, "chain"));
    for (let round = 0; round <= SET_ASIDE_MAX; round++) {
      await (await openChain(directory, silentLogger)).store.close();
      setAside(directory, new StoreCorruptError("chain", undefined, "again"), silentLogger);
    }
    expect(readdirSync(isLink ? disk : directory).sort()).toEqual(["chain.damaged-2", "chain.damaged-3"]);
  });

  it("HEAL-2: a damaged database is moved aside, logged, and replaced with an empty one", async () => {
    const directory = copyOf(sound);
    rmSync(join(directory, "journal"), { recursive: true });
    const manifest = readdirSync(join(directory, "chain", "blocks")).find((name) => name.startsWith("MANIFEST")) ?? "";
    writeFileSync(join(directory, "chain", "blocks", manifest), "garbage");
    const said: unknown[] = [];
    const logger = { ...silentLogger, error: (_message: string, values?: unknown) => said.push(values) };
    const { store, payloads } = await openChain(directory, logger);
    expect((await ChainStore.open(store, payloads, Genesis.header(config))).height).toBe(0n);
    await store.close();
    expect(readdirSync(directory).sort()).toEqual(["chain", "chain.damaged-1"]);
    expect(said).toMatchObject([{ aside: join(directory, "chain.damaged-1") }]);
    setAside(directory, new StoreCorruptError("chain", undefined, "again"), silentLogger);
    expect(readdirSync(directory).sort()).toEqual(["chain.damaged-1", "chain.damaged-2"]);
  });

  it("HEAL-6: a damaged vote journal is moved aside unchanged and replaced with a new one", async () => {
    const directory = temporary();
    const path = join(directory, "journal");
    const fresh = await openJournal(directory, silentLogger);
    for (let vote = 0; vote < 3; vote++) {
      fresh.append(new TextEncoder().encode(`vote ${String(vote)}`));
      await fresh.sync();
    }
    await fresh.close();
    const again = await openJournal(directory, silentLogger);
    expect(again.nextIndex).toBe(3);
    await again.close();
    const [segment = ""] = readdirSync(path).filter((name) => name.endsWith(".wal"));
    const bytes = readFileSync(join(path, segment));
    const at = bytes.indexOf("vote 0");
    bytes[at] = (bytes[at] ?? 0) ^ 1;
    writeFileSync(join(path, segment), bytes);
    const said: unknown[] = [];
    const next = await openJournal(directory, { ...silentLogger, error: (_, values) => said.push(values) });
    expect(next.nextIndex).toBe(0);
    await next.close();
    expect(said).toMatchObject([{ aside: join(directory, "journal.damaged-1") }]);
    expect(readFileSync(join(directory, "journal.damaged-1", segment))).toEqual(bytes);
  });
});
