import { cpSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { afterEach, beforeEach, describe, expect, it } from "vitest";

import { createNativeBls } from "../../../src/base/crypto/blsNative.ts";
import { keccakHash } from "../../../src/base/crypto/hash.ts";
import type { Clock } from "../../../src/base/runtime/clock.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { systemRandom } from "../../../src/base/runtime/random.ts";
import { FileSystemError, type FileSystem } from "../../../src/base/storage/fileSystem.ts";
import { nodeFileSystem } from "../../../src/base/storage/nodeFileSystem.ts";
import { exportKeys, importKeys, replaceLostRecords } from "../../../src/node/signer/keyTransfer.ts";
import { openLocalKeys, RELOAD_MS, type LocalKeys } from "../../../src/node/signer/localKeys.ts";
import {
  addTransportKey,
  addVotingKey,
  createValidatorKeys,
  openValidatorKeys,
  readTransportKey,
  replaceTransportKey,
} from "../../../src/node/signer/validatorKeys.ts";
import { Epoch, View } from "../../../src/protocol/scalars.ts";
import { manualClock } from "../../support/manualClock.ts";

const bls = await createNativeBls();
const genesis = keccakHash(Buffer.from("genesis"));
const domain = { chainId: 1n, stakeTable: `0x${"11".repeat(20)}` as const, salt: genesis };
const common = { fileSystem: nodeFileSystem, password: "pass", genesis, bls };
const making = { ...common, random: systemRandom, derivation: "pbkdf2" } as const;

let base: string;
let directory: string;
beforeEach(async () => {
  base = mkdtempSync(join(tmpdir(), "crema-transfer-"));
  directory = join(base, "keys");
  await createValidatorKeys({ ...making, directory });
});
afterEach(() => {
  rmSync(base, { recursive: true });
});

const open = (at = directory, clock: Clock = manualClock()): Promise<LocalKeys> =>
  openLocalKeys({ ...common, directory: at, domain, clock, logger: silentLogger });

/** Asks the keys to vote in an epoch and returns the outcomes. */
async function votes(keys: LocalKeys, epoch: bigint): Promise<string[]> {
  const vote = { kind: "nullify", epoch: Epoch(epoch), view: View(1n) } as const;
  const results = await Promise.all(keys.signers().map((signer) => signer.sign(vote)));
  return results.map((result) => (result.ok ? "signed" : result.refusal.code));
}

async function confirm(keys: LocalKeys, epoch: bigint): Promise<void> {
  for (const signer of keys.signers()) await signer.confirmEpoch(Epoch(epoch));
}

describe("keys moved to another machine", () => {
  it("SIGN-6, SIGN-8: stop signing on the old machine, and sign only later epochs on the new one", async () => {
    await addVotingKey({ ...making, directory });
    await addTransportKey({ ...making, directory });
    const before = await open();
    expect(await votes(before, 3n)).toEqual(["signed", "signed"]);
    await expect(exportKeys({ ...common, directory })).rejects.toMatchObject({ fault: "locked" });
    await before.close();
    const text = await exportKeys({ ...common, directory });
    expect(await exportKeys({ ...common, directory }), "a second time").toBe(text);
    const moved = join(base, "moved");
    await importKeys({ ...common, directory: moved }, text);
    expect(await openValidatorKeys(nodeFileSystem, moved, "pass", bls)).toMatchObject({
      transport: (await openValidatorKeys(nodeFileSystem, directory, "pass", bls)).transport,
    });
    // The operator starts both by mistake.
    const [old, present] = [await open(), await open(moved)];
    expect([old.isStandby(), present.isStandby()]).toEqual([true, false]);
    expect([await votes(old, 9n), await votes(present, 9n)]).toEqual([
      ["disabled", "disabled"],
      ["awaits-peers", "awaits-peers"],
    ]);
    await confirm(present, 4n);
    expect([await votes(present, 4n), await votes(present, 5n)]).toEqual([
      ["closed-epoch", "closed-epoch"],
      ["signed", "signed"],
    ]);
    await Promise.all([old.close(), present.close()]);
  });

  it("SIGN-6: can be moved back, and can be imported twice", async () => {
    const text = await exportKeys({ ...common, directory });
    for (let time = 0; time < 2; time++) await importKeys({ ...common, directory }, text);
    const keys = await open();
    await confirm(keys, 4n);
    expect(await votes(keys, 5n)).toEqual(["signed"]);
    await keys.close();
    await rm("transport.json");
    await importKeys({ ...common, directory }, text);
    await expect(importKeys({ ...common, directory }, "{}")).rejects.toMatchObject({ name: "InterchangeError" });
    await expect(importKeys({ ...common, password: "Pass", directory }, text)).rejects.toMatchObject({
      fault: "password",
    });
  });

  it("include the validator's latest transport key", async () => {
    const moved = join(base, "moved");
    await importKeys({ ...common, directory: moved }, await exportKeys({ ...common, directory }));
    const { publicKey } = await addTransportKey({ ...making, directory: moved });
    await replaceTransportKey(nodeFileSystem, moved);
    await importKeys({ ...common, directory }, await exportKeys({ ...common, directory: moved }));
    expect((await readTransportKey(directory, "pass")).publicKey).toEqual(publicKey);
  });

  it("KEYS-3: never replace existing keys", async () => {
    const text = await exportKeys({ ...common, directory });
    const other = join(base, "other");
    await createValidatorKeys({ ...making, directory: other });
    await expect(importKeys({ ...common, directory: other }, text)).rejects.toMatchObject({ fault: "other-key" });
  });
});

const rm = (name: string): Promise<void> => {
  rmSync(join(directory, name), { recursive: true });
  return Promise.resolve();
};

describe("keys that have lost their record", () => {
  it("SIGN-9, SIGN-12: cannot sign until the running node gets a new record, and then only above the given epoch", async () => {
    const first = await open();
    expect(await votes(first, 3n)).toEqual(["signed"]);
    await first.close();
    expect(await replaceLostRecords({ ...common, directory }, Epoch(3n)), "nothing is lost").toEqual([]);
    await rm("voting-1-record");
    const clock = manualClock();
    const keys = await open(directory, clock);
    let changes = 0;
    keys.onChange(() => (changes += 1));
    expect([await votes(keys, 9n), keys.isStandby()]).toEqual([["record-lost"], true]);
    expect(await replaceLostRecords({ ...common, directory }, Epoch(3n))).toEqual([1]);
    clock.advance(RELOAD_MS);
    while (keys.isStandby()) await new Promise((resolve) => setImmediate(resolve));
    expect(changes).toBe(1);
    expect(await votes(keys, 9n)).toEqual(["awaits-peers"]);
    // Peers that report an old epoch cannot reopen one that the operator has closed.
    await confirm(keys, 1n);
    expect([await votes(keys, 3n), await votes(keys, 4n)]).toEqual([["closed-epoch"], ["signed"]]);
    await keys.close();
  });

  it("SIGN-12: the remains of a damaged or copied record are kept", async () => {
    cpSync(join(directory, "voting-1-record"), join(base, "copy"), { recursive: true });
    await rm("voting-1-record");
    cpSync(join(base, "copy"), join(directory, "voting-1-record"), { recursive: true });
    expect(await replaceLostRecords({ ...common, directory }, Epoch(3n))).toEqual([1]);
    expect(readdirSync(directory)).toContain("voting-1-record-lost-1");
    expect(await replaceLostRecords({ ...common, directory }, Epoch(3n))).toEqual([]);
  });

  it.each(["record.id", "0000000000000000.wal"])("SIGN-12: get a new record if %s is missing", async (name) => {
    const text = await exportKeys({ ...common, directory });
    await rm(`voting-1-record/${name}`);
    expect(await replaceLostRecords({ ...common, directory }, Epoch(3n))).toEqual([1]);
    await rm(`voting-1-record/${name}`);
    await importKeys({ ...common, directory }, text);
    const keys = await open();
    expect(await votes(keys, 9n)).toEqual(["awaits-peers"]);
    await keys.close();
  });

  it("SIGN-12: get a new record even while another key is in use", async () => {
    await addVotingKey({ ...making, directory });
    await rm("voting-2-record");
    const keys = await open();
    expect(await replaceLostRecords({ ...common, directory }, Epoch(3n))).toEqual([2]);
    await expect(replaceLostRecords({ ...common, directory }, Epoch(3n))).rejects.toMatchObject({
      fault: "locked",
    });
    await keys.close();
  });

  it.each([1, 2, 3, 4, 5])("KEYS-5: a full disk at write %i of a new key does not stop the validator", async (full) => {
    let writes = 0;
    const fileSystem: FileSystem = {
      ...nodeFileSystem,
      open: async (path, mode) => {
        const file = await nodeFileSystem.open(path, mode);
        return {
          ...file,
          write: async (bytes, position) => {
            writes += 1;
            await file.write(writes < full ? bytes : bytes.subarray(0, bytes.length / 2), position);
            if (writes < full) return;
            await file.close();
            throw new FileSystemError("no-space", path, "full");
          },
        };
      },
    };
    await addVotingKey({ ...making, fileSystem, directory }).catch(() => undefined);
    const keys = await open();
    await keys.close();
    await addVotingKey({ ...making, directory });
    expect((await openValidatorKeys(nodeFileSystem, directory, "pass", bls)).voting.number).toBeGreaterThan(1);
  });

  it("KEYS-5: a running node loads a newly added key", async () => {
    const clock = manualClock();
    const keys = await open(directory, clock);
    await addVotingKey({ ...making, directory });
    clock.advance(RELOAD_MS);
    while (keys.signers().length < 2) await new Promise((resolve) => setImmediate(resolve));
    expect(await votes(keys, 1n)).toEqual(["signed", "signed"]);
    await keys.close();
  });
});
