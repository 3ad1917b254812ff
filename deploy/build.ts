/**
 * Compiles the contracts and writes their ABIs and bytecode to `contracts/compiled`. Those files are committed, so a
 * network can start without running the compiler. `npm run build` calls this.
 */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

import { exitNow } from "../src/base/program/exit.ts";
import { compiledPath, CONTRACTS } from "../src/l1/contracts.ts";
import type { Compiled } from "../src/l1/deployment/contractCode.ts";
import { readArtifact, readImmutableNames } from "./artifacts.ts";
import { hashSources, SOURCES_FILE } from "./compiled.ts";

const ROOT = dirname(fileURLToPath(new URL("../package.json", import.meta.url)));
const require = createRequire(import.meta.url);
function runHardhat(): void {
  const command = join(dirname(require.resolve("hardhat/package.json")), "dist", "src", "cli.js");
  const { status } = spawnSync(process.execPath, [command, "build", "--quiet"], { cwd: ROOT, stdio: "inherit" });
  if (status !== 0) exitNow(status ?? 1);
}

/** Tests read these files while the compiler runs, and the page is built again whenever one of them is written. */
function writeIfChanged(path: string, text: string): void {
  if (!existsSync(path) || readFileSync(path, "utf8") !== text) writeFileSync(path, text);
}

function writeCompiled(): void {
  mkdirSync(dirname(SOURCES_FILE), { recursive: true });
  for (const name of CONTRACTS) {
    const artifact = readArtifact(name);
    const names = readImmutableNames(artifact);
    const immutables = Object.entries(artifact.immutableReferences)
      .map(([id, places]) => [names.get(id) ?? id, places] as const)
      // Sort by name, because AST ids depend on what else was compiled.
      .sort(([a], [b]) => (a < b ? -1 : 1));
    const { abi, bytecode, deployedBytecode } = artifact;
    const compiled: Compiled = { abi, bytecode, deployedBytecode, immutables: Object.fromEntries(immutables) };
    writeIfChanged(compiledPath(name), `${JSON.stringify(compiled, null, 1)}\n`);
  }
  writeIfChanged(SOURCES_FILE, `${hashSources()}\n`);
}

runHardhat();
writeCompiled();
