import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { onTestFinished } from "vitest";

import { temporaryFolder } from "./temporaryFolder.ts";

/** A path in a new folder, which is removed after the test. */
export function unusedPath(name: string): string {
  const folder = temporaryFolder();
  onTestFinished(() => {
    folder.remove();
  });
  return join(folder.path, name);
}

/** Writes a file that only its owner can read, and returns its path. */
export function secretFile(content: string | Buffer): string {
  const path = unusedPath("secret");
  writeFileSync(path, content, { mode: 0o600 });
  return path;
}
