import { Option, type Command } from "commander";

import { lazy } from "../../base/program/lazy.ts";
import { addSettings } from "../../base/program/options.ts";
import { NODE_FIELDS } from "../../node/setup/nodeConfig.ts";
import { EXIT_NEEDS_OPERATOR, EXIT_NOT_READY } from "../node/healthCodes.ts";
import { addJsonOption } from "./sharedOptions.ts";

/** `crema status`. */
export function addStatus(program: Command): void {
  program
    .command("status")
    .description("show the status of a running node")
    .option("--api-url <url>", "base address of its HTTP API", "http://127.0.0.1:8080")
    .option("--json", "print the response as JSON")
    .action(lazy(async () => (await import("../node/status.ts")).showStatus));
}

/** `crema health` queries the node directly, because users can overload its gateway. */
export function addHealth(program: Command): void {
  addJsonOption(program.command("health"))
    .description("check whether the running node is ready, and show what to do if it is not")
    .requiredOption("--data-dir <directory>", "data directory of the running node")
    .option("--live", "also succeed while the node is starting, catching up or waiting for others")
    .addHelpText("after", EXIT_CODES)
    .action(lazy(async () => (await import("../node/health.ts")).showHealth));
}

const EXIT_CODES = `
Exit codes:
  0  the node is ready
  1  it is not responding: restart it
  ${String(EXIT_NOT_READY)}  it is not ready yet, or is waiting for other nodes
  ${String(EXIT_NEEDS_OPERATOR)}  it needs your attention: waiting or restarting will not help`;

/** `crema members` lists the addresses that a firewall must allow to reach the validator port. */
export function addMembers(program: Command): void {
  addJsonOption(program.command("members"))
    .description("list the other validators, their addresses, and whether the running node is connected to them")
    .requiredOption("--data-dir <directory>", "data directory of the running node")
    .addOption(new Option("--address-book <file>", "with --l1-url, shows their names").env("CREMA_ADDRESS_BOOK"))
    .addOption(new Option("--l1-url <url>", "Ethereum endpoint").env("CREMA_L1_URL"))
    .action(lazy(async () => (await import("../node/members.ts")).showMembers));
}

/** `crema genesis` and `crema config` check configuration files. */
export function addChecks(program: Command): void {
  addJsonOption(program.command("genesis"))
    .description("check a cluster config, show how it is understood, and print its genesis hash")
    .requiredOption("--cluster-file <file>", "cluster config")
    .option("--address-book <file>", "also check that these contracts belong to it")
    .option("--strict", "refuse a doubtful value, as a new deployment does, instead of warning about it")
    .action(lazy(async () => (await import("../node/genesis.ts")).checkGenesis));
  const config = program.command("config").description("check a node's configuration and print it without secrets");
  addSettings(config, NODE_FIELDS)
    .option("--observer", "check the settings for an observer, which needs no keys")
    .action(lazy(async () => (await import("../node/check.ts")).checkConfig));
}
