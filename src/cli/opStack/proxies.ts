import { sourcesOf, type Flags } from "../../base/program/options.ts";
import { runUntilStopped } from "../../base/program/service.ts";
import { readOrderingConfig } from "../../opstack/ordering/config.ts";
import { runOrdering } from "../../opstack/ordering/run.ts";
import { readTagsConfig } from "../../opstack/tags/config.ts";
import { runTags } from "../../opstack/tags/run.ts";

/** `crema op-order run`. */
export async function serveOrdering(options: Flags): Promise<void> {
  const config = readOrderingConfig(sourcesOf(options));
  await runUntilStopped("op-order", config.logLevel, (logger, signal) => runOrdering(config, logger, signal));
}

/** `crema op-tags run`. */
export async function serveTags(options: Flags): Promise<void> {
  const config = readTagsConfig(sourcesOf(options));
  await runUntilStopped("op-tags", config.logLevel, (logger, signal) => runTags(config, logger, signal));
}
