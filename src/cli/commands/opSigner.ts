import type { Command } from "commander";

import { lazy } from "../../base/program/lazy.ts";
import { addSettings, httpUrl, wholeNumber } from "../../base/program/options.ts";
import { SIGNER_FIELDS } from "../../opstack/bond/config.ts";
import { addJsonOption } from "./sharedOptions.ts";

/** `crema op-signer`: signs confirmed blocks of an OP Stack chain for its sequencer's bond. */
export function addOpSigner(program: Command): void {
  const group = program
    .command("op-signer")
    .description("sign confirmed blocks of an OP Stack chain for its sequencer's bond");
  addRun(group);
  addStatus(group);
  addKeygen(group);
  addRecord(group);
}

function addRun(group: Command): void {
  const command = group.command("run").description("sign each block that Crema has confirmed; one process per chain");
  addSettings(command, SIGNER_FIELDS).action(lazy(async () => (await import("../opStack/bondSigner.ts")).serveSigner));
}

function addStatus(group: Command): void {
  group
    .command("status")
    .description("show in one sentence what a signer is doing")
    .option("--url <address>", "the address of its status server", httpUrl, "http://127.0.0.1:7320")
    .option("--json", "print everything as JSON")
    .action(lazy(async () => (await import("../opStack/status.ts")).showSignerStatus));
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
    .action(lazy(async () => (await import("../opStack/bondSigner.ts")).keygen));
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
    .action(lazy(async () => (await import("../opStack/bondSigner.ts")).createRecord));
}
