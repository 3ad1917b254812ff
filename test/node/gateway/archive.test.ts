import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";

import { afterEach, beforeEach, describe, expect, it } from "vitest";

import { NO_PLACE } from "../../../src/node/chain/payloadFiles.ts";
import { Archive, GENERATION_HEIGHTS, type ArchivedBlock } from "../../../src/node/gateway/archive.ts";
import { IndexDatabase } from "../../../src/node/gateway/indexDatabase.ts";
import { removeIndex, type IndexError } from "../../../src/node/gateway/indexFile.ts";
import * as Proofs from "../../../src/protocol/lightclient/proofs.ts";
import * as Payload from "../../../src/protocol/Payload.ts";
import { Epoch, Height, NamespaceId } from "../../../src/protocol/scalars.ts";
import * as Transaction from "../../../src/protocol/Transaction.ts";
import { Chain, EPOCH_LENGTH, makeCommittee, type ChainBlock } from "../../support/chain.ts";

const committees = [makeCommittee(1), makeCommittee(2)];
const namespace = NamespaceId(7n);
const transactionOf = (number: number) => Transaction.plain(namespace, Uint8Array.of(number));
const payloadOf = (...numbers: number[]) => [
  { namespace, envelopes: numbers.map((each) => transactionOf(each).envelope) },
];
const archived = ({ header, payload }: ChainBlock): ArchivedBlock => ({
  header,
  place: NO_PLACE,
  contents: Payload.contents(payload),
});

let directory: string;
let path: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "crema-archive-"));
  path = join(directory, "index.sqlite");
});
afterEach(() => {
  rmSync(directory, { recursive: true });
});

/** Creates a chain and its archive. Each block contains one transaction, numbered by height. */
async function fill(length: number): Promise<{ chain: Chain; archive: Archive }> {
  const chain = new Chain(committees);
  for (let height = 1; height <= length; height++) chain.append(payloadOf(height), height % 3 !== 1);
  const archive = Archive.open(path);
  await append(archive, chain, 0);
  return { chain, archive };
}

async function append(archive: Archive, chain: Chain, from: number): Promise<void> {
  const certificates = [...chain.finalizations.values()].map(({ certificate }) => certificate);
  await archive.append(chain.blocks.slice(from).map(archived), certificates);
}

describe("archive", () => {
  it("finds blocks, transactions, finalizations and handovers, even after reopening", async () => {
    const { chain, archive: first } = await fill(25);
    first.close();
    const archive = Archive.open(path);
    expect(archive.size).toBe(26n);
    for (const { header, hash } of chain.blocks) {
      expect(archive.blockAt(header.height)).toEqual({ header, place: NO_PLACE });
      expect(archive.heightOf(hash)).toBe(header.height);
    }
    const place = archive.placeOf(namespace, Transaction.hash(transactionOf(12)));
    expect(place).toEqual({ height: 12n, index: 0 });
    expect(archive.placeOf(NamespaceId(8n), Transaction.hash(transactionOf(12)))).toBeUndefined();
    expect(archive.handoverOf(Epoch(2n))).toBe(BigInt(2 * EPOCH_LENGTH));
    expect(archive.finalization({ kind: "latest" })?.height).toBe(24n);
    expect(archive.finalization({ kind: "at", height: Height(13n) })).toBeUndefined();
    expect(archive.finalization({ kind: "at-or-below", height: Height(13n) })?.height).toBe(12n);
    expect(archive.finalization({ kind: "at-or-above", height: Height(13n) })?.height).toBe(14n);
    expect(archive.blockAt(Height(2n ** 64n - 1n))).toBeUndefined();
    archive.close();
  });

  it("proves every block in the history of every later one", async () => {
    const { chain, archive } = await fill(20);
    for (const head of chain.blocks.slice(1)) {
      for (const { header } of chain.blocks.slice(0, Number(head.header.height))) {
        const proof = await archive.historyPath(header.height, head.header.height);
        expect(Proofs.verifyHistory(head.header, header, proof)).toBe(true);
      }
    }
    expect(await archive.historyPath(Height(1n), 22n)).toBeUndefined();
    archive.close();
  });

  it("records participation per epoch, and discards epochs that a resume rolled back", async () => {
    const { chain, archive } = await fill(25);
    expect(archive.epochs().map(({ committee, finalizations }) => [committee, finalizations])).toEqual([
      [1n, 6],
      [2n, 7],
      [2n, 3],
    ]);
    expect(archive.epochs()[1]?.startedAt).toBe(chain.at(11).header.timestamp);
    archive.truncate(15n);
    expect(archive.epochs()).toHaveLength(2);
    archive.close();
  });

  it("returns the first occurrence of a duplicated transaction", async () => {
    const { chain, archive } = await fill(3);
    chain.append(payloadOf(9, 2));
    await append(archive, chain, 4);
    expect(archive.placeOf(namespace, Transaction.hash(transactionOf(2)))).toEqual({ height: 2n, index: 0 });
    expect(archive.placeOf(namespace, Transaction.hash(transactionOf(9)))).toEqual({ height: 4n, index: 0 });
    archive.close();
  });

  it("finds the first and last blocks of a namespace, and stores namespace tables", async () => {
    const { chain, archive } = await fill(3);
    const last = NamespaceId(2n ** 64n - 1n);
    chain.append([{ namespace: last, envelopes: [Uint8Array.of(0)] }]);
    chain.append();
    await append(archive, chain, 4);
    expect(archive.extentOf(namespace, Height(0n))).toEqual({ first: 1n, latest: 3n });
    expect(archive.extentOf(namespace, Height(2n))).toEqual({ first: 2n, latest: 3n });
    expect(archive.extentOf(last, Height(0n))).toEqual({ first: 4n, latest: 4n });
    expect(archive.extentOf(last, Height(5n))).toBeUndefined();
    expect(archive.extentOf(NamespaceId(8n), Height(0n))).toBeUndefined();
    const [third, fourth] = [chain.at(3), chain.at(4)];
    const table = Payload.table(Payload.contents(third.payload));
    expect(archive.tableOf(Height(3n))).toBeUndefined();
    archive.saveTable(third.header, table);
    // The chain switched branches, so a different block is now at this height.
    archive.saveTable({ ...third.header, height: fourth.header.height }, table);
    expect(archive.tableOf(Height(3n))).toEqual(table);
    expect(archive.tableOf(Height(4n))).toBeUndefined();
    archive.truncate(3n);
    expect(archive.extentOf(namespace, Height(0n))).toEqual({ first: 1n, latest: 2n });
    expect(archive.tableOf(Height(3n))).toBeUndefined();
    archive.close();
  });

  it("RESUME-7: rolls back and follows another branch, leaving no trace of the old one", async () => {
    const { archive } = await fill(15);
    const branch = new Chain(committees);
    for (let height = 1; height <= 8; height++) branch.append(payloadOf(height), height % 3 !== 1);
    for (let height = 9; height <= 22; height++) branch.append(payloadOf(100 + height), true);
    archive.truncate(9n);
    expect(archive.tip?.header.height).toBe(8n);
    expect(archive.placeOf(namespace, Transaction.hash(transactionOf(12)))).toBeUndefined();
    expect(archive.handoverOf(Epoch(1n))).toBeUndefined();
    await append(archive, branch, 9);
    const { header } = branch.at(12);
    const proof = await archive.historyPath(header.height, 22n);
    expect(Proofs.verifyHistory(branch.at(22).header, header, proof)).toBe(true);
    archive.close();
  });

  it("prunes only the transactions of generations whose payloads are gone", async () => {
    const { chain, archive } = await fill(5);
    archive.prune(Height(GENERATION_HEIGHTS - 1n));
    expect(archive.placeOf(namespace, Transaction.hash(transactionOf(3)))).toBeDefined();
    archive.prune(Height(GENERATION_HEIGHTS));
    expect(archive.placeOf(namespace, Transaction.hash(transactionOf(3)))).toBeUndefined();
    expect(archive.heightOf(chain.at(3).hash)).toBe(3n);
    archive.close();
  });

  it("starts empty if the file is corrupt", async () => {
    const { archive } = await fill(5);
    archive.close();
    writeFileSync(path, "no database at all, but long enough to be read as one".repeat(20));
    const second = Archive.open(path);
    expect(second.size).toBe(0n);
    second.close();
    truncateSync(path, 5000);
    const third = Archive.open(path);
    expect(third.size).toBe(0n);
    third.close();
  });
});

describe("a damaged index", () => {
  const PAGE_BYTES = 4096;
  let chain: Chain;
  beforeEach(async () => {
    const filled = await fill(5);
    filled.archive.close();
    chain = filled.chain;
  });

  const sql = (text: string) => (): void => {
    const database = new DatabaseSync(path);
    database.exec(text);
    database.close();
  };
  const overwrite = (byte: number, from: number, to?: number) => (): void => {
    writeFileSync(path, readFileSync(path).fill(byte, from, to));
  };

  it.each<readonly [string, () => void]>([
    ["zeros", overwrite(0, 0)],
    ["garbage after the first page", overwrite(0xa5, PAGE_BYTES)],
    ["a header that forbids writing", overwrite(3, 18, 19)],
    ["an empty file", () => truncateSync(path, 0)],
    ["half a file", () => truncateSync(path, statSync(path).size / 2)],
    ["a read-only file", () => chmodSync(path, 0o444)],
    ["an unreadable file", () => chmodSync(path, 0)],
    ["garbage in the log", () => writeFileSync(`${path}-wal`, Buffer.alloc(3 * PAGE_BYTES, 0xa5))],
    ["garbage in the shared memory", () => writeFileSync(`${path}-shm`, Buffer.alloc(100, 0xa5))],
    ["a directory in place of the log", () => mkdirSync(`${path}-wal`)],
    ["a link to nowhere", () => symlinkSync(join(directory, "no", "where"), `${path}-shm`)],
    ["a missing table", sql("DROP TABLE summaries")],
    ["a newest block that does not decode", sql("UPDATE blocks SET record = x'00' WHERE height = 5")],
    ["a newest block that has changed", sql("UPDATE blocks SET hash = zeroblob(32) WHERE height = 5")],
  ])("is usable after opening: %s", async (_what, spoil) => {
    spoil();
    const archive = Archive.open(path);
    chain.append(payloadOf(6), true);
    await append(archive, chain, Number(archive.size));
    expect(archive.blockAt(Height(5n))?.header).toEqual(chain.at(5).header);
    expect(archive.size).toBe(7n);
    archive.close();
  });

  const block2 = (archive: Archive) => archive.blockAt(Height(2n));
  const grow = (archive: Archive) => (chain.append(payloadOf(6), true), append(archive, chain, 6));
  it.each<readonly [string, string, (archive: Archive) => unknown]>([
    ["a missing block", "DELETE FROM blocks WHERE height = 2", block2],
    [
      "another block's record",
      "UPDATE blocks SET record = (SELECT record FROM blocks WHERE height = 1) WHERE height = 2",
      block2,
    ],
    [
      "a record that does not decode",
      "UPDATE finalizations SET record = x'ff'",
      (one) => one.finalization({ kind: "latest" }),
    ],
    ["a missing history node", "DELETE FROM history", (one) => one.historyPath(Height(1n), 6n)],
    ["a missing column", "ALTER TABLE summaries DROP COLUMN record", (one) => one.summaryOf(Height(1n))],
    ["a row in the way of a write", "INSERT INTO summaries VALUES (6, x'00')", grow],
  ])("is reported once, by name, when it shows later: %s", async (_what, spoil, use) => {
    sql(spoil)();
    const failures: IndexError[] = [];
    const archive = Archive.open(path, { onFailure: (error) => failures.push(error) });
    await expect(Promise.resolve(archive).then(use)).rejects.toThrow(`the index ${path} is damaged`);
    expect(() => archive.epochs()).toThrow("is damaged");
    expect(failures.map(({ isDamage }) => isDamage)).toEqual([true]);
    archive.close();
  });

  it("is kept if it must not be replaced again", () => {
    overwrite(0xa5, 0)();
    const onReplace = (error: IndexError): never => {
      throw error;
    };
    expect(() => Archive.open(path, { onReplace })).toThrow(`the index ${path} is damaged`);
    expect(readFileSync(path)[0]).toBe(0xa5);
  });

  it("is named if it cannot be replaced", () => {
    const unreachable = join(directory, "x".repeat(300));
    expect(() => removeIndex(unreachable)).toThrow(`the index ${unreachable} cannot be replaced`);
  });

  it("a full disk is not damage", () => {
    const database = new IndexDatabase(path);
    const failures: IndexError[] = [];
    database.onFailure((error) => failures.push(error));
    database.exec("PRAGMA max_page_count = 1");
    expect(() => database.run("INSERT INTO tables VALUES (1, zeroblob(100000))")).toThrow("disk is full");
    expect(failures.map(({ isDamage }) => isDamage)).toEqual([false]);
    database.close();
  });
});
