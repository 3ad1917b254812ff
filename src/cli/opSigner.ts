import { Wallet } from "ethers";
import type { Command } from "commander";

import { toHex } from "../codec/hex.ts";
import { ConfigError } from "../config/configTable.ts";
import { openWallet } from "../l1/account.ts";
import { readSignerConfig, SIGNER_FIELDS } from "../opstack/bond/config.ts";
import { bondKey, runBondSigner } from "../opstack/bond/program.ts";
import { createSigningRecord } from "../opstack/bond/signingRecord.ts";
import { addSettings, sourcesOf, wholeNumber } from "../program/options.ts";
import { runUntilStopped } from "../program/service.ts";
import { NamespaceId } from "../protocol/scalars.ts";
import { isPathError, messageOf } from "../runtime/errors.ts";
import { systemRandom } from "../runtime/random.ts";
import { writeFileDurably } from "../storage/durableFile.ts";
import { nodeFileSystem } from "../storage/nodeFileSystem.ts";
import { addJsonOption, report, type ReportOptions } from "./report.ts";

/** `crema op-signer`: signs confirmed blocks of an OP Stack chain for its sequencer's bond. */
export function addOpSigner(program: Command): void {
  const group = program
    .command("op-signer")
    .description("sign confirmed blocks of an OP Stack chain for its sequencer's bond");
  addRun(group);
  addKeygen(group);
  addRecord(group);
}

function addRun(group: Command): void {
  const command = group.command("run").description("sign each block that Crema has confirmed; one process per chain");
  addSettings(command, SIGNER_FIELDS).action(async (options: Record<string, string>) => {
    const config = readSignerConfig(sourcesOf(options));
    const wallet = await openWallet(config.bondKeyFile, config.bondPasswordFile ?? undefined);
    await runUntilStopped("op-signer", config.logLevel, (logger, signal) =>
      runBondSigner(config, bondKey(wallet), logger, signal),
    );
  });
}

interface RecordOptions extends ReportOptions {
  readonly recordDir: string;
  readonly chainId: bigint;
}

function recordCommand(group: Command, name: string): Command {
  return addJsonOption(group.command(name))
    .requiredOption("--record-dir <directory>", "where to put the signing record; must be new or empty")
    .requiredOption("--chain-id <number>", "id of the chain", wholeNumber);
}

function addKeygen(group: Command): void {
  recordCommand(group, "keygen")
    .description("create the sequencer's bond key and the signing record that protects it")
    .requiredOption("--out <file>", "where to write the key; must not exist")
    .action(async (options: RecordOptions & { readonly out: string }) => {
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
    });
}

function addRecord(group: Command): void {
  recordCommand(group, "record")
    .description("create a signing record for a key that has lost its own, or was used elsewhere")
    .requiredOption("--bond-key-file <file>", "the key file, in the same format as for `run`")
    .option("--bond-password-file <file>", "password of an encrypted keystore")
    .requiredOption(
      "--above <number>",
      "at least the highest block number that the chain has ever reached; only later blocks will be signed",
      wholeNumber,
    )
    .action(
      async (
        options: RecordOptions & {
          readonly bondKeyFile: string;
          readonly bondPasswordFile?: string;
          readonly above: bigint;
        },
      ) => {
        const { recordDir, chainId, above, bondKeyFile, bondPasswordFile } = options;
        const { address } = bondKey(await openWallet(bondKeyFile, bondPasswordFile));
        await createSigningRecord(nodeFileSystem, recordDir, { address, namespace: NamespaceId(chainId) }, above);
        const text = `${address} signs blocks above ${String(above)}`;
        report(options, { text, value: { address, above, recordDir } });
      },
    );
}
