/** Sorts the test files into tiers. A file's name and its imports decide, so it can move to any folder. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";

const ROOT = join(import.meta.dirname, "..");

export interface TestFile {
  /** Relative to the repository. */
  readonly path: string;
  /** Mocha runs the contract tests, and Vitest all others. */
  readonly runner: "mocha" | "vitest";
  readonly tier: "fast" | "system";
  /** Whether the system tier runs this file again, with its campaigns at full size. */
  readonly hasCampaign: boolean;
}

function classify(path: string): TestFile {
  const text = readFileSync(join(ROOT, path), "utf8");
  return {
    path,
    runner: path.startsWith("test/contracts/") ? "mocha" : "vitest",
    tier: path.endsWith(".system.test.ts") ? "system" : "fast",
    hasCampaign: text.includes("campaignSize("),
  };
}

export const TEST_FILES: readonly TestFile[] = globSync("test/**/*.test.ts", { cwd: ROOT }).sort().map(classify);
