import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const FOLDER = fileURLToPath(new URL("../../../docs/runbook", import.meta.url));
const EXTENSION = ".md";

/** The runbook pages, keyed by alert name. */
export type Runbook = ReadonlyMap<string, string>;

export function readRunbook(): Runbook {
  const files = existsSync(FOLDER) ? readdirSync(FOLDER).filter((name) => name.endsWith(EXTENSION)) : [];
  return new Map(files.map((name) => [name.slice(0, -EXTENSION.length), readFileSync(join(FOLDER, name), "utf8")]));
}
