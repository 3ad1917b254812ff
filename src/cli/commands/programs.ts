/** The programs that a checkout also starts with npm scripts. They behave the same either way. */
import type { Command } from "commander";

import { createDeployCommand, DEPLOY_FAILURES } from "../../../deploy/program.ts";
import { createLocalnetCommand, LOCALNET_FAILURES } from "../../../localnet/program.ts";
import { createRelayerCommand, RELAYER_FAILURES } from "../../../relayer/program.ts";
import { readVersion } from "../../base/program/installation.ts";
import type { FailureStyle } from "../../base/program/runProgram.ts";
import { print } from "../../base/program/terminal.ts";

/** How each of them reports failures, by the name of its command. */
export const FAILURES: ReadonlyMap<string, Partial<FailureStyle>> = new Map([
  ["dev", LOCALNET_FAILURES],
  ["relayer", RELAYER_FAILURES],
  ["deploy", DEPLOY_FAILURES],
]);

export function addDev(program: Command): void {
  const dev = createLocalnetCommand("dev").hook("preAction", async (command) => {
    // Report a missing anvil before anything is started or written.
    if (command.getOptionValue("geth") === undefined) (await import("../../../localnet/anvil.ts")).anvilBinary();
  });
  program.addCommand(dev);
}

export function addRelayer(program: Command): void {
  program.addCommand(createRelayerCommand("relayer"));
}

export function addDeploy(program: Command): void {
  program.addCommand(createDeployCommand("deploy"));
}

export function addVersion(program: Command): void {
  program
    .command("version")
    .description("print the version")
    .action(() => print(readVersion()));
}
