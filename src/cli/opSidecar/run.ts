import type { Command } from "commander";

import { readSidecarConfig, SIDECAR_FIELDS } from "../../opstack/sidecar/config.ts";
import { runSidecar } from "../../opstack/sidecar/sidecar.ts";
import { addSettings, sourcesOf } from "../../program/options.ts";
import { runUntilStopped } from "../../program/service.ts";

/** `crema op-sidecar run`. */
export function addOpRun(group: Command): void {
  const command = group
    .command("run")
    .description("get an op-node's blocks confirmed, and check other sequencers' blocks");
  addSettings(command, SIDECAR_FIELDS).action(async (options: Record<string, string>) => {
    const config = readSidecarConfig(sourcesOf(options));
    await runUntilStopped("op-sidecar", config.logLevel, (logger, signal) => runSidecar(config, logger, signal));
  });
}
