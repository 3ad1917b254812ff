import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";

import { writeSecret } from "../../../localnet/layout.ts";
import { toHex } from "../../../src/base/codec/hex.ts";
import { programFile } from "../../../src/base/program/installation.ts";
import type { Stage } from "./world.ts";

const TIMEOUT_MS = 90_000;

export interface Outcome {
  readonly isOk: boolean;
  /** Standard error, then standard output. */
  readonly output: string;
}

/** Node's arguments for `crema op-sidecar <args>` with the network file and the owner's key. */
export function ownerArguments({ layout, chain }: Stage, args: readonly string[]): readonly string[] {
  const keyFile = join(layout.dataDir, `${chain.spec.chainId}-owner.key`);
  if (!existsSync(keyFile)) writeSecret(keyFile, toHex(chain.owner.seed));
  return [programFile("src/cli/main"), "op-sidecar", ...args, "--network", layout.networkFile, "--owner-key", keyFile];
}

/** Runs `crema op-sidecar <args>` as the chain's owner, and shows its output. */
export function tryAsOwner(stage: Stage, ...args: readonly string[]): Promise<Outcome> {
  return new Promise((resolve) => {
    execFile(process.execPath, ownerArguments(stage, args), { timeout: TIMEOUT_MS }, (error, stdout, stderr) => {
      const output = `${stderr}${stdout}`.trim();
      for (const line of [`$ crema op-sidecar ${args.join(" ")}`, ...output.split("\n")]) stage.say(line);
      resolve({ isOk: error === null, output });
    }).stdin?.end();
  });
}

/** Like `tryAsOwner`, but throws if the command fails. Returns its output. */
export async function asOwner(stage: Stage, ...args: readonly string[]): Promise<string> {
  const { isOk, output } = await tryAsOwner(stage, ...args);
  if (!isOk) throw new Error(`crema op-sidecar ${args.join(" ")} failed: ${output}`);
  return output;
}
