import { execFile } from "node:child_process";
import { promisify } from "node:util";

import { messageOf } from "../../src/base/runtime/errors.ts";
import { StartError, type Binaries } from "../options.ts";
import type { Fork } from "./forks.ts";

/** What differs between releases of op-node and op-batcher. */
export interface Abilities {
  /** The newest fork that a chain gets by default. */
  readonly newestFork: Fork;
  /** Whether op-node must be given the forks of an L1 that it does not know. */
  readonly needsL1Config: boolean;
  /** The fork that the chain's L1 runs. op-node of 2024 cannot parse the blocks of later ones. */
  readonly l1Fork: "cancun" | "osaka";
  /** Whether op-batcher can throttle other nodes than the one that it reads from. */
  readonly throttlesOthers: boolean;
}

/** The binaries, and what they can do. */
export type Software = Binaries & Abilities;

const HELP_TIMEOUT_MS = 60_000;
const HELP_BYTES_MAX = 1024 * 1024;

/** Asks the binaries for their flags, because one that was built from source does not know its version. */
export async function readSoftware(binaries: Binaries): Promise<Software> {
  const { opNode, opBatcher } = binaries;
  const [node, batcher] = await Promise.all([
    helpOf(opNode, "OP_NODE"),
    opBatcher === undefined ? "" : helpOf(opBatcher, "OP_BATCHER"),
  ]);
  return { ...binaries, ...abilitiesOf(node, batcher) };
}

/** Takes the output of `--help`. Throws a `StartError` if op-node cannot work with a sidecar. */
export function abilitiesOf(nodeHelp: string, batcherHelp: string): Abilities {
  if (!nodeHelp.includes("--conductor.rpc")) {
    throw new StartError("the program at OP_NODE has no --conductor.rpc flag, so it is not op-node, or is too old");
  }
  const needsL1Config = nodeHelp.includes("--rollup.l1-chain-config");
  // op-node has a flag for a fork months before the fork works, so older releases get one that was finished in 2024.
  const newestFork = nodeHelp.includes("--override.karst") ? "karst" : "granite";
  return {
    newestFork,
    needsL1Config,
    l1Fork: needsL1Config ? "osaka" : "cancun",
    throttlesOthers: batcherHelp.includes("--throttle.additional-endpoints"),
  };
}

async function helpOf(path: string, variable: string): Promise<string> {
  try {
    const limits = { timeout: HELP_TIMEOUT_MS, maxBuffer: HELP_BYTES_MAX };
    return (await promisify(execFile)(path, ["--help"], limits)).stdout;
  } catch (error) {
    throw new StartError(`the program at ${path} (set by ${variable}) does not run: ${messageOf(error)}`);
  }
}
