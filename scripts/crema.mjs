#!/usr/bin/env node
// The `crema` command. For a git dependency, npm links the `bin` of the committed package.json, so this one file has to
// work both in a checkout and in the package.
import { existsSync } from "node:fs";

const main = ["../src/cli/main.ts", "../dist/src/cli/main.js"]
  .map((path) => new URL(path, import.meta.url))
  .find(existsSync);
if (main === undefined) {
  console.error("crema: this copy was never built: install it from git without --ignore-scripts, or use a tarball");
  process.exit(2);
}
await import(main.href);
