import { execFileSync } from "node:child_process";
import { existsSync, globSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

import { describe, expect, it } from "vitest";

import {
  inside,
  layerOf,
  LAYERS,
  needs,
  partOf,
  readImports,
  readStructure,
  type Graph,
} from "../scripts/structure.ts";

const ROOT = fileURLToPath(new URL("..", import.meta.url));

const foldersAbove = (path: string): string[] =>
  path.includes("/") ? [dirname(path), ...foldersAbove(dirname(path))] : [];

describe("structure", () => {
  const imports = readImports();
  const folders = new Set([...imports.keys()].flatMap(foldersAbove));
  const isInCycle = (graph: Graph) => (name: string) => needs(graph, name).has(name);

  it("every file belongs to a layer, and imports only from its own part or from lower layers", () => {
    expect([...imports.keys()].filter((path) => layerOf(path) < 0)).toEqual([]);
    const upwards = [...imports].flatMap(([path, targets]) =>
      [...targets]
        .filter((target) => partOf(target) !== partOf(path) && layerOf(target) >= layerOf(path))
        .map((target) => `${path} imports ${target}`),
    );
    expect(upwards).toEqual([]);
  });

  it("there are no import cycles between files, not even through types", () => {
    expect([...imports.keys()].filter(isInCycle(imports))).toEqual([]);
  });

  it("there are no import cycles between folders", () => {
    const cycles = [...folders].flatMap((folder) => {
      const graph = inside(imports, folder);
      return [...graph.keys()].filter(isInCycle(graph)).map((name) => `${folder}/${name}`);
    });
    expect(cycles).toEqual([]);
  });

  it("docs/structure.md is up to date: if not, run `npm run graph`", () => {
    const { document, expected } = readStructure();
    expect(document).toBe(expected);
    const names = LAYERS.map((parts) => parts.map((part) => basename(part)).join(", "));
    expect(document).toContain(`**${names.join(" < ")}**`);
    const described = [...document.matchAll(/^\| \[?`([\w/]+)`/gm)].map(([, folder]) => folder);
    const inner = [...folders].filter((folder) => /^src\/(base|protocol|l1|node)\/\w+$/.test(folder));
    expect(described.sort()).toEqual([...LAYERS.flat(), ...inner].sort());
  });

  it("test mirrors the source, apart from the folders that test the system as a whole", () => {
    const tested = globSync("{*,base/*,protocol/*,l1/*,node/*}/", { cwd: join(ROOT, "test") });
    const unmatched = tested.filter((folder) => !folders.has(folder) && !folders.has(`src/${folder}`));
    const readme = readFileSync(join(ROOT, "test/README.md"), "utf8");
    expect(unmatched.filter((folder) => !readme.includes(`\`${folder}\``))).toEqual([]);
  });

  it("every production file is imported, unless it is an entry point", () => {
    const used = new Set([...imports.values()].flatMap((targets) => [...targets]));
    expect([...imports.keys()].filter((path) => !used.has(path)).sort()).toEqual([
      "deploy/build.ts",
      "deploy/main.ts",
      "localnet/index.ts",
      "localnet/main.ts",
      "page/build.ts",
      "page/chain/withoutKernels.ts",
      "page/chain/withoutNames.ts",
      "page/main.tsx",
      "page/wallet/main.tsx",
      "relayer/main.ts",
      "src/cli/main.ts",
      "src/sdk/index.ts",
    ]);
  });
});

describe("rules of the protocol", () => {
  const RULE = /\b([A-Z]{2,10})-\d{1,3}\b/g;
  const paths = execFileSync("git", ["ls-files", "--cached", "--others", "--exclude-standard"], {
    cwd: ROOT,
    encoding: "utf8",
  }).split("\n");
  /** Returns the rule ids that the matching files mention. */
  const named = (kind: RegExp, pattern = RULE): ReadonlySet<string> => {
    const files = paths.filter((path) => kind.test(path) && existsSync(join(ROOT, path)));
    const found = files.flatMap((path) => readFileSync(join(ROOT, path), "utf8").match(pattern) ?? []);
    return new Set(found.map((rule) => rule.replaceAll("*", "")));
  };
  const specified = named(/^docs\/spec\/.*\.md$/, /\*\*[A-Z]{2,10}-\d{1,3}\*\*/g);

  it("every rule has a test", () => {
    expect(specified.size).toBeGreaterThan(0);
    const tested = named(/^test\/.*\.(ts|txt|sol)$|^contracts\/test\/.*\.sol$/);
    expect([...specified].filter((rule) => !tested.has(rule))).toEqual([]);
  });

  it("every rule that code or tests mention is in the specification", () => {
    const prefixOf = (rule: string): string | undefined => rule.split("-")[0];
    const prefixes = new Set([...specified].map(prefixOf));
    const written = named(/^(src|relayer|localnet|test|scripts|deploy|contracts)\/.*\.(ts|sol)$/);
    expect([...written].filter((rule) => prefixes.has(prefixOf(rule)) && !specified.has(rule))).toEqual([]);
  });
});
