import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";

import { ROOT } from "../src/base/program/installation.ts";

export const PAGE = join(ROOT, "page");
export const OUTPUT = join(PAGE, "dist");
const SOURCES = [PAGE, join(ROOT, "src"), join(ROOT, "contracts", "compiled")];

export interface Page {
  readonly file: string;
  readonly entry: string;
  readonly worker?: string;
}

const PAGES: readonly Page[] = [
  { file: "index.html", entry: "main.tsx", worker: "chain/worker.ts" },
  { file: "wallet.html", entry: "wallet/main.tsx" },
];

/** The pages that have not been built since their sources last changed. */
export function outdatedPages(): readonly Page[] {
  const sourcesChangedAt = Math.max(...SOURCES.map(changedAt));
  const builtAt = ({ file }: Page): number => statSync(join(OUTPUT, file), { throwIfNoEntry: false })?.mtimeMs ?? 0;
  return PAGES.filter((page) => builtAt(page) <= sourcesChangedAt);
}

/** The latest modification time of a file, or of any file in a directory. */
function changedAt(path: string): number {
  const stat = statSync(path);
  if (!stat.isDirectory()) return stat.mtimeMs;
  const parts = readdirSync(path).filter((name) => name !== "dist");
  return Math.max(0, ...parts.map((name) => changedAt(join(path, name))));
}
