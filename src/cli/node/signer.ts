import { sourcesOf, type Flags } from "../../base/program/options.ts";
import { runUntilStopped } from "../../base/program/service.ts";
import { readSignerConfig } from "../../node/setup/signerConfig.ts";
import { allowResume, runSigner } from "../../node/setup/signerProcess.ts";
import { report, type ReportOptions } from "../output/report.ts";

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
