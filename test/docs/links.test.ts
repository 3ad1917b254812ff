import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";

import { describe, expect, it } from "vitest";

import { anchorOf } from "../../scripts/reference/markdown.ts";

const ROOT = join(import.meta.dirname, "../..");

interface Link {
  readonly path: string;
  readonly anchor: string | undefined;
}

function readPage(path: string): { readonly anchors: ReadonlySet<string>; readonly links: readonly Link[] } {
  const text = readFileSync(join(ROOT, path), "utf8").replace(/^ *```[\s\S]*?^ *```/gm, "");
  const anchors = new Set<string>();
  for (const [, heading = ""] of text.matchAll(/^#+ (.*)$/gm)) {
    const first = anchorOf(heading.replace(/\]\([^)]*\)/g, ""));
    let anchor = first;
    for (let count = 1; anchors.has(anchor); count++) anchor = `${first}-${count}`;
    anchors.add(anchor);
  }
  const links = [...text.replace(/`[^`\n]*`/g, "").matchAll(/\]\((?!\w+:)([^)#\s]*)(?:#([^)\s]*))?\)/g)].map(
    ([, target = "", anchor]) => ({ path: target === "" ? path : join(dirname(path), target), anchor }),
  );
  return { anchors, links };
}

describe("the manual", () => {
  const listing = ["ls-files", "--cached", "--others", "--exclude-standard", "*.md"];
  const paths = execFileSync("git", listing, { cwd: ROOT, encoding: "utf8" })
    .split("\n")
    .filter((path) => path !== "" && existsSync(join(ROOT, path)));
  const pages = new Map(paths.map((path) => [path, readPage(path)]));

  it("every link and anchor resolves", () => {
    const resolves = ({ path, anchor }: Link): boolean =>
      anchor === undefined ? existsSync(join(ROOT, path)) : pages.get(path)?.anchors.has(anchor) === true;
    const broken = [...pages].flatMap(([from, { links }]) =>
      links.filter((link) => !resolves(link)).map(({ path, anchor = "" }) => `${from} links to ${path} ${anchor}`),
    );
    expect(broken).toEqual([]);
  });

  it("every page under docs can be reached from docs/README.md", () => {
    const reached = new Set(["docs/README.md"]);
    for (const from of reached) {
      for (const { path } of pages.get(from)?.links ?? []) if (path.startsWith("docs/")) reached.add(path);
    }
    expect(reached.size).toBeGreaterThan(1);
    expect(paths.filter((path) => path.startsWith("docs/") && !reached.has(path))).toEqual([]);
  });
});
