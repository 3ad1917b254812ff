import { globSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, normalize } from "node:path";
import { fileURLToPath } from "node:url";

/** `npm run graph` updates the drawings in docs/structure.md. */

/** From the bottom up. A part imports only from lower layers. */
export const LAYERS: readonly (readonly string[])[] = [
  ["src/base"],
  ["src/protocol"],
  ["src/l1"],
  ["src/node", "src/sdk"],
  ["src/opstack", "src/marketMaker", "relayer", "page", "deploy"],
  ["localnet"],
  ["src/cli"],
];

const ROOT = fileURLToPath(new URL("..", import.meta.url));
const DOCUMENT = join(ROOT, "docs", "structure.md");
const PRODUCTION = "{src,relayer,deploy,page,localnet}/**/*.{ts,tsx}";
/** A drawing whose first line names a folder shows the imports between that folder's subfolders. */
const DRAWING = /^```mermaid\n%% (\S+)\n[\s\S]*?^```$/gm;
/** Matches imports, re-exports, and the paths of child processes and worker threads. */
const OTHER_FILE = /"(\.{1,2}\/[^"]+\.tsx?)"/g;

/** Maps each file or folder to those that it imports from, even if only types. */
export type Graph = ReadonlyMap<string, ReadonlySet<string>>;

export function readImports(): Graph {
  const paths = new Set(globSync(PRODUCTION, { cwd: ROOT, exclude: ["**/*.d.ts"] }));
  return new Map(
    [...paths].map((path) => {
      const references = readFileSync(join(ROOT, path), "utf8").matchAll(OTHER_FILE);
      const targets = [...references].map(([, name = ""]) => normalize(join(dirname(path), name)));
      return [path, new Set(targets.filter((target) => paths.has(target)))];
    }),
  );
}

/** Returns -1 for a file outside all layers. */
export function layerOf(path: string): number {
  return LAYERS.findIndex((parts) => parts.includes(partOf(path)));
}

export function partOf(path: string): string {
  return /^(src\/)?[^/]+/.exec(path)?.[0] ?? path;
}

/** Returns the imports between the files and subfolders that lie directly in `folder`. */
export function inside(imports: Graph, folder: string): Graph {
  const isInside = (path: string): boolean => path.startsWith(`${folder}/`);
  const childOf = (path: string): string => path.slice(folder.length + 1).split("/")[0] ?? "";
  const graph = new Map<string, Set<string>>();
  for (const [path, targets] of imports) {
    if (!isInside(path)) continue;
    const from = childOf(path);
    const others = [...targets]
      .filter(isInside)
      .map(childOf)
      .filter((child) => child !== from);
    graph.set(from, new Set([...(graph.get(from) ?? []), ...others]));
  }
  return graph;
}

/** Returns the transitive dependencies of a file or folder. */
export function needs(graph: Graph, start: string): ReadonlySet<string> {
  const found = new Set(graph.get(start));
  for (const each of found) for (const next of graph.get(each) ?? []) found.add(next);
  return found;
}

/** Draws the subfolders only, and omits an arrow if a longer path implies it. */
function draw(imports: Graph, folder: string): string {
  const graph = inside(imports, folder);
  const isFolder = (name: string): boolean => !name.includes(".");
  const below = (name: string): string[] => [...needs(graph, name)].filter(isFolder);
  const arrows = [...graph.keys()].filter(isFolder).flatMap((from) => {
    const indirect = new Set(below(from).flatMap(below));
    return below(from)
      .filter((target) => !indirect.has(target))
      .map((target) => `  ${from} --> ${target}`);
  });
  return ["```mermaid", `%% ${folder}`, "flowchart TD", ...arrows.sort(), "```"].join("\n");
}

/** Returns the current document and its up-to-date version. */
export function readStructure(): { readonly document: string; readonly expected: string } {
  const document = readFileSync(DOCUMENT, "utf8");
  const imports = readImports();
  return { document, expected: document.replace(DRAWING, (_, folder: string) => draw(imports, folder)) };
}

if (import.meta.main) writeFileSync(DOCUMENT, readStructure().expected);
