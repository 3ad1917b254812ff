import { Wallet } from "ethers";

import { toHex } from "../../base/codec/hex.ts";
import { ConfigError } from "../../base/config/configTable.ts";
import { sourcesOf, type Flags } from "../../base/program/options.ts";
import { runUntilStopped } from "../../base/program/service.ts";
import { isPathError, messageOf } from "../../base/runtime/errors.ts";
import { systemRandom } from "../../base/runtime/random.ts";
import { writeFileDurably } from "../../base/storage/durableFile.ts";
import { nodeFileSystem } from "../../base/storage/nodeFileSystem.ts";
import { openWallet } from "../../l1/account.ts";
import { readSignerConfig } from "../../opstack/bond/config.ts";
import { bondKey, runBondSigner } from "../../opstack/bond/program.ts";
import { createSigningRecord } from "../../opstack/bond/signingRecord.ts";
import { NamespaceId } from "../../protocol/scalars.ts";
import { report, type ReportOptions } from "../output/report.ts";

interface RecordOptions extends ReportOptions {
  readonly recordDir: string;
  readonly chainId: bigint;
}

interface NewRecordOptions extends RecordOptions {
  readonly bondKeyFile: string;
  readonly bondPasswordFile?: string;
  readonly above: bigint;
}

/** `crema op-signer run`. */
export async function serveSigner(options: Flags): Promise<void> {
  const config = readSignerConfig(sourcesOf(options));
  const wallet = await openWallet(config.bondKeyFile, config.bondPasswordFile ?? undefined, "bondPasswordFile");
  await runUntilStopped("op-signer", config.logLevel, (logger, signal) =>
    runBondSigner(config, bondKey(wallet), logger, signal),
  );
}

/** `crema op-signer keygen`. */
export async function keygen(options: RecordOptions & { readonly out: string }): Promise<void> {
  const { recordDir, chainId, out } = options;
  const secret = toHex(systemRandom.bytes(32));
  const { address } = bondKey(new Wallet(secret));
  // The key is written last, because it must not exist without its record.
  await createSigningRecord(nodeFileSystem, recordDir, { address, namespace: NamespaceId(chainId) });
  try {
    writeFileDurably(out, `${secret}\n`, { mode: 0o600, exclusive: true });
  } catch (error) {
    if (!isPathError(error)) throw error;
    throw new ConfigError([`the key cannot be written: ${messageOf(error)}`]);
  }
  report(options, { text: address, value: { address, file: out, recordDir } });
}

/** `crema op-signer record`. */
export async function createRecord(options: NewRecordOptions): Promise<void> {
  const { recordDir, chainId, above, bondKeyFile, bondPasswordFile } = options;
  const { address } = bondKey(await openWallet(bondKeyFile, bondPasswordFile, "--bond-password-file"));
  await createSigningRecord(nodeFileSystem, recordDir, { address, namespace: NamespaceId(chainId) }, above);
  const text = `${address} signs blocks above ${String(above)}`;
  report(options, { text, value: { address, above, recordDir } });
}
