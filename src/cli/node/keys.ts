import { readFileSync, rmSync, statSync } from "node:fs";

import { toHex } from "../../base/codec/hex.ts";
import { ConfigError } from "../../base/config/configTable.ts";
import { keyHash } from "../../base/crypto/bls.ts";
import { busy } from "../../base/program/terminal.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import { systemRandom } from "../../base/runtime/random.ts";
import { writeFileDurably } from "../../base/storage/durableFile.ts";
import { nodeFileSystem } from "../../base/storage/nodeFileSystem.ts";
import { readClusterFile } from "../../l1/deployment/clusterFile.ts";
import { configured, openDirectory } from "../../node/setup/identity.ts";
import { openBls } from "../../node/setup/openBls.ts";
import {
  exportKeys,
  importKeys,
  replaceLostRecords,
  TRANSFER_BYTES_MAX,
  type TransferOptions,
} from "../../node/signer/keyTransfer.ts";
import { addTransportKey, addVotingKey } from "../../node/signer/validatorKeys.ts";
import * as Genesis from "../../protocol/Genesis.ts";
import { Epoch } from "../../protocol/scalars.ts";
import { report, type ReportOptions } from "../output/report.ts";

interface Options extends ReportOptions {
  readonly keyDir: string;
  readonly keyPasswordFile: string;
  readonly clusterFile: string;
}

/** `crema keys replace`. */
export async function replaceKey(kind: "voting" | "transport", options: Options): Promise<void> {
  const transfer = { ...(await transferOf(options)), random: systemRandom };
  const creating = <T>(work: Promise<T>): Promise<T> =>
    busy("Creating the key", configured("--key-dir", work), options);
  const key =
    kind === "voting"
      ? keyHash((await creating(addVotingKey(transfer))).publicKey)
      : toHex((await creating(addTransportKey(transfer))).publicKey).slice(2);
  const command = kind === "voting" ? "set-key" : "announce";
  const next = `sign a registration with it (crema register sign), and send that with crema validator ${command}`;
  report(options, {
    text: `the next ${kind} key is ${key}: ${next}`,
    value: { kind, key, keyDir: options.keyDir },
  });
}

/** `crema keys export`. */
export async function exportToFile(options: Options & { readonly out: string }): Promise<void> {
  const transfer = await transferOf(options);
  // The file must exist before the keys are disabled.
  writeNew(options.out, "");
  try {
    const exporting = configured("--key-dir", exportKeys(transfer));
    writeFileDurably(options.out, await busy("Exporting the keys", exporting, options));
  } catch (error) {
    // The empty file could be mistaken for the keys.
    rmSync(options.out);
    throw error;
  }
  report(options, {
    text: `the keys were written to ${options.out}, and are disabled in ${options.keyDir}`,
    value: { file: options.out, keyDir: options.keyDir, disabled: true },
  });
}

/** `crema keys import`. */
export async function importFromFile(options: Options & { readonly in: string }): Promise<void> {
  const importing = importKeys(await transferOf(options), readText(options.in));
  await busy("Importing the keys", configured("--in", importing), options);
  report(options, {
    text: `the keys are now in ${options.keyDir}; delete ${options.in}`,
    value: { file: options.in, keyDir: options.keyDir },
  });
}

/** `crema keys new-record`. */
export async function replaceRecord(options: Options & { readonly aboveEpoch: bigint }): Promise<void> {
  const { aboveEpoch } = options;
  const replacing = replaceLostRecords(await transferOf(options), Epoch(aboveEpoch));
  const replaced = await busy("Creating the record", configured("--key-dir", replacing), options);
  if (replaced.length === 0) throw new ConfigError([`no voting key in ${options.keyDir} has lost its record`]);
  const text = `voting key ${replaced.join(", ")} can sign again in epochs above ${String(aboveEpoch)}`;
  report(options, { text, value: { keys: replaced, aboveEpoch } });
}

async function transferOf(options: Options): Promise<TransferOptions> {
  const genesis = Genesis.hash(readClusterFile(options.clusterFile));
  return { fileSystem: nodeFileSystem, ...(await openDirectory(options)), genesis, bls: await openBls() };
}

function writeNew(path: string, text: string): void {
  try {
    writeFileDurably(path, text, { mode: 0o600, exclusive: true });
  } catch (error) {
    throw new ConfigError([`${path} cannot be written: ${messageOf(error)}`]);
  }
}

function readText(path: string): string {
  try {
    const { size } = statSync(path);
    if (size <= TRANSFER_BYTES_MAX) return readFileSync(path, "utf8");
    throw new ConfigError([`${path} is ${String(size)} bytes; the limit is ${String(TRANSFER_BYTES_MAX)}`]);
  } catch (error) {
    if (error instanceof ConfigError) throw error;
    throw new ConfigError([`${path} cannot be read: ${messageOf(error)}`]);
  }
}
