import { InvalidArgumentError, Option, type Command } from "commander";

import { lazy } from "../../base/program/lazy.ts";
import { wholeNumber } from "../../base/program/options.ts";
import { addJsonOption, addL1Options, addTransactionAction } from "./sharedOptions.ts";

const SIGNATURES = "the files that `retire sign` wrote, one for each validator";

/** `crema retire`: ends a deployment for good. */
export function addRetire(program: Command): void {
  const retire = program.command("retire").description("end this deployment for good, to move to new contracts");
  addL1Options(
    retire
      .command("status")
      .description("show whether the deployment is ending, and how much weight a set of signatures has")
      .option("--signatures <files...>", SIGNATURES),
  ).action(lazy(async () => (await import("../retire/collect.ts")).showRetirement));
  addJsonOption(addRetirementOptions(retire.command("sign")))
    .description("have the running node sign that the deployment ends with a block")
    .addOption(
      new Option("--data-dir <directory>", "data directory of the running node")
        .env("CREMA_DATA_DIR")
        .makeOptionMandatory(),
    )
    .requiredOption("--out <file>", "where to write the signature")
    .option("--yes", "do not ask for confirmation, for scripts")
    .action(lazy(async () => (await import("../retire/sign.ts")).signRetirement));
  const send = retire
    .command("send")
    .description("post a quorum's signatures to L1; anyone can do this, and nobody can undo it")
    .requiredOption("--signatures <files...>", SIGNATURES);
  addTransactionAction(send, async () => (await import("../retire/collect.ts")).planRetirement);
}

export function addRetirementOptions(command: Command): Command {
  return command
    .requiredOption("--height <number>", "the last block: a handover that is still to come", uint64)
    .requiredOption("--committee <id>", "the committee that signs, from `retire status`", uint64);
}

function uint64(text: string): bigint {
  const value = wholeNumber(text);
  if (value < 2n ** 64n) return value;
  throw new InvalidArgumentError("expected a number below 2^64");
}
