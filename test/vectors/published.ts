import { existsSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";

/** Vectors that other projects publish are not in this repository. test/README.md lists the files of this folder. */
const FOLDER = process.env["CREMA_VECTORS"] ?? "";

/** If this is false, tests that need the vectors must report themselves as skipped. */
export const hasVectors = FOLDER !== "";

/** Returns undefined if CREMA_VECTORS is not set. Throws if it is set but the file is missing, so that a typo skips nothing. */
export function readVectors(name: string): unknown {
  if (!hasVectors) return undefined;
  const path = join(resolve(FOLDER), name);
  if (!existsSync(path)) throw new Error(`${path} does not exist: correct or unset CREMA_VECTORS`);
  return JSON.parse(readFileSync(path, "utf8"));
}
