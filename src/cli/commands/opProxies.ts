import type { Command } from "commander";

import { lazy } from "../../base/program/lazy.ts";
import { addSettings } from "../../base/program/options.ts";
import { ORDERING_FIELDS } from "../../opstack/ordering/config.ts";
import { TAGS_FIELDS } from "../../opstack/tags/config.ts";

/** `crema op-order`: lets the committee order the transactions of an OP Stack chain. */
export function addOpOrder(program: Command): void {
  const group = program.command("op-order").description("let Crema order the transactions of an OP Stack chain");
  const command = group.command("run").description("accept users' transactions, and add them to op-node's blocks");
  addSettings(command, ORDERING_FIELDS).action(lazy(async () => (await import("../opStack/proxies.ts")).serveOrdering));
}

/** `crema op-tags`: tells wallets which block of an OP Stack chain is confirmed. */
export function addOpTags(program: Command): void {
  const group = program.command("op-tags").description("tell wallets which block of an OP Stack chain is confirmed");
  const command = group
    .command("run")
    .description("proxy calls to the execution client, replacing block tags with the confirmed block");
  addSettings(command, TAGS_FIELDS).action(lazy(async () => (await import("../opStack/proxies.ts")).serveTags));
}
