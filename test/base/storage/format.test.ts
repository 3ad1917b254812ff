import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { crc32 } from "node:zlib";

import { afterEach, beforeEach, describe, expect, it } from "vitest";

import { createLayout } from "../../../localnet/layout.ts";
import { openOutboxFolder } from "../../../relayer/outboxFolder.ts";
import { keccakHash } from "../../../src/base/crypto/hash.ts";
import { systemClock } from "../../../src/base/runtime/clock.ts";
import { silentLogger as logger } from "../../../src/base/runtime/logger.ts";
import { checkFolderFormat } from "../../../src/base/storage/format.ts";
import { nodeFileSystem } from "../../../src/base/storage/nodeFileSystem.ts";
import { isLost } from "../../../src/base/storage/recordFiles.ts";
import { WriteAheadLog } from "../../../src/base/storage/writeAheadLog.ts";
import { encodeSegmentHeader, segmentName } from "../../../src/base/storage/writeAheadLogSegment.ts";
import { openSwapStore } from "../../../src/marketMaker/swapStore.ts";
import { Archive } from "../../../src/node/gateway/archive.ts";
import { openDirectory } from "../../../src/node/setup/identity.ts";
import { openChain, openJournal } from "../../../src/node/setup/openStorage.ts";
import { importProtection } from "../../../src/node/signer/protectionInterchange.ts";
import { createProtectionRecord, openProtectionRecord } from "../../../src/node/signer/protectionRecord.ts";
import { fresh } from "../../../src/node/signer/slashingProtection.ts";
import { temporaryFolder, type TemporaryFolder } from "../../support/temporaryFolder.ts";

const KEY = { genesis: keccakHash(Buffer.from("genesis")), publicKey: new Uint8Array(96) };

let folder: TemporaryFolder;
beforeEach(() => void (folder = temporaryFolder()));
afterEach(() => folder.remove());

const at = (...path: readonly string[]): string => join(folder.path, ...path);

function mark(path: string, text = "crema format 2\n"): void {
  mkdirSync(at(path), { recursive: true });
  writeFileSync(at(path, "FORMAT"), text);
}

/** Every file with its content, except for the locks, which hold no data. */
function contents(): Record<string, string> {
  const files = readdirSync(folder.path, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name))
    .filter((path) => !/\/lock\//i.test(path));
  return Object.fromEntries(files.map((path) => [path, readFileSync(path, "hex")]));
}

async function expectRefusal(open: () => unknown, found: number | null, supported = 1): Promise<unknown> {
  const before = contents();
  const error: unknown = await Promise.resolve()
    .then(open)
    .catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ name: "UnknownFormatError", exitCode: 2, found, supported });
  expect(contents()).toEqual(before);
  return error;
}

/** A segment with a valid header, and records in a layout that this release does not know. */
function writeSegment(directory: string, firstIndex: number, version: number): void {
  const header = Buffer.from(encodeSegmentHeader(firstIndex));
  header.writeUInt32BE(version, 8);
  header.writeUInt32BE(crc32(header.subarray(0, 20)), 20);
  writeFileSync(join(directory, segmentName(firstIndex)), Buffer.concat([header, Buffer.from("a vote")]));
}

describe("FORMAT-1: a store of a later release", () => {
  const node = (): Promise<unknown> => openJournal(at(), logger);
  it.each<[string, string, () => unknown]>([
    ["a node's directory", "", node],
    ["the journal", "journal", node],
    ["the chain, before the journal is touched", "chain", node],
    ["the blocks", "chain/blocks", () => openChain(at(), logger)],
    ["the payloads", "chain/payloads", () => openChain(at(), logger)],
    ["a key directory", "", () => openDirectory({ keyDir: at(), keyPasswordFile: at("password") })],
    ["an outbox", "a", () => openOutboxFolder({ folder: at("a"), patienceMs: 0, clock: systemClock, logger })],
    ["the market maker's store", "", () => openSwapStore(at(), logger)],
    ["its mirror", "mirror", () => openSwapStore(at(), logger)],
    ["a local network", "", () => createLayout(at())],
  ])("is refused and left alone: %s", async (_name, path, open) => {
    mark(path);
    expect(String(await expectRefusal(open, 2))).toMatch(/format version 2, .* up to version 1\b/);
  });

  it("is refused and left alone: the cache of L1's events", async () => {
    writeFileSync(at("l1-events"), "crema format 3\nwhatever follows");
    await expectRefusal(node, 3);
  });

  it("is refused and left alone: the gateway's index, although an earlier one is rebuilt", async () => {
    const withVersion = (version: number): void => {
      const database = new DatabaseSync(at("index"));
      database.exec(`CREATE TABLE IF NOT EXISTS other (a); PRAGMA user_version = ${version}`);
      database.close();
    };
    withVersion(7);
    await expectRefusal(() => Archive.open(at("index")), 7, 6);
    withVersion(4);
    const archive = Archive.open(at("index"));
    expect(archive.size).toBe(0n);
    archive.close();
  });

  it("is refused: an exported record", async () => {
    const text = JSON.stringify({ format: "crema-slashing-protection", version: "2" });
    await expectRefusal(() => importProtection(nodeFileSystem, at("record"), KEY, text), 2);
  });

  it.each(["", "crema format two", "crema format 0", "\0\0\0\0"])("is assumed if the marker is %j", async (text) => {
    mark("", text);
    await expectRefusal(node, null);
  });

  it("is not assumed without a marker, or with one up to this release's version", () => {
    const format = { name: "a store", version: 2 };
    expect(() => checkFolderFormat(format, at("missing"))).not.toThrow();
    for (const text of ["crema format 1", "crema format 2\r\nand a comment"]) {
      mark("", text);
      expect(() => checkFolderFormat(format, at())).not.toThrow();
    }
  });
});

describe("a log of a later release", () => {
  it.each([
    ["the newest segment", 1, 2],
    ["a segment after a gap", 9, 2],
    ["a version that never existed", 1, 0],
  ])("FORMAT-2: does not lose %s, in a signing record or a journal", async (_name, firstIndex, version) => {
    await createProtectionRecord(nodeFileSystem, at("journal"), fresh(KEY.genesis, KEY.publicKey));
    writeSegment(at("journal"), firstIndex, version);
    expect(isLost(await expectRefusal(() => openProtectionRecord(nodeFileSystem, at("journal"), KEY), version))).toBe(
      false,
    );
    await expectRefusal(() => openJournal(at(), logger), version);
  });

  it("FORMAT-3: is refused after a snapshot of its version, and does not count as a lost record", async () => {
    await createProtectionRecord(nodeFileSystem, at("record"), fresh(KEY.genesis, KEY.publicKey));
    const log = await WriteAheadLog.open(nodeFileSystem, at("record"));
    log.append(Uint8Array.of(0, 2));
    await log.close();
    writeFileSync(at("record", "votes.v2"), "a vote");
    expect(isLost(await expectRefusal(() => openProtectionRecord(nodeFileSystem, at("record"), KEY), 2))).toBe(false);
  });
});
