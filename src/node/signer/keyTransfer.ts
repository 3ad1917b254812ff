import { z } from "zod";

import type { Bls } from "../../base/crypto/bls.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import { decryptKey, KeystoreError, readKeyText, writeKeyFile } from "../../base/program/keystore.ts";
import type { Password } from "../../base/program/password.ts";
import type { FileSystem } from "../../base/storage/fileSystem.ts";
import { isLost, ProtectionRecordError } from "../../base/storage/recordFiles.ts";
import type { Epoch } from "../../protocol/scalars.ts";
import { exportProtection, importProtection, parseJson } from "./protectionInterchange.ts";
import { createProtectionRecord, openProtectionRecord } from "./protectionRecord.ts";
import { closedUpTo } from "./slashingProtection.ts";
import {
  NEXT_TRANSPORT_KEY_NAME,
  readVotingKey,
  recordDirectoryOf,
  TRANSPORT_KEY_NAME,
  VOTING_KEYS_MAX,
  votingKeyFile,
  votingKeyNumbers,
} from "./validatorKeys.ts";

/** Moves a validator's keys and signing records to another machine in a single file. */

const FORMAT = "crema-validator-keys";
export const TRANSFER_BYTES_MAX = 256 * 1024;

const keystore = z.looseObject({ crypto: z.unknown() });
const schema = z.object({
  format: z.literal(FORMAT),
  version: z.literal("1"),
  transport: keystore,
  nextTransport: keystore.nullable(),
  voting: z
    .array(z.object({ number: z.int().positive(), key: keystore, record: z.unknown() }))
    .min(1)
    .max(VOTING_KEYS_MAX),
});

export interface TransferOptions {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly password: Password;
  readonly genesis: Hash;
  readonly bls: Pick<Bls, "publicKey">;
}

/**
 * Permanently disables the keys in a directory and returns them, still encrypted, with their records as JSON. The keys
 * must not be in use. The export can be repeated if its output is lost. Throws `KeystoreError` and
 * `ProtectionRecordError`.
 */
export async function exportKeys({ fileSystem, directory, password, genesis, bls }: TransferOptions): Promise<string> {
  const read = async (name: string): Promise<unknown> => JSON.parse(await readKeyText(`${directory}/${name}`));
  const transport = await read(TRANSPORT_KEY_NAME);
  const hasNext = (await fileSystem.list(directory)).includes(NEXT_TRANSPORT_KEY_NAME);
  const nextTransport = hasNext ? await read(NEXT_TRANSPORT_KEY_NAME) : null;
  const voting = [];
  for (const number of await votingKeyNumbers(fileSystem, directory)) {
    const { publicKey, recordDirectory } = await readVotingKey(directory, number, password, bls);
    const record: unknown = JSON.parse(await exportProtection(fileSystem, recordDirectory, { genesis, publicKey }));
    voting.push({ number, key: await read(`voting-${String(number)}.json`), record });
  }
  return `${JSON.stringify({ format: FORMAT, version: "1", transport, nextTransport, voting }, undefined, 2)}\n`;
}

/**
 * Imports keys into a directory, which may be the one that they came from. They sign only in later epochs. The import can be repeated.
 * Throws `InterchangeError`, `KeystoreError` and `ProtectionRecordError`.
 */
export async function importKeys(options: TransferOptions, text: string): Promise<void> {
  const { fileSystem, directory, password, genesis, bls } = options;
  const { transport, nextTransport, voting } = parseJson(schema, text, TRANSFER_BYTES_MAX);
  await fileSystem.makeDirectory(directory);
  for (const { number, key, record } of voting) {
    const path = votingKeyFile(directory, number);
    const publicKey = bls.publicKey(await decryptKey(JSON.stringify(key), password, path));
    const recordDirectory = recordDirectoryOf(directory, number);
    // Write the record first, because a key without one is treated as having lost it.
    const take = (): Promise<void> =>
      importProtection(fileSystem, recordDirectory, { genesis, publicKey }, JSON.stringify(record));
    await take().catch(async (error: unknown) => {
      // The remains of a lost record, or of an interrupted import, are not needed.
      if (!isLost(error)) throw error;
      await setAside(fileSystem, recordDirectory);
      await take();
    });
    await write(fileSystem, path, key);
  }
  await replace(fileSystem, `${directory}/${TRANSPORT_KEY_NAME}`, transport);
  if (nextTransport !== null) await replace(fileSystem, `${directory}/${NEXT_TRANSPORT_KEY_NAME}`, nextTransport);
}

/** Replaces the transport key, which may have changed since the last import. Keeps the old file, in case the export is outdated. */
async function replace(fileSystem: FileSystem, path: string, key: z.output<typeof keystore>): Promise<void> {
  try {
    await write(fileSystem, path, key);
  } catch (error) {
    if (!(error instanceof KeystoreError) || error.fault !== "exists") throw error;
    await fileSystem.rename(path, `${path}.replaced`);
    await write(fileSystem, path, key);
  }
}

/** An existing file must contain the same key. */
async function write(fileSystem: FileSystem, path: string, key: z.output<typeof keystore>): Promise<void> {
  try {
    await writeKeyFile(fileSystem, path, `${JSON.stringify(key, undefined, 2)}\n`);
  } catch (error) {
    if (!(error instanceof KeystoreError) || error.fault !== "exists") throw error;
    const present: unknown = JSON.parse(await readKeyText(path));
    if (JSON.stringify(present) !== JSON.stringify(key)) throw error;
  }
}

/**
 * SIGN-12: creates a new record for each key that has lost its own, and returns those keys' numbers. The keys will not
 * sign in `epoch` or earlier. They may have voted until just now, so `epoch` must be at least the network's current
 * epoch.
 */
export async function replaceLostRecords(options: TransferOptions, epoch: Epoch): Promise<number[]> {
  const { fileSystem, directory, password, genesis, bls } = options;
  const replaced: number[] = [];
  let locked: ProtectionRecordError | undefined;
  for (const number of await votingKeyNumbers(fileSystem, directory)) {
    const { publicKey, recordDirectory } = await readVotingKey(directory, number, password, bls);
    try {
      await (await openProtectionRecord(fileSystem, recordDirectory, { genesis, publicKey })).close();
      continue;
    } catch (error) {
      if (error instanceof ProtectionRecordError && error.fault === "locked") {
        locked = error;
        continue;
      }
      if (!isLost(error)) throw error;
      await setAside(fileSystem, recordDirectory);
    }
    await createProtectionRecord(fileSystem, recordDirectory, closedUpTo(epoch, genesis, publicKey));
    replaced.push(number);
  }
  // A running node locks the records of its other keys. If no record was replaced, a locked one may be the lost one.
  if (replaced.length === 0 && locked !== undefined) throw locked;
  return replaced;
}

const ASIDE_MAX = 100;

/** Renames the remains of a record, if there are any. */
async function setAside(fileSystem: FileSystem, directory: string): Promise<void> {
  const exists = (path: string): Promise<boolean> =>
    fileSystem.list(path).then(
      () => true,
      () => false,
    );
  if (!(await exists(directory))) return;
  for (let number = 1; number <= ASIDE_MAX; number++) {
    const aside = `${directory}-lost-${String(number)}`;
    if (await exists(aside)) continue;
    await fileSystem.rename(directory, aside);
    return;
  }
  throw new ProtectionRecordError(
    "exists",
    directory,
    `there are already ${String(ASIDE_MAX)} set-aside records next to it`,
  );
}
