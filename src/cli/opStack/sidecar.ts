import { sourcesOf, type Flags } from "../../base/program/options.ts";
import { runUntilStopped } from "../../base/program/service.ts";
import { readSidecarConfig } from "../../opstack/sidecar/config.ts";
import { runSidecar } from "../../opstack/sidecar/run.ts";

/** `crema op-sidecar run`. */
export async function serveSidecar(options: Flags): Promise<void> {
  const config = readSidecarConfig(sourcesOf(options));
  await runUntilStopped("op-sidecar", config.logLevel, (logger, signal) => runSidecar(config, logger, signal));
}
