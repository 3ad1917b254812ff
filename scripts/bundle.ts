/**
 * Bundles the programs of a local network, unless that is done already, and prints the folder. A validator and its gateway
 * otherwise load nearly two thousand files, which is most of the time that `npm start` takes.
 *
 * Unlike the package, this bundle behaves like the checkout: every module keeps the URL of its source.
 */
import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";

import type { Plugin } from "rolldown";

import { bundleFolder, BUNDLES } from "../localnet/bundleFolder.ts";
import { ROOT } from "../src/base/program/installation.ts";

const PROGRAMS = {
  start: "localnet/start.ts",
  reaper: "localnet/reaper.ts",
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
/** The programs that others start, by the path that the source has for them. */
const CHILDREN = new Map([
  ["./reaper.ts", "reaper"],
  ["../gateway/main.ts", "gateway"],
  ["../../base/crypto/knownSignature.ts", "knownSignature"],
]);
const OWN_URL = /(?:new URL\("([^"]*)", )?import\.meta\.url/g;

const asInCheckout: Plugin = {
  name: "as-in-checkout",
  transform: {
    filter: { code: "import.meta.url" },
    handler(code, id) {
      if (id.includes("node_modules", ROOT.length)) return null;
      return code.replace(OWN_URL, (text, path?: string) => {
        const child = CHILDREN.get(path ?? "");
        if (child !== undefined) return `new URL("./${child}.mjs", import.meta.url`;
        return text.replace("import.meta.url", () => JSON.stringify(pathToFileURL(id).href));
      });
    },
  },
};

/** What `crema run` imports on demand. */
const OF_RUN = /\/(runProgram|loadProgram|commands\/node|runNode)\.ts$/;

/** Each command would split off a file for the code that it shares, and a validator would have to load over a hundred. */
const withoutOtherCommands: Plugin = {
  name: "without-other-commands",
  resolveId(path, importer, { kind }) {
    if (kind !== "dynamic-import" || importer?.startsWith(join(ROOT, "src", "cli")) !== true) return null;
    if (!path.startsWith(".") || OF_RUN.test(path)) return null;
    return { id: pathToFileURL(join(dirname(importer), path)).href, external: true };
  },
};

async function buildProgram(name: string, path: string, folder: string): Promise<void> {
  const { rolldown } = await import("rolldown");
  const bundle = await rolldown({
    input: join(ROOT, path),
    platform: "node",
    // Tools that list the flags of `npm start` hook into the installed commander.
    external: name === "start" ? [EXTERNAL, "commander"] : EXTERNAL,
    checks: { ineffectiveDynamicImport: false },
    plugins: name === "crema" ? [asInCheckout, withoutOtherCommands] : [asInCheckout],
  });
  await bundle.write({
    dir: folder,
    entryFileNames: `${name}.mjs`,
    chunkFileNames: `${name}-[name]-[hash].mjs`,
    comments: false,
    // Errors and logs show the names of classes.
    keepNames: true,
  });
  await bundle.close();
}

async function build(folder: string): Promise<void> {
  mkdirSync(BUNDLES, { recursive: true });
  const draft = mkdtempSync(join(BUNDLES, "draft-"));
  await Promise.all(Object.entries(PROGRAMS).map(([name, path]) => buildProgram(name, path, draft)));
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
  const folders = readdirSync(BUNDLES).map((name) => join(BUNDLES, name));
  for (const old of folders.sort((a, b) => ageOf(a) - ageOf(b)).slice(BUNDLES_MAX)) {
    rmSync(old, { recursive: true, force: true });
  }
}

const folder = bundleFolder();
if (!existsSync(folder)) {
  await build(folder);
  removeOldest();
}
console.log(folder);
