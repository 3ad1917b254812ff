import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { afterAll, describe, expect, it } from "vitest";

import { keccakHash } from "../../../src/base/crypto/hash.ts";
import type { FileSystem } from "../../../src/base/storage/fileSystem.ts";
import { nodeFileSystem } from "../../../src/base/storage/nodeFileSystem.ts";
import { createRecordFiles, isLost, openRecordFiles, type RecordLog } from "../../../src/base/storage/recordFiles.ts";
import { MARKER, MARKER_TEXT } from "../../../src/base/storage/recordWitness.ts";
import { WriteAheadLog, WriteAheadLogFailedError } from "../../../src/base/storage/writeAheadLog.ts";
import { createProtectionRecord, openProtectionRecord } from "../../../src/node/signer/protectionRecord.ts";
import { fresh } from "../../../src/node/signer/slashingProtection.ts";
import { createSigningRecord, openSigningRecord } from "../../../src/opstack/bond/signingRecord.ts";
import { Epoch, NamespaceId, View } from "../../../src/protocol/scalars.ts";
import * as Vote from "../../../src/protocol/Vote.ts";
import { PowerLoss, SimulatedDisk } from "../../base/storage/simulatedFileSystem.ts";
import { campaignSize } from "../../support/campaignSize.ts";
import { seededRandom } from "../../support/seededRandom.ts";

const root = fs.mkdtempSync(join(tmpdir(), "crema-record-"));
afterAll(() => fs.rmSync(root, { recursive: true }));

const HASH = keccakHash(Buffer.from("block"));
const KEY = { genesis: HASH, publicKey: new Uint8Array(96) };
const SIGNATORY = { address: `0x${"ab".repeat(20)}`, namespace: NamespaceId(901n) } as const;

interface Opened {
  sign(number: bigint): Promise<unknown>;
  close(): Promise<void>;
}

interface Kind {
  create(directory: string): Promise<void>;
  open(fileSystem: FileSystem, directory: string): Promise<Opened>;
}

const VALIDATOR: Kind = {
  create: (directory) => createProtectionRecord(nodeFileSystem, directory, fresh(KEY.genesis, KEY.publicKey)),
  open: async (fileSystem, directory) => {
    const record = await openProtectionRecord(fileSystem, directory, KEY);
    return { sign: (view) => record.add(Vote.nullify(Epoch(1n), View(view))), close: () => record.close() };
  },
};

const OP_SIGNER: Kind = {
  create: (directory) => createSigningRecord(nodeFileSystem, directory, SIGNATORY),
  open: async (fileSystem, directory) => {
    const record = await openSigningRecord(fileSystem, directory, SIGNATORY);
    return { sign: (number) => record.claim({ number, hash: HASH }), close: () => record.close() };
  },
};

/** Leaves the lock out, so that a test can abandon an open record as a killed process would. */
const unlocked: FileSystem = { ...nodeFileSystem, lock: () => Promise.resolve(() => Promise.resolve()) };

/** A record in `<folder>/record`, whose backup is `<folder>/backup`. */
class Machine {
  readonly folder = fs.mkdtempSync(join(root, "machine-"));
  readonly record = join(this.folder, "record");
  readonly backup = join(this.folder, "backup");

  shell(command: string): void {
    execFileSync("sh", ["-ec", command], { cwd: this.folder });
  }

  /** Imitates `rsync -a`, which skips equal files and renames the others into place. */
  rsync(options: { readonly deletes: boolean; readonly inPlace?: boolean; readonly only?: string }): void {
    const names = filesOf(this.backup);
    for (const name of filesOf(this.record)) {
      if (options.deletes && !names.includes(name)) fs.rmSync(join(this.record, name));
    }
    for (const name of names.filter((each) => each.endsWith(options.only ?? ""))) {
      const [bytes, target] = [fs.readFileSync(join(this.backup, name)), join(this.record, name)];
      if (fs.existsSync(target) && bytes.equals(fs.readFileSync(target))) continue;
      fs.writeFileSync(options.inPlace === true ? target : `${target}.part`, bytes);
      if (options.inPlace !== true) fs.renameSync(`${target}.part`, target);
    }
  }

  /** Removes what version 0.1.0 does not write. */
  downgrade(): void {
    this.shell("rm record/*.witness");
    fs.truncateSync(join(this.record, MARKER), MARKER_TEXT.length);
  }
}

function filesOf(directory: string): string[] {
  return fs.readdirSync(directory).filter((name) => name !== "lock");
}

async function signOne(kind: Kind, directory: string, number: bigint): Promise<void> {
  const opened = await kind.open(unlocked, directory);
  await opened.sign(number);
  await opened.close();
}

async function verdict(kind: Kind, directory: string): Promise<string> {
  try {
    await (await kind.open(unlocked, directory)).close();
    return "accepted";
  } catch (error) {
    if (!isLost(error)) throw error;
    return "lost";
  }
}

const RESTORES: Record<string, (machine: Machine) => void> = {
  rsync: (machine) => machine.rsync({ deletes: false }),
  "rsync --delete": (machine) => machine.rsync({ deletes: true }),
  "rsync --inplace --delete": (machine) => machine.rsync({ deletes: true, inPlace: true }),
  "rsync --delete of the log alone": (machine) => machine.rsync({ deletes: true, only: ".wal" }),
  "cp over the files": (machine) => machine.shell("cp -Rp backup/. record"),
  "cp of the log alone": (machine) => machine.shell("cp backup/*.wal record"),
  tar: (machine) => machine.shell("tar -C backup -cf - . | tar -C record -xf -"),
  "mv of the directory": (machine) => machine.shell("rm -r record; mv backup record"),
  "mv of the log alone": (machine) => machine.shell("mv backup/*.wal record"),
};

describe.each([
  ["a validator's record", VALIDATOR],
  ["the op-signer's record", OP_SIGNER],
])("SIGN-14: %s", (_, kind) => {
  async function used(): Promise<Machine> {
    const machine = new Machine();
    await kind.create(machine.record);
    await signOne(kind, machine.record, 1n);
    return machine;
  }

  it.each(Object.entries(RESTORES))("is lost after a restore with %s that drops one signature", async (_, restore) => {
    const stopped = await used();
    stopped.shell("cp -Rp record backup");
    await signOne(kind, stopped.record, 2n);
    restore(stopped);
    expect(await verdict(kind, stopped.record), "a backup of a stopped signer").toBe("lost");

    const killed = await used();
    const running = await kind.open(unlocked, killed.record);
    killed.shell("cp -Rp record backup");
    await running.sign(2n);
    restore(killed);
    expect(await verdict(kind, killed.record), "a backup of a running signer that was then killed").toBe("lost");
    await running.close();
  });

  // With --inplace and --delete together, nothing that the new version wrote is left, and every file is the original.
  it.each(Object.entries(RESTORES).filter(([name]) => !name.includes("--inplace")))(
    "is lost after a backup from version 0.1.0 is restored with %s",
    async (_, restore) => {
      const machine = await used();
      machine.downgrade();
      machine.shell("cp -Rp record backup");
      await signOne(kind, machine.record, 2n);
      restore(machine);
      expect(await verdict(kind, machine.record)).toBe("lost");
    },
  );

  it("is lost if its log is cut short, and is then left as it is", async () => {
    const machine = await used();
    const segment = join(machine.record, filesOf(machine.record).find((name) => name.endsWith(".wal")) ?? "");
    const { size } = fs.statSync(segment);
    await signOne(kind, machine.record, 2n);
    fs.truncateSync(segment, size);
    for (let attempt = 0; attempt < 2; attempt++) expect(await verdict(kind, machine.record)).toBe("lost");
    expect(fs.statSync(segment).size).toBe(size);
  });

  it.each([
    ["chmod", "chmod -R g+rX record; chmod -R go-rwx record; chmod 400 record/record.id"],
    ["chown", 'chown -R "$(id -u)" record'],
    ["touch", "touch record/*"],
    ["a backup", "cp -Rp record backup; tar -cf backup.tar record; mkdir links; ln record/*.* links"],
    ["renaming it", "mv record other; mv other record"],
    ["the loss of the witness", "rm record/*.witness"],
    ["damage to the witness and the marker", "for file in record/*.witness record/record.id; do echo x > $file; done"],
  ])("survives %s, and a move of its parent folder", async (_, command) => {
    const machine = await used();
    machine.shell(command);
    await signOne(kind, machine.record, 2n);
    fs.renameSync(machine.folder, `${machine.folder}-moved`);
    expect(await verdict(kind, join(`${machine.folder}-moved`, "record"))).toBe("accepted");
  });
});

/** A few entries fill a segment, so that rotations and compactions are frequent. */
const SMALL = { segmentBytes: 150 };

/** Each entry has the marker's identity and a counter. */
async function newest(log: WriteAheadLog): Promise<{ identity: string; counter: number }> {
  let last = "";
  for await (const { data } of log.replay()) last = Buffer.from(data).toString();
  const [identity = "", counter] = last.split("/");
  return { identity, counter: Number(counter) };
}

/** Opens the log as version 0.1.0 does, which knows nothing of the witness. */
async function openAsReleased(fileSystem: FileSystem): ReturnType<typeof openAsNew> {
  const log = await WriteAheadLog.open(fileSystem, "record", SMALL);
  return { log, loaded: await newest(log) };
}

function openAsNew(fileSystem: FileSystem): Promise<{ log: RecordLog; loaded: Awaited<ReturnType<typeof newest>> }> {
  return openRecordFiles(fileSystem, "record", SMALL, newest);
}

describe("SIGN-14: the witness", () => {
  it("raises no false alarm and loses no entry, across power cuts, rotations, upgrades and rollbacks", async () => {
    const seeds = campaignSize({ short: 60, full: 300 });
    let total = 0;
    for (let seed = 0n; seed < seeds; seed++) {
      const random = seededRandom(seed);
      const disk = new SimulatedDisk(random);
      const { fileSystem } = disk;
      await createRecordFiles(fileSystem, "record", SMALL, (identity) => Buffer.from(`${identity}/0`));
      if (seed % 2n === 0n) {
        for (const path of disk.files()) if (path.endsWith(".witness")) await fileSystem.remove(path);
        disk.overwrite(`record/${MARKER}`, Buffer.from(MARKER_TEXT));
        await fileSystem.syncDirectory("record");
      }
      let acknowledged = 0;
      for (let life = 0; life < 10; life++) {
        disk.crashAfter(1 + Math.floor(random.fraction() * 130));
        try {
          const { log, loaded } = await (random.fraction() < 0.2 ? openAsReleased : openAsNew)(fileSystem);
          expect(loaded.counter).toBeGreaterThanOrEqual(acknowledged);
          for (let counter = loaded.counter + 1; counter < loaded.counter + 12; counter++) {
            const index = log.append(Buffer.from(`${loaded.identity}/${counter}`));
            await log.sync();
            acknowledged = counter;
            if (random.fraction() < 0.3) await log.truncateBelow(index);
          }
          await log.close();
        } catch (error) {
          if (!(error instanceof PowerLoss) && !(error instanceof WriteAheadLogFailedError)) throw error;
        }
        disk.restart();
      }
      await openAsNew(fileSystem);
      expect(disk.files().filter((path) => path.endsWith(".witness"))).toHaveLength(1);
      total += acknowledged;
    }
    expect(total).toBeGreaterThan((5_000 * seeds) / 300);
  });

  it("notices a backup of hard links that is moved back after the log has begun another segment", async () => {
    const machine = new Machine();
    await createRecordFiles(unlocked, machine.record, SMALL, (identity) => Buffer.from(`${identity}/0`));
    machine.shell("mkdir backup; ln record/* backup");
    const { log, loaded } = await openRecordFiles(unlocked, machine.record, SMALL, newest);
    for (let counter = 1; counter < 6; counter++) {
      log.append(Buffer.from(`${loaded.identity}/${counter}`));
      await log.sync();
    }
    await log.close();
    machine.shell("rm -r record; mv backup record");
    await expect(openRecordFiles(unlocked, machine.record, SMALL, newest)).rejects.toMatchObject({ fault: "copied" });
  });
});
