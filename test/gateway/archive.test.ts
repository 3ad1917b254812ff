import { mkdtempSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { afterEach, beforeEach, describe, expect, it } from "vitest";

import { NO_PLACE } from "../../src/chain/payloadFiles.ts";
import { Archive, GENERATION_HEIGHTS, type ArchivedBlock } from "../../src/gateway/archive.ts";
import * as Proofs from "../../src/lightclient/proofs.ts";
import * as Payload from "../../src/protocol/Payload.ts";
import { Epoch, Height, NamespaceId } from "../../src/protocol/scalars.ts";
import * as Transaction from "../../src/protocol/Transaction.ts";
import { Chain, EPOCH_LENGTH, makeCommittee, type ChainBlock } from "./http/chain.ts";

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
