import type { Command } from "commander";

import { ORDERING_FIELDS, readOrderingConfig } from "../opstack/ordering/config.ts";
import { runOrdering } from "../opstack/ordering/run.ts";
import { readTagsConfig, TAGS_FIELDS } from "../opstack/tags/config.ts";
import { runTags } from "../opstack/tags/run.ts";
import { addSettings, sourcesOf } from "../program/options.ts";
import { runUntilStopped } from "../program/service.ts";

/** `crema op-order`: lets the committee order the transactions of an OP Stack chain. */
export function addOpOrder(program: Command): void {
  const group = program.command("op-order").description("let Crema order the transactions of an OP Stack chain");
  const command = group.command("run").description("accept users' transactions, and add them to op-node's blocks");
  addSettings(command, ORDERING_FIELDS).action(async (options: Record<string, string>) => {
    const config = readOrderingConfig(sourcesOf(options));
    await runUntilStopped("op-order", config.logLevel, (logger, signal) => runOrdering(config, logger, signal));
  });
}

/** `crema op-tags`: tells wallets which block of an OP Stack chain is confirmed. */
export function addOpTags(program: Command): void {
  const group = program.command("op-tags").description("tell wallets which block of an OP Stack chain is confirmed");
  const command = group
    .command("run")
    .description("proxy calls to op-geth, replacing block tags with the confirmed block");
  addSettings(command, TAGS_FIELDS).action(async (options: Record<string, string>) => {
    const config = readTagsConfig(sourcesOf(options));
    await runUntilStopped("op-tags", config.logLevel, (logger, signal) => runTags(config, logger, signal));
  });
}
