import { sourcesOf, type Flags } from "../../base/program/options.ts";
import { runUntilStopped } from "../../base/program/service.ts";
import { ConfigError } from "../../base/runtime/configError.ts";
import { nodeFileSystem } from "../../base/storage/nodeFileSystem.ts";
import { readSignerConfig } from "../../node/setup/signerConfig.ts";
import { allowResume, allowUpgrade, runSigner } from "../../node/setup/signerProcess.ts";
import { votingKeyNumbers } from "../../node/signer/validatorKeys.ts";
import * as Upgrade from "../../protocol/Upgrade.ts";
import { report, type ReportOptions } from "../output/report.ts";
import { readRulesFile } from "./rulesFile.ts";

interface Resume extends ReportOptions {
  readonly keyDir: string;
  readonly epoch: string;
  readonly block: string;
  readonly committee: string;
}

/** `crema signer run`. */
export async function serveVotes(options: Flags): Promise<void> {
  const config = readSignerConfig(sourcesOf(options));
  await runUntilStopped("signer", config.logLevel, (logger, signal) => runSigner(config, logger, signal));
}

/** `crema signer allow-resume`. */
export function permitResume(options: Resume): void {
  const { keyDir, epoch, block, committee } = options;
  allowResume(keyDir, { epoch, block, committee });
  report(options, {
    text: `the signer may now sign a resume after block ${block} in epoch ${epoch}`,
    value: { epoch, block, committee },
  });
}

/** `crema signer allow-upgrade`. */
export async function permitUpgrade(file: string, options: ReportOptions & { readonly keyDir: string }): Promise<void> {
  const { keyDir } = options;
  const rules = readRulesFile(file);
  if ((await votingKeyNumbers(nodeFileSystem, keyDir)).length === 0) {
    throw new ConfigError([`--key-dir: ${keyDir} contains no voting key`]);
  }
  const upgrade = Upgrade.of(rules);
  allowUpgrade(keyDir, upgrade);
  report(options, {
    text: `the signer may now sign rules ${rules.number}, whose hash is ${upgrade.rulesHash}`,
    value: { number: rules.number, rulesHash: upgrade.rulesHash },
  });
}
