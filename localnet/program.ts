import { Command, Option } from "commander";

import { exitNow } from "../src/base/program/exit.ts";
import { OptionError, whole } from "../src/base/program/options.ts";
import type { FailureStyle } from "../src/base/program/runProgram.ts";
import { print, printNotice } from "../src/base/program/terminal.ts";
import { withVersion } from "../src/base/program/version.ts";
import { EXIT_FAILURE } from "../src/base/runtime/exitCode.ts";
import { findBinaries } from "./opStack/binaries.ts";
import {
  BLOCKS_MAX,
  L1_FORKS,
  PORT_MAX,
  UNBONDING_SECONDS_MAX,
  VALIDATORS_MAX,
  VALIDATORS_MIN,
  type L1Fork,
  type StartOptions,
} from "./options.ts";

interface Options {
  readonly blocks?: number;
  readonly json?: boolean;
  readonly chaos?: boolean;
  readonly validators: number;
  readonly data?: string;
  readonly geth?: string;
  readonly l1Fork?: L1Fork;
  readonly opStack?: boolean;
  readonly swaps?: boolean;
  readonly rollups: boolean;
  readonly join: boolean;
  readonly unbonding?: number;
  readonly l1Port?: number;
  readonly apiPort?: number;
  readonly timeout: number;
  readonly managed?: boolean;
}

const TIMEOUT_SECONDS = 600;
const TIMEOUT_SECONDS_MAX = 86_400;

export const LOCALNET_FAILURES: Partial<FailureStyle> = { usageExitCode: EXIT_FAILURE };

/** Defines `npm start`: a whole network on this machine, L1 included. */
export function createLocalnetCommand(name = "npm start --"): Command {
  return withVersion(new Command(name))
    .description("run a whole network on this machine: L1, contracts, validators, relayer and two rollups")
    .option("--blocks <n>", "exit once this many blocks are final and checkpointed on L1", whole(1, BLOCKS_MAX))
    .option("--json", "print a JSON object as the last line, and progress to standard error")
    .option("--chaos", "kill and restart a validator and the relayer halfway through (with --blocks)")
    .option(
      "--validators <n>",
      "initial number of validators; one more joins later",
      whole(VALIDATORS_MIN, VALIDATORS_MAX),
      4,
    )
    .option("--data <directory>", "keep everything here instead of in a temporary directory")
    .option("--geth <path>", "use this geth as L1; finality takes half a minute, and no bandwidth is leased")
    .addOption(
      new Option("--l1-fork <name>", "the fork that L1 runs; amsterdam (Glamsterdam) needs --geth").choices(L1_FORKS),
    )
    .addOption(
      new Option(
        "--op-stack",
        "also run an OP Stack chain, using the binaries at OP_NODE and OP_GETH or OP_RETH",
      ).conflicts(["blocks", "chaos", "geth"]),
    )
    .addOption(
      new Option(
        "--swaps",
        "also run two chains, with a market maker and a taker swapping tokens between them",
      ).conflicts(["blocks", "chaos", "geth", "opStack"]),
    )
    .option("--no-rollups", "do not run the demo rollups")
    .option("--no-join", "do not add another validator after startup")
    .option("--unbonding <seconds>", "how long unstaking takes (without --blocks)", whole(1, UNBONDING_SECONDS_MAX))
    .option("--l1-port <n>", "L1 port (default: a free port)", whole(1, PORT_MAX))
    .option("--api-port <n>", "API port of the first node; the others use the following ports", whole(1, PORT_MAX))
    .option(
      "--timeout <seconds>",
      "fail after this many seconds (with --blocks)",
      whole(1, TIMEOUT_SECONDS_MAX),
      TIMEOUT_SECONDS,
    )
    .addOption(
      new Option("--managed", "run for startLocalNetwork, until standard input closes")
        .conflicts(["blocks", "chaos", "geth", "opStack", "swaps"])
        .implies({ json: true, rollups: false, join: false })
        .hideHelp(),
    )
    .action(start);
}

async function start(options: Options): Promise<void> {
  if (options.l1Fork === "amsterdam" && options.geth === undefined) {
    throw new OptionError("--l1-fork amsterdam needs --geth <path>, because the bundled anvil cannot run that fork");
  }
  const { runLocalNetwork } = await import("./run.ts");
  const { failure, report, exitCode } = await runLocalNetwork(startOptionsOf(options));
  if (failure !== undefined) printNotice(`crema: ${failure}`);
  if (report !== undefined && options.json === true) print(JSON.stringify(report));
  exitNow(exitCode);
}

function startOptionsOf(options: Options): StartOptions {
  return {
    blocks: options.blocks,
    json: options.json === true,
    chaos: options.chaos === true,
    validators: options.validators,
    dataDir: options.data,
    ...(options.geth !== undefined && { geth: options.geth }),
    ...(options.l1Fork !== undefined && { l1Fork: options.l1Fork }),
    ...(options.opStack === true && { opStack: findBinaries(process.env) }),
    ...(options.swaps === true && { hasSwaps: true }),
    hasRollups: options.rollups && options.opStack !== true && options.swaps !== true,
    hasJoining: options.join && options.opStack !== true && options.swaps !== true,
    ...(options.unbonding !== undefined && { unbondingSeconds: options.unbonding }),
    ...(options.l1Port !== undefined && { l1Port: options.l1Port }),
    ...(options.apiPort !== undefined && { apiPort: options.apiPort }),
    ...(options.managed === true && { isManaged: true }),
    timeoutSeconds: options.timeout,
  };
}
