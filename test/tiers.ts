/** Sorts the test files into groups. A file's name and its imports decide, so it can move to any folder. */
import { globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";

const ROOT = join(import.meta.dirname, "..");
const TESTS = join(ROOT, "test");

/**
 * - `unit` files share their workers and run on Node's own module loader, so every library loads once per worker.
 * - `network` files run before the others, because gateways have a low priority and would starve beside busy workers.
 * - `mocked` files replace modules, which takes Vite's loader and a process for each file.
 * - `evm` files deploy what Hardhat has compiled, so they wait for the compiler.
 * - `contracts` files run on Mocha, which is what Hardhat's matchers need.
 * - `system` files are the system tier. All other groups are the fast tier.
 */
export type Group = "unit" | "network" | "mocked" | "evm" | "contracts" | "system";

export interface TestFile {
  /** Relative to the repository. */
  readonly path: string;
  readonly group: Group;
  /** Whether the system tier runs this file again, with its campaigns at full size. */
  readonly hasCampaign: boolean;
}

const RELATIVE_IMPORT = /^(?:import (?!type )|export )[^;]*? from "(\.[^"]+\.ts)";$/gm;
const HARDHAT = /^import (?!type )[^;]*? from "hardhat";$|\/artifacts\/contracts\//m;

/** Whether this file, or a fixture that it imports, needs Hardhat's build output. */
function needsArtifacts(file: string, seen = new Set<string>()): boolean {
  if (seen.has(file) || !file.startsWith(TESTS)) return false;
  seen.add(file);
  const text = readFileSync(file, "utf8");
  const imported = [...text.matchAll(RELATIVE_IMPORT)].map(([, path = ""]) => join(dirname(file), path));
  return HARDHAT.test(text) || imported.some((each) => needsArtifacts(each, seen));
}

function groupOf(path: string, text: string): Group {
  if (!text.includes('from "vitest"')) return "contracts";
  if (path.endsWith(".system.test.ts")) return "system";
  if (text.includes("/localnet/run.ts")) return "network";
  if (needsArtifacts(join(ROOT, path))) return "evm";
  return /\bvi\.(mock|doMock|resetModules)\(/.test(text) ? "mocked" : "unit";
}

export function findTestFiles(): readonly TestFile[] {
  return globSync("test/**/*.test.ts", { cwd: ROOT })
    .sort()
    .map((path) => {
      const text = readFileSync(join(ROOT, path), "utf8");
      return { path, group: groupOf(path, text), hasCampaign: /\bcampaignSize[(<]/.test(text) };
    });
}
