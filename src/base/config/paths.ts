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
  return choosePath(path, path, warn, places);
}

/**
 * Like `expandHome`, for a path that was `written` with quotes or a carriage return, and is `tidy` without them. The
 * first release made those part of the name, too.
 */
export function choosePath(written: string, tidy: string, warn: Warn = warnOfInput, places?: Places): string {
  const isInHome = /^~($|\/)/.test(tidy);
  if (written === tidy && !isInHome) return tidy;
  const { home, workingDirectory } = places ?? { home: homedir(), workingDirectory: process.cwd() };
  const path = isInHome ? join(home, tidy.slice(1)) : tidy;
  const [meant, literal] = [resolve(workingDirectory, path), resolve(workingDirectory, written)];
  if (!existsSync(literal)) return path;
  const history = `now means ${quoted(meant)}, but an earlier version used ${quoted(literal)}`;
  const caution = isInHome ? " Never run `rm -r ~`, which deletes your home directory." : "";
  if (!existsSync(meant)) {
    const move = `mkdir -p ${quoted(dirname(meant))} && mv ${quoted(literal)} ${quoted(meant)}`;
    warn(`${tidy} ${history}, so that stays in use. To move it, stop the program and run: ${move}.${caution}`);
    return literal;
  }
  if (realpathSync(literal) === realpathSync(meant)) return path;
  const remedy = "Give the full path of the one that you want, or rename the other.";
  throw new ConfigError([`${tidy} is ambiguous: it ${history}, and both exist. ${remedy}${caution}`]);
}

/** Quotes a path for a shell. */
function quoted(path: string): string {
  return `'${path.replaceAll("'", "'\\''").replaceAll("\r", () => "'$'\\r''")}'`;
}
