import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";

import { ROOT } from "../../src/base/program/installation.ts";
import { page, table } from "./markdown.ts";

const FOLDER = join(ROOT, "docs", "adr");

export function decisionsPage(): string {
  const rows = globSync("[0-9]*.md", { cwd: FOLDER })
    .sort()
    .map((name) => {
      const [, number, title] = /^# (\d+)\. (.+)/.exec(readFileSync(join(FOLDER, name), "utf8")) ?? [];
      if (number === undefined || title === undefined) throw new Error(`${name} must begin with "# <number>. <title>"`);
      return [number, `[${title}](${name})`];
    });
  return page("Design decisions", [
    "Each record states what forced a decision, what we chose, and what that costs. [The specification](../spec/README.md) has the resulting rules. Numbers are never reused, so some are missing here.",
    table(["number", "decision"], rows),
  ]);
}
