import type { Command } from "commander";

import { allowResume, readSignerConfig, runSigner, SIGNER_PROCESS_FIELDS } from "../node/setup/signerProcess.ts";
import { addSettings, sourcesOf } from "../program/options.ts";
import { runUntilStopped } from "../program/service.ts";
import { addJsonOption, report, type ReportOptions } from "./report.ts";

interface Resume extends ReportOptions {
  readonly keyDir: string;
  readonly epoch: string;
  readonly block: string;
  readonly committee: string;
}

/** `crema signer`: keeps a validator's voting key and its signing record in a separate process. */
export function addSigner(program: Command): void {
  const signer = program.command("signer").description("keep a validator's voting key in a separate process");
  const run = signer.command("run").description("sign votes for whichever of a validator's nodes is active");
  addSettings(run, SIGNER_PROCESS_FIELDS).action(async (options: Record<string, string>) => {
    const config = readSignerConfig(sourcesOf(options));
    await runUntilStopped("signer", config.logLevel, (logger, signal) => runSigner(config, logger, signal));
  });
  addJsonOption(signer.command("allow-resume"))
    .description("allow the signer to sign a resume; then run `crema resume sign` on the active node")
    .requiredOption("--key-dir <directory>", "key directory of the signer")
    .requiredOption("--epoch <number>", "the new epoch")
    .requiredOption("--block <hash>", "hash of the last block to keep")
    .requiredOption("--committee <id>", "the committee that certifies it")
    .action((options: Resume) => {
      const { keyDir, epoch, block, committee } = options;
      allowResume(keyDir, { epoch, block, committee });
      report(options, {
        text: `the signer may now sign a resume after block ${block} in epoch ${epoch}`,
        value: { epoch, block, committee },
      });
    });
}
