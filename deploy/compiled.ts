import { createHash } from "node:crypto";
import { existsSync, globSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

import { concat, Interface } from "ethers";
import { z } from "zod";

import type { Hex } from "../src/base/codec/hex.ts";
import { hexData, type Compiled } from "../src/l1/deployment/contractCode.ts";

/** Returns the data of a contract's creation transaction. */
export function creationCode({ abi, bytecode }: Pick<Compiled, "abi" | "bytecode">, args: readonly unknown[]): Hex {
  return hexData.parse(concat([bytecode, new Interface(abi).encodeDeploy(args)]));
}

const ROOT = dirname(fileURLToPath(new URL("../package.json", import.meta.url)));
/** Stores the hash of the sources at the last build. */
export const SOURCES_FILE = join(ROOT, "contracts", "compiled", "sources.sha256");

/** Whether the sources are unchanged since the last build. */
export function isCurrent(): boolean {
  return existsSync(SOURCES_FILE) && readFileSync(SOURCES_FILE, "utf8").trim() === hashSources();
}

/** Hashes everything that the contracts' bytecode depends on. */
export function hashSources(): string {
  const require = createRequire(import.meta.url);
  const hash = createHash("sha256");
  const sources = globSync("contracts/**/*.sol", { cwd: ROOT, exclude: ["contracts/test/**"] }).sort();
  for (const path of ["hardhat.config.ts", ...sources]) hash.update(`${path}\n`).update(readFileSync(join(ROOT, path)));
  for (const name of ["solc", "@openzeppelin/contracts"]) {
    hash.update(z.object({ version: z.string() }).parse(require(`${name}/package.json`)).version);
  }
  return hash.digest("hex");
}
