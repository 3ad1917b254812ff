import { lstatSync, mkdirSync, readdirSync, renameSync, rmSync, statSync } from "node:fs";
import { basename, dirname, join } from "node:path";

import { codeOf } from "../runtime/errors.ts";

/** How many damaged copies of a directory are kept for inspection. Each may be as large as the directory. */
export const SET_ASIDE_MAX = 2;

/**
 * Renames a damaged directory to `<path>.damaged-N`, returns that path, and deletes the oldest such copies. A link or a
 * mount point has to stay, because its owner chose that disk, so its contents move to a folder inside it.
 */
export function moveAside(path: string): string {
  const prefix = `${basename(path)}.damaged-`;
  const target = statSync(path, { throwIfNoEntry: false });
  if (target?.isDirectory() !== true || !lstatSync(path).isSymbolicLink()) {
    try {
      const aside = makeRoom(dirname(path), prefix);
      renameSync(path, aside);
      return aside;
    } catch (error) {
      // A mount point cannot be renamed.
      if (codeOf(error) !== "EBUSY") throw error;
    }
  }
  const aside = makeRoom(path, prefix);
  mkdirSync(aside, { mode: 0o700 });
  const names = readdirSync(path).filter((name) => !name.startsWith(prefix) && name !== "lost+found");
  for (const name of names) renameSync(join(path, name), join(aside, name));
  return aside;
}

/** Returns the path for the next copy. */
function makeRoom(folder: string, prefix: string): string {
  const numbers = readdirSync(folder)
    .filter((name) => name.startsWith(prefix) && /^[1-9]\d{0,8}$/.test(name.slice(prefix.length)))
    .map((name) => Number(name.slice(prefix.length)))
    .sort((a, b) => b - a);
  for (const old of numbers.slice(SET_ASIDE_MAX - 1)) rmSync(join(folder, `${prefix}${old}`), { recursive: true });
  return join(folder, `${prefix}${(numbers[0] ?? 0) + 1}`);
}
