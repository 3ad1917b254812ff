import { Command, Option } from "commander";

import { describeError } from "../src/base/program/failure.ts";
import { lazy } from "../src/base/program/lazy.ts";
import { MissingPartError } from "../src/base/program/missingPart.ts";
import { OldNodeError } from "../src/base/program/newerNode.ts";
import { httpUrl, l1Address, recipientAddress, wholeNumber } from "../src/base/program/options.ts";
import type { FailureStyle } from "../src/base/program/runProgram.ts";
import { withVersion } from "../src/base/program/version.ts";
import { EXIT_CONFIG, EXIT_FAILURE } from "../src/base/runtime/exitCode.ts";

/** No service manager runs this program, so all its failures have the same exit code, unless it is not fully installed. */
export const DEPLOY_FAILURES: Partial<FailureStyle> = {
  describe: (error) => `deploy: ${describeError(error)}`,
  exitCodeOf: (error) =>
    error instanceof OldNodeError || error instanceof MissingPartError ? EXIT_CONFIG : EXIT_FAILURE,
  usageExitCode: EXIT_FAILURE,
};

/** The address of the `L1Block` predeploy on every OP Stack chain. */
const OP_STACK_L1_BLOCK = "0x4200000000000000000000000000000000000015";

/** Defines the command line of `crema deploy` and `npm run deploy`. See docs/operating/deploying.md. */
export function createDeployCommand(name = "deploy"): Command {
  const program = withVersion(new Command(name)).description(
    "deploys the contracts of a network, and checks a deployment",
  );
  addAccountOptions(addL1Options(program.command("run", { isDefault: true })))
    .description("creates every contract that does not exist yet, and writes the address book")
    .action(lazy(async () => (await import("./actions.ts")).deploy));
  addAccountOptions(addL1Options(program.command("mint")))
    .description("mints test tokens for an account, if the network has a development token")
    .requiredOption("--recipient <address>", "account that receives the tokens", recipientAddress)
    .requiredOption("--amount <tokens>", "number of whole tokens", wholeNumber)
    .action(lazy(async () => (await import("./actions.ts")).mint));
  addL1Options(program.command("check"))
    .description("compares the contracts on L1 with this build and the parameters; exit code 1 if anything differs")
    .action(lazy(async () => (await import("./actions.ts")).check));
  addAccountOptions(addRemoteOptions(program.command("remote")))
    .description(
      "deploys a light client and the contracts that use it on another chain, such as an OP Stack chain, and writes their address book",
    )
    .requiredOption("--chain-id <id>", "chain id of the other chain", wholeNumber)
    .option(
      "--l1-block <address>",
      "contract on that chain that provides the newest L1 block hash",
      l1Address,
      OP_STACK_L1_BLOCK,
    )
    .action(lazy(async () => (await import("./actions.ts")).deployOnRemoteChain));
  addRemoteOptions(program.command("check-remote"))
    .description(
      "compares the contracts on another chain with this build and the parameters; exit code 1 if anything differs",
    )
    .action(lazy(async () => (await import("./actions.ts")).checkOnRemoteChain));
  addAccountOptions(addLeasesOptions(program.command("leases")))
    .description("adds a Leases contract with the capacity and price in the parameters, and writes its address book")
    .requiredOption("--number <n>", "number of the contract, from 1; its ids start at n * 2^32 + 1", wholeNumber)
    .action(lazy(async () => (await import("./actions.ts")).deployFurtherLeases));
  addLeasesOptions(program.command("check-leases"))
    .description(
      "compares an added Leases contract with this build and the parameters; exit code 1 if anything differs",
    )
    .action(lazy(async () => (await import("./actions.ts")).checkFurtherLeases));
  addOptions(program.command("sources"))
    .description("writes the files that block explorers need to verify the contracts; works offline")
    .requiredOption("--out <directory>", "output directory")
    .option("--remote-book <file>", "use the contracts in this remote address book instead of those on L1")
    .addOption(new Option("--leases-book <file>", "use this added Leases contract instead").conflicts("remoteBook"))
    .action(lazy(async () => (await import("./actions.ts")).writeVerificationFiles));
  return program;
}

function addOptions(command: Command): Command {
  return command
    .requiredOption("--parameters <file>", "parameters of the contracts, as in deploy/parameters")
    .requiredOption("--cluster <file>", "cluster config")
    .requiredOption("--address-book <file>", "addresses of the contracts");
}

function addL1Options(command: Command): Command {
  const url = new Option("--l1-url <url>", "L1 endpoint").env("L1_URL").argParser(httpUrl).makeOptionMandatory();
  return addOptions(command).addOption(url);
}

function addLeasesOptions(command: Command): Command {
  return addL1Options(command).requiredOption("--leases-book <file>", "number and address of the added contract");
}

function addRemoteOptions(command: Command): Command {
  const url = new Option("--remote-url <url>", "endpoint of the other chain").env("REMOTE_URL").argParser(httpUrl);
  return addOptions(command)
    .addOption(url.makeOptionMandatory())
    .requiredOption("--remote-book <file>", "addresses of the contracts on the other chain");
}

function addAccountOptions(command: Command): Command {
  return command
    .option("--account-key-file <file>", "private key in hexadecimal, or encrypted JSON keystore; chmod 600")
    .option("--account-password-file <file>", "password of an encrypted keystore; chmod 600");
}
