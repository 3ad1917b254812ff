import type { Command } from "commander";

import { lazy } from "../../base/program/lazy.ts";
import { addSettings, type Flags } from "../../base/program/options.ts";
import { NODE_FIELDS } from "../../node/setup/nodeConfig.ts";
import { SIGNER_PROCESS_FIELDS } from "../../node/setup/signerConfig.ts";
import { addRetirementOptions } from "./retire.ts";
import { addJsonOption, addL1Options } from "./sharedOptions.ts";

/** `crema run` and `crema observer run`. */
export function addRun(program: Command): void {
  addNode(program.command("run").description("run a validator"), "validator");
  const observer = program.command("observer").description("follow the network without a voting key");
  addNode(observer.command("run").description("run a node that verifies, stores and serves every block"), "observer");
}

function addNode(command: Command, role: "validator" | "observer"): void {
  addSettings(command, NODE_FIELDS).action(async (options: Flags) => {
    const { runNode } = await import("../node/runNode.ts");
    await runNode(options, role);
  });
}

/** `crema signer`: keeps a validator's voting key and its signing record in a separate process. */
export function addSigner(program: Command): void {
  const signer = program.command("signer").description("keep a validator's voting key in a separate process");
  const run = signer.command("run").description("sign votes for whichever of a validator's nodes is active");
  addSettings(run, SIGNER_PROCESS_FIELDS).action(lazy(async () => (await import("../node/signer.ts")).serveVotes));
  addJsonOption(signer.command("allow-resume"))
    .description("allow the signer to sign a resume; then run `crema resume sign` on the active node")
    .requiredOption("--key-dir <directory>", "key directory of the signer")
    .requiredOption("--epoch <number>", "the new epoch")
    .requiredOption("--block <hash>", "hash of the last block to keep")
    .requiredOption("--committee <id>", "the committee that certifies it")
    .action(lazy(async () => (await import("../node/signer.ts")).permitResume));
  addJsonOption(signer.command("allow-upgrade"))
    .description("allow the signer to sign new rules; then run `crema upgrade sign` on the active node")
    .argument("<file>", "the rules")
    .requiredOption("--key-dir <directory>", "key directory of the signer")
    .action(lazy(async () => (await import("../node/signer.ts")).permitUpgrade));
  addJsonOption(addRetirementOptions(signer.command("allow-retirement")))
    .description("allow the signer to sign the end of the deployment; then run `crema retire sign` on the active node")
    .requiredOption("--key-dir <directory>", "key directory of the signer")
    .action(lazy(async () => (await import("../node/signer.ts")).permitRetirement));
}

/** `crema resume`: lets an operator vote to continue an expired or frozen chain. */
export function addResume(program: Command): void {
  const resume = program.command("resume").description("resume the chain after L1's light client expired or froze");
  addJsonOption(resume.command("sign"))
    .description("have the running node sign a resume; it will never vote in an earlier epoch again")
    .requiredOption("--data-dir <directory>", "data directory of the running node")
    .requiredOption("--epoch <number>", "the new epoch; must be higher than every epoch so far")
    .requiredOption("--block <hash>", "hash of the last block to keep")
    .requiredOption(
      "--committee <id>",
      "the committee that certifies it: newer than the installed one, with this validator as a member",
    )
    .option("--yes", "do not ask for confirmation, for scripts")
    .action(lazy(async () => (await import("../node/resume.ts")).signResume));
}

/** `crema l1-snapshot`: the contracts' events in a file, for nodes whose L1 endpoints have dropped them. */
export function addL1Snapshot(program: Command): void {
  const snapshot = program
    .command("l1-snapshot")
    .description("keep the contracts' events in a file, for L1 endpoints that have dropped old logs");
  const create = snapshot
    .command("create")
    .description("write all events up to L1's finalized block to a file")
    .requiredOption("--out <file>", "the snapshot to write")
    .option(
      "--from <file>",
      "an older snapshot or a node's l1-events to continue; needed if the endpoint lacks old logs",
    );
  addL1Options(create).action(lazy(async () => (await import("../node/l1Snapshot.ts")).createSnapshot));
  const check = snapshot
    .command("check")
    .description("check a snapshot against the contracts' state, as a node does before it uses one")
    .requiredOption("--in <file>", "the snapshot to check");
  addL1Options(check).action(lazy(async () => (await import("../node/l1Snapshot.ts")).checkSnapshot));
}
