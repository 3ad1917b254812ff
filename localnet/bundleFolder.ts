import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

import { ROOT } from "../src/base/program/installation.ts";

/** Where `scripts/bundle.ts` keeps a checkout's bundles. */
export const BUNDLES = join(ROOT, "node_modules", ".cache", "crema");
const SOURCES = ["src", "relayer", "deploy", "localnet"];
const OTHER_FILES = ["package-lock.json", "scripts/bundle.ts", "page/built.ts"];

/** The folder for the bundle of the present sources. It exists once that bundle is complete. */
export function bundleFolder(): string {
  const hash = createHash("sha256").update(ROOT);
  const files = SOURCES.flatMap((folder) =>
    readdirSync(join(ROOT, folder), { recursive: true, encoding: "utf8" }).map((name) => join(folder, name)),
  );
  for (const file of [...OTHER_FILES, ...files.filter((name) => name.endsWith(".ts")).sort()]) {
    hash.update(`${file}\n`).update(readFileSync(join(ROOT, file)));
  }
  return join(BUNDLES, hash.digest("hex").slice(0, 16));
}

/** Undefined if the bundle has yet to be built, or if a source cannot be read, which the bundler will then report. */
export function findBundle(): string | undefined {
  try {
    const folder = bundleFolder();
    return readdirSync(folder).length > 0 ? folder : undefined;
  } catch {
    return undefined;
  }
}
