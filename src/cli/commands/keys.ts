import { Argument, type Command } from "commander";

import { lazy } from "../../base/program/lazy.ts";
import { wholeNumber } from "../../base/program/options.ts";
import { addJsonOption } from "./sharedOptions.ts";

/** `crema keygen`. */
export function addKeygen(program: Command): void {
  addJsonOption(program.command("keygen"))
    .description("create the keys of a validator (EIP-2335) and the signing record that protects them")
    .requiredOption(
      "--key-dir <directory>",
      "directory for the keys; must be new or empty, because keys are never overwritten",
    )
    .requiredOption("--key-password-file <file>", "file whose first line is the new password; chmod 600")
    .requiredOption("--cluster-file <file>", "cluster config of the network")
    .action(lazy(async () => (await import("../node/keygen.ts")).keygen));
}

/** `crema keys`: replaces and moves a validator's keys. */
export function addKeys(program: Command): void {
  const keys = program.command("keys").description("replace a validator's keys, or move them to another machine");
  keyOptions(keys.command("replace"))
    .description("create a new key; the node keeps using the current one until the new one is on L1")
    .addArgument(new Argument("<kind>", "which key").choices(["voting", "transport"]))
    .action(lazy(async () => (await import("../node/keys.ts")).replaceKey));
  keyOptions(keys.command("export"))
    .description("write all keys and their signing records to a file, and disable them here")
    .requiredOption("--out <file>", "file to write; must not exist")
    .action(lazy(async () => (await import("../node/keys.ts")).exportToFile));
  keyOptions(keys.command("import"))
    .description("import exported keys, which resume signing in the next epoch")
    .requiredOption("--in <file>", "file from `keys export`")
    .action(lazy(async () => (await import("../node/keys.ts")).importFromFile));
  keyOptions(keys.command("new-record"))
    .description("replace the lost signing record of a voting key that is not in use anywhere else")
    .requiredOption(
      "--above-epoch <number>",
      "the network's current epoch (crema status); the key will sign only in later epochs",
      wholeNumber,
    )
    .action(lazy(async () => (await import("../node/keys.ts")).replaceRecord));
}

function keyOptions(command: Command): Command {
  return addJsonOption(command)
    .requiredOption("--key-dir <directory>", "keys of the validator")
    .requiredOption("--key-password-file <file>", "file whose first line is the key password")
    .requiredOption("--cluster-file <file>", "cluster config of the network");
}
