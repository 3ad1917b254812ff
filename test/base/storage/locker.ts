import { createInterface } from "node:readline";

import { ClassicLevel } from "classic-level";

import { FileSystemError } from "../../../src/base/storage/fileSystem.ts";
import { lockPath } from "../../../src/base/storage/lock.ts";

/** Tries to lock each path on its input, answers in one line, and keeps its locks. `plain` locks as version 0.1.0 does. */

// Permissions do not stop root.
if (process.argv[2] === "unprivileged" && process.getuid?.() === 0) process.setuid?.(65_534);
const kept: unknown[] = [];
for await (const path of createInterface({ input: process.stdin })) {
  try {
    if (process.argv[2] === "plain") {
      const database = new ClassicLevel(path);
      await database.open();
      kept.push(database);
    } else {
      kept.push(await lockPath(path));
    }
    console.log("held");
  } catch (error) {
    console.log(error instanceof FileSystemError ? error.fault : "refused");
  }
}
