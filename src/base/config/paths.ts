import { existsSync, realpathSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join, resolve } from "node:path";

import { ConfigError } from "../runtime/configError.ts";
import { type Warn, warnOfInput } from "./warnings.ts";

/** Where `~` and relative paths lead. */
export interface Places {
  readonly home: string;
  readonly workingDirectory: string;
}

/**
 * Replaces a leading `~` with the home directory, and leaves every other path as it is. The first release took `~` for
 * the name of a folder, so whatever is in `./~` stays in use, with a warning. Throws `ConfigError` if both exist.
 */
export function expandHome(path: string, warn: Warn = warnOfInput, places?: Places): string {
  if (!/^~($|\/)/.test(path)) return path;
  const { home, workingDirectory } = places ?? { home: homedir(), workingDirectory: process.cwd() };
  const meant = join(home, path.slice(1));
  const literal = resolve(workingDirectory, path);
  if (!existsSync(literal)) return meant;
  if (!existsSync(meant)) {
    const move = `mkdir -p ${quoted(dirname(meant))} && mv ${quoted(literal)} ${quoted(meant)}`;
    warn(
      `${path} now means ${meant}, but an earlier version used ${literal}, so that stays in use. ` +
        `To move it, stop the program and run: ${move}. Never run \`rm -r ~\`, which deletes your home directory.`,
    );
    return literal;
  }
  if (realpathSync(literal) === realpathSync(meant)) return meant;
  throw new ConfigError([
    `${path} is ambiguous: it now means ${meant}, but an earlier version used ${literal}, and both exist. ` +
      "Give the full path of the one that you want. Never run `rm -r ~`, which deletes your home directory.",
  ]);
}

function quoted(path: string): string {
  return `'${path.replaceAll("'", "'\\''")}'`;
}
