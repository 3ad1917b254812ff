import { sourcesOf, type Flags } from "../../base/program/options.ts";
import { runUntilStopped } from "../../base/program/service.ts";
import { ConfigError } from "../../base/runtime/configError.ts";
import { nodeFileSystem } from "../../base/storage/nodeFileSystem.ts";
import { readSignerConfig } from "../../node/setup/signerConfig.ts";
import { allowResume, allowRetirement, allowUpgrade, runSigner } from "../../node/setup/signerProcess.ts";
import { votingKeyNumbers } from "../../node/signer/validatorKeys.ts";
import { CommitteeId, Height } from "../../protocol/scalars.ts";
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
  await requireVotingKey(keyDir);
  const upgrade = Upgrade.of(rules);
  allowUpgrade(keyDir, upgrade);
  report(options, {
    text: `the signer may now sign rules ${rules.number}, whose hash is ${upgrade.rulesHash}`,
    value: { number: rules.number, rulesHash: upgrade.rulesHash },
  });
}

/** `crema signer allow-retirement`. */
export async function permitRetirement(
  options: ReportOptions & { readonly keyDir: string; readonly height: bigint; readonly committee: bigint },
): Promise<void> {
  const { keyDir, height, committee } = options;
  await requireVotingKey(keyDir);
  allowRetirement(keyDir, { height: Height(height), committee: CommitteeId(committee) });
  report(options, {
    text: `the signer may now sign, for committee ${committee}, that the deployment ends with block ${height}`,
    value: { height, committee },
  });
}

async function requireVotingKey(keyDir: string): Promise<void> {
  if ((await votingKeyNumbers(nodeFileSystem, keyDir)).length > 0) return;
  throw new ConfigError([`--key-dir: ${keyDir} contains no voting key`]);
}
