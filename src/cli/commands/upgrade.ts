import { Option, type Command } from "commander";

import { lazy } from "../../base/program/lazy.ts";
import { whole } from "../../base/program/options.ts";
import { addJsonOption } from "./sharedOptions.ts";

const DAYS_MAX = 365;

/** `crema upgrade`: changes the rules of a running network. */
export function addUpgrade(program: Command): void {
  const upgrade = program.command("upgrade").description("change the network's rules, and see who has upgraded");
  addNodeOptions(upgrade.command("status"))
    .description("show the rules in force, new rules and their signers, and the versions that the members run")
    .action(lazy(async () => (await import("../node/upgrade.ts")).showUpgrades));
  addNodeOptions(upgrade.command("draft"))
    .description("print a rules file to start from, with the settings that are in force")
    .option("--notice-days <n>", "days until the rules may take effect", whole(0, DAYS_MAX), 7)
    .option("--valid-days <n>", "days from then until they expire", whole(1, DAYS_MAX), 7)
    .action(lazy(async () => (await import("../node/upgrade.ts")).draftRules));
  addJsonOption(upgrade.command("sign"))
    .description("show how a rules file differs from the rules in force, and have the running node sign it")
    .argument("<file>", "the rules")
    .addOption(
      new Option("--data-dir <directory>", "data directory of the running node")
        .env("CREMA_DATA_DIR")
        .makeOptionMandatory(),
    )
    .option("--dry-run", "only check the rules, and show the differences")
    .option("--yes", "do not ask for confirmation, for scripts")
    .action(lazy(async () => (await import("../node/upgrade.ts")).signRules));
}

function addNodeOptions(command: Command): Command {
  return addJsonOption(command)
    .option("--api-url <url>", "base address of a node's HTTP API", "http://127.0.0.1:8080")
    .addOption(
      new Option("--data-dir <directory>", "ask the running node that has this directory").conflicts("apiUrl"),
    );
}
