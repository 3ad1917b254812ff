/** Shares expensive fixtures between the test files of one run. This file is also Vitest's global setup. */
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { deserialize, serialize } from "node:v8";

import type { TestProject } from "vitest/node";

import { temporaryFolder } from "./temporaryFolder.ts";

const VARIABLE = "TEST_RUN_FIXTURES";

/** Gives the workers an empty folder. It lasts for one run, so nothing in it can be older than the code. */
export function setup(project: Pick<TestProject, "onTestsRerun">): () => void {
  const folder = temporaryFolder();
  process.env[VARIABLE] = folder.path;
  project.onTestsRerun(() => {
    folder.remove();
    mkdirSync(folder.path);
  });
  return () => folder.remove();
}

/**
 * Returns the plain data that `make` has returned for this key earlier in the run, or calls it. Two workers that ask at
 * the same moment both call it. Outside Vitest, every caller does.
 */
export async function oncePerRun<Data>(key: string, make: () => Promise<Data>): Promise<Data> {
  const folder = process.env[VARIABLE];
  if (folder === undefined) return make();
  const file = join(folder, createHash("sha256").update(key).digest("hex"));
  if (existsSync(file)) return deserialize(readFileSync(file)) as Data;
  const data = await make();
  // Other workers must never see half a file.
  const draft = `${file}-${process.pid}`;
  writeFileSync(draft, serialize(data));
  renameSync(draft, file);
  return data;
}
