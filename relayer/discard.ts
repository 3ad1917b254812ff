import { randomUUID } from "node:crypto";
import { renameSync, rmSync } from "node:fs";

import { codeOf } from "../src/base/runtime/errors.ts";

/** Removes a damaged file or folder. A folder that this user may not empty can still be moved out of the way. */
export function discard(path: string): void {
  try {
    rmSync(path, { recursive: true, force: true });
  } catch (error) {
    if (!["EACCES", "EPERM", "ENOTEMPTY"].includes(codeOf(error) ?? "")) throw error;
    renameSync(path, `${path}.damaged-${randomUUID()}`);
  }
}

/** Whether a message blames a shortage on the machine, which says nothing about the stored data. */
export function isShortage(message: string): boolean {
  return /no space left|quota exceeded|file too large|too many open files|read-only file system|(out of|allocate) memory/i.test(
    message,
  );
}
