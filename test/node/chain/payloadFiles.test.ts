import { describe, expect, it, vi } from "vitest";

import { keccakHash } from "../../../src/base/crypto/hash.ts";
import { nodeFileSystem } from "../../../src/base/storage/nodeFileSystem.ts";
import {
  CACHED_BYTES,
  DROPPED_BYTES,
  openPayloadFiles,
  type FoundPayload,
  type PayloadFiles,
} from "../../../src/node/chain/payloadFiles.ts";
import { Epoch, View } from "../../../src/protocol/scalars.ts";
import { SimulatedDisk } from "../../base/storage/simulatedFileSystem.ts";
import { memoryPayloads } from "../../support/memoryPayloads.ts";
import { seededRandom } from "../../support/seededRandom.ts";
import { temporaryFolder } from "../../support/temporaryFolder.ts";

const START = { file: 0, offset: 0 };
const ownerOf = (number: number) => ({
  epoch: Epoch(1n),
  view: View(BigInt(number)),
  block: keccakHash(Uint8Array.of(number)),
});
const payloadOf = (number: number): Uint8Array => new Uint8Array(1 + (number % 50)).fill(number);

async function found(files: PayloadFiles): Promise<FoundPayload[]> {
  const all: FoundPayload[] = [];
  for await (const one of files.find(START)) all.push(one);
  return all;
}

describe("payload files", () => {
  it("on a real disk, payloads that share a write are read back whole", async ({ onTestFinished }) => {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    const files = await openPayloadFiles(nodeFileSystem, folder.path);
    const numbers = [1, 2, 3, 4];
    const read = await Promise.all(
      numbers.map(async (number) => {
        const place = await files.save(ownerOf(number), payloadOf(number));
        return Uint8Array.from((await files.read(ownerOf(number).block, place)) ?? []);
      }),
    );
    await files.close();
    expect(read).toEqual(numbers.map(payloadOf));
  });

  it("drops older payloads from the page cache, and still reads them", async ({ onTestFinished }) => {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    const dropped = vi.fn();
    const open: typeof nodeFileSystem.open = async (path, mode) => {
      const file = await nodeFileSystem.open(path, mode);
      return {
        ...file,
        dropFromCache: (...range) => {
          dropped(...range);
          file.dropFromCache?.(...range);
        },
      };
    };
    const files = await openPayloadFiles({ ...nodeFileSystem, open }, folder.path);
    const place = await files.save(ownerOf(1), payloadOf(1));
    for (let i = 0; i < CACHED_BYTES / DROPPED_BYTES + 2; i++)
      await files.save(ownerOf(2), new Uint8Array(DROPPED_BYTES));
    await files.close();
    expect(dropped.mock.calls).toEqual([
      [0, DROPPED_BYTES],
      [DROPPED_BYTES, DROPPED_BYTES],
    ]);
    expect(Uint8Array.from((await files.read(ownerOf(1).block, place)) ?? [])).toEqual(payloadOf(1));
  });

  it("STORE-5: saved payloads survive any power loss, whatever happens to unsynced data", async () => {
    for (let seed = 1n; seed <= 40n; seed++) {
      const random = seededRandom(seed);
      const disk = new SimulatedDisk(random);
      const saved = new Map<number, Awaited<ReturnType<PayloadFiles["save"]>>>();
      let number = 1;
      for (let process = 0; process < 4; process++) {
        disk.crashAfter(5 + Math.floor(random.fraction() * 60));
        try {
          const files = await memoryPayloads(disk, 500);
          for (;;) {
            const batch = [number++, number++, number++];
            const places = await Promise.allSettled(batch.map((each) => files.save(ownerOf(each), payloadOf(each))));
            for (const [index, place] of places.entries()) {
              if (place.status === "fulfilled") saved.set(batch[index] ?? 0, place.value);
            }
            if (places.some(({ status }) => status === "rejected")) break;
          }
        } catch {
          // The power failed while the files were being opened.
        }
        disk.restart();
      }
      const files = await memoryPayloads(disk, 500);
      const places = new Map((await found(files)).map(({ block, place }) => [block, place]));
      expect(saved.size).toBeGreaterThan(0);
      for (const [each, place] of saved) {
        expect(await files.read(ownerOf(each).block, place)).toEqual(payloadOf(each));
        expect(places.get(ownerOf(each).block)).toEqual(place);
      }
    }
  });

  it("HEAL-1: a payload with any flipped bit, or of another block, reads as absent", async () => {
    const disk = new SimulatedDisk(seededRandom(1n));
    const files = await memoryPayloads(disk);
    const place = await files.save(ownerOf(7), payloadOf(7));
    const [path = ""] = disk.files();
    const sound = disk.content(path);
    for (let at = 0; at < sound.length; at++) {
      const damaged = sound.slice();
      damaged[at] = (damaged[at] ?? 0) ^ 1;
      disk.overwrite(path, damaged);
      expect(await files.read(ownerOf(7).block, place), `byte ${String(at)}`).toBeUndefined();
    }
    disk.overwrite(path, sound);
    expect(await files.read(ownerOf(7).block, place)).toEqual(payloadOf(7));
    expect(await files.read(ownerOf(8).block, place)).toBeUndefined();
  });

  it("pruned files are deleted, and their payloads read as absent", async () => {
    const disk = new SimulatedDisk(seededRandom(1n));
    const files = await memoryPayloads(disk, 100);
    const places = [];
    for (let number = 1; number <= 9; number++) places.push(await files.save(ownerOf(number), payloadOf(number)));
    const [first, last] = [places[0], places[8]];
    if (first === undefined || last === undefined) throw new Error("nine places");
    expect(last.file).toBeGreaterThan(first.file);
    await files.prune(last.file - 1);
    expect(await files.read(ownerOf(1).block, first)).toBeUndefined();
    expect(await files.read(ownerOf(9).block, last)).toEqual(payloadOf(9));
    expect(disk.files()).toHaveLength(1);
  });
});
