import type { Command } from "commander";

import { readVersion } from "./installation.ts";

/** Adds `--version` and `-V`. They count only before a subcommand, whose own values may start with `-V`. */
export function withVersion(command: Command): Command {
  return command.enablePositionalOptions().version(readVersion(), "-V, --version", "print the version");
}
