/**
 * Bundles the programs of a local network, unless that is done already, and prints the folder. A validator and its gateway
 * otherwise load nearly two thousand files, which is most of the time that `npm start` takes.
 *
 * Unlike the package, this bundle behaves like the checkout: every module keeps the URL of its source.
 */
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";

import type { Plugin } from "rolldown";

const ROOT = fileURLToPath(new URL("..", import.meta.url));
const CACHE = join(ROOT, "node_modules", ".cache", "crema");
const SOURCES = ["src", "relayer", "deploy", "localnet"];
const PROGRAMS = {
  crema: "src/cli/main.ts",
  gateway: "src/node/gateway/main.ts",
  relayer: "relayer/main.ts",
  knownSignature: "src/base/crypto/knownSignature.ts",
};
/** These have native code or files of their own, or are not installed. */
const EXTERNAL =
  /^(@chainsafe\/blst|classic-level|@electric-sql\/|@bull-board\/|@aws-sdk\/|@valkey\/|pg$|bullmq|ioredis)/;
/** A network that is still running may need an older bundle to restart a process. */
const BUNDLES_MAX = 8;
/** The programs that a node starts, by the path that its source has for them. */
const CHILDREN = new Map([
  ["../gateway/main.ts", "gateway"],
  ["../../base/crypto/knownSignature.ts", "knownSignature"],
]);
const OWN_URL = /(?:new URL\("([^"]*)", )?import\.meta\.url/g;

const asInCheckout: Plugin = {
  name: "as-in-checkout",
  transform(code, id) {
    if (id.includes("node_modules", ROOT.length) || !code.includes("import.meta.url")) return null;
    return code.replace(OWN_URL, (text, path?: string) => {
      const child = CHILDREN.get(path ?? "");
      if (child !== undefined) return `new URL("./${child}.mjs", import.meta.url`;
      return text.replace("import.meta.url", () => JSON.stringify(pathToFileURL(id).href));
    });
  },
};

function fingerprint(): string {
  const hash = createHash("sha256")
    .update(ROOT)
    .update(readFileSync(fileURLToPath(import.meta.url)));
  const files = SOURCES.flatMap((folder) =>
    readdirSync(join(ROOT, folder), { recursive: true, encoding: "utf8" }).map((name) => join(folder, name)),
  );
  for (const file of ["package-lock.json", ...files.filter((name) => name.endsWith(".ts")).sort()]) {
    hash.update(`${file}\n`).update(readFileSync(join(ROOT, file)));
  }
  return hash.digest("hex").slice(0, 16);
}

async function build(folder: string): Promise<void> {
  const { rolldown } = await import("rolldown");
  mkdirSync(CACHE, { recursive: true });
  const draft = mkdtempSync(join(CACHE, "draft-"));
  const bundle = await rolldown({
    input: Object.fromEntries(Object.entries(PROGRAMS).map(([name, path]) => [name, join(ROOT, path)])),
    platform: "node",
    external: (id) => EXTERNAL.test(id),
    plugins: [asInCheckout],
  });
  // Errors and logs show the names of classes.
  await bundle.write({
    dir: draft,
    entryFileNames: "[name].mjs",
    chunkFileNames: "[name]-[hash].mjs",
    keepNames: true,
  });
  await bundle.close();
  try {
    renameSync(draft, folder);
  } catch (error) {
    rmSync(draft, { recursive: true });
    // Another network may have started at the same time.
    if (!existsSync(folder)) throw error;
  }
}

function removeOldest(): void {
  const ageOf = (path: string): number => -(statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0);
  const folders = readdirSync(CACHE).map((name) => join(CACHE, name));
  for (const old of folders.sort((a, b) => ageOf(a) - ageOf(b)).slice(BUNDLES_MAX)) {
    rmSync(old, { recursive: true, force: true });
  }
}

const folder = join(CACHE, fingerprint());
if (!existsSync(folder)) {
  await build(folder);
  removeOldest();
}
console.log(folder);
