import { fileURLToPath } from "node:url";

import { defineConfig } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";

import { TEST_FILES, type TestFile } from "./test/tiers.ts";

/** Tests in these folders start processes or run whole networks. */
const LONG = /\/test\/(chaos|integration|page|relayer|simulation)\//;

/** Starts slow files first, so that no worker finishes much later than the others. */
class LongFilesFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const { long = [], short = [] } = Object.groupBy(await super.sort(files), ({ moduleId }) =>
      LONG.test(moduleId) ? "long" : "short",
    );
    return [...long, ...short];
  }
}

// Every file runs in a new process, which would otherwise compile all of its libraries again.
process.env["NODE_COMPILE_CACHE"] ??= fileURLToPath(new URL("node_modules/.cache/node", import.meta.url));

const pathsOf = (isWanted: (file: TestFile) => boolean): string[] =>
  TEST_FILES.filter((file) => file.runner === "vitest" && isWanted(file)).map(({ path }) => path);

const isFull = process.env["CREMA_CAMPAIGNS"] === "full";

export default defineConfig({
  test: {
    projects: [
      {
        extends: true,
        test: { name: "fast", include: pathsOf((file) => file.tier === "fast" && (!isFull || file.hasCampaign)) },
      },
      { extends: true, test: { name: "system", include: pathsOf((file) => file.tier === "system") } },
    ],
    // Generous timeouts, because processes, key derivation and simulations are slow. No test depends on timing.
    testTimeout: 120_000,
    hookTimeout: 120_000,
    expect: { poll: { timeout: 60_000 } },
    pool: "forks",
    // One more than the cores of a small machine, since much of the time is spent waiting for L1 and for timers.
    maxWorkers: 3,
    sequence: { sequencer: LongFilesFirst },
  },
});
