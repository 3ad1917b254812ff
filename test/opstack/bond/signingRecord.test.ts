import { describe, expect, it } from "vitest";

import { WriteAheadLogFailedError } from "../../../src/base/storage/writeAheadLog.ts";
import { createSigningRecord, openSigningRecord, type SigningRecord } from "../../../src/opstack/bond/signingRecord.ts";
import type { BlockId } from "../../../src/opstack/chain/entry.ts";
import { NamespaceId } from "../../../src/protocol/scalars.ts";
import { PowerLoss, SimulatedDisk } from "../../base/storage/simulatedFileSystem.ts";
import { seededRandom } from "../../support/seededRandom.ts";
import { blockId } from "../chain/namespace.ts";

const signatory = { address: `0x${"ab".repeat(20)}`, namespace: NamespaceId(901n) } as const;
const open = (disk: SimulatedDisk, directory = "record", of = signatory): Promise<SigningRecord> =>
  openSigningRecord(disk.fileSystem, directory, of);

async function made(above?: bigint, seed = 1n): Promise<SimulatedDisk> {
  const disk = new SimulatedDisk(seededRandom(seed));
  await createSigningRecord(disk.fileSystem, "record", signatory, above);
  return disk;
}

describe("BOND-2: the signing record", () => {
  it("allows each number once, in ascending order, and the last block again", async () => {
    const disk = await made();
    const record = await open(disk);
    expect(await record.claim(blockId(5n))).toBe(true);
    expect(await record.claim(blockId(5n))).toBe(true);
    expect(await record.claim(blockId(5n, "other"))).toBe(false);
    expect(await record.claim(blockId(4n))).toBe(false);
    await record.close();
    const again = await open(disk);
    expect(again.signed).toEqual(blockId(5n));
    expect(await again.claim(blockId(5n, "other"))).toBe(false);
    expect(await again.claim(blockId(6n))).toBe(true);
  });

  it("closes numbers without a signature", async () => {
    const disk = await made(5n);
    const record = await open(disk);
    expect(await record.claim(blockId(5n))).toBe(false);
    await record.closeUpTo(7n);
    await record.closeUpTo(6n);
    expect(await record.claim(blockId(7n))).toBe(false);
    expect(await record.claim(blockId(8n))).toBe(true);
  });

  it("does not report a number as closed or claimed after a failed sync", async () => {
    const disk = await made();
    const record = await open(disk);
    disk.failsSync = true;
    await expect(record.closeUpTo(7n)).rejects.toBeInstanceOf(WriteAheadLogFailedError);
    disk.failsSync = false;
    await expect(record.closeUpTo(7n)).rejects.toBeInstanceOf(WriteAheadLogFailedError);
    for (let attempt = 0; attempt < 2; attempt++) {
      await expect(record.claim(blockId(8n))).rejects.toBeInstanceOf(WriteAheadLogFailedError);
    }
    expect(record.signed.number).toBe(7n);
  });

  it("prevents signing if it is missing, copied or restored from a backup", async () => {
    const disk = await made();
    await expect(open(disk, "elsewhere")).rejects.toMatchObject({ fault: "missing" });
    disk.copy("record", "backup");
    await expect(open(disk, "backup")).rejects.toMatchObject({ fault: "copied" });
    disk.removeDirectory("record");
    disk.copy("backup", "record");
    await expect(open(disk)).rejects.toMatchObject({ fault: "copied" });
    await expect(open(disk)).rejects.toThrow("crema op-signer record");
    await expect(createSigningRecord(disk.fileSystem, "record", signatory, 9n)).rejects.toMatchObject({
      fault: "exists",
    });
  });

  it("serves one process, one key and one chain", async () => {
    const disk = await made();
    const record = await open(disk);
    await expect(open(disk)).rejects.toMatchObject({ fault: "locked" });
    await record.close();
    const otherKey = { ...signatory, address: `0x${"cd".repeat(20)}` } as unknown as typeof signatory;
    await expect(open(disk, "record", otherKey)).rejects.toMatchObject({ fault: "other-key" });
    const otherChain = { ...signatory, namespace: NamespaceId(902n) };
    await expect(open(disk, "record", otherChain)).rejects.toMatchObject({ fault: "other-genesis" });
  });

  it("never allows two hashes for one number, no matter when the power fails", async () => {
    let signatures = 0;
    for (let seed = 0n; seed < 200n; seed++) {
      const random = seededRandom(seed);
      const disk = await made(undefined, seed);
      const released = new Map<bigint, string>();
      for (let life = 0; life < 5; life++) {
        disk.crashAfter(5 + Math.floor(random.fraction() * 60));
        try {
          const record = await open(disk);
          for (let round = 0; round < 40; round++) {
            const ask = (): BlockId =>
              blockId(BigInt(Math.floor(random.fraction() * 40)), random.fraction() < 0.5 ? "a" : "b");
            await Promise.all(
              [ask(), ask()].map(async (block) => {
                if (!(await record.claim(block))) return;
                expect(released.get(block.number) ?? block.hash).toBe(block.hash);
                released.set(block.number, block.hash);
                signatures++;
              }),
            );
          }
          await record.close();
        } catch (error) {
          if (!(error instanceof PowerLoss) && !(error instanceof WriteAheadLogFailedError)) throw error;
        }
        disk.restart();
      }
    }
    expect(signatures).toBeGreaterThan(1_000);
  });
});
