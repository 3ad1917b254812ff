import { globSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

import type { InterfaceAbi } from "ethers";
import { z } from "zod";

import type { ContractName } from "../src/l1/contracts.ts";
import { hexData, places } from "../src/l1/deployment/contractCode.ts";

/** Reads Hardhat's local build output and the compiler input that produced it. */

const ARTIFACTS = new URL("../artifacts/", import.meta.url);

/** The package's artifacts have no code, only this and the ABI. */
const originSchema = z.object({ inputSourceName: z.string(), buildInfoId: z.string() });
const artifactSchema = originSchema.extend({
  abi: z.custom<InterfaceAbi>((value) => Array.isArray(value)),
  bytecode: hexData,
  deployedBytecode: hexData,
  /** The offsets of each immutable variable in the code, keyed by its AST id. */
  immutableReferences: z.record(z.string(), places),
});
export type Artifact = Readonly<z.output<typeof artifactSchema>>;

const inputSchema = z.object({ solcLongVersion: z.string(), input: z.record(z.string(), z.unknown()) });
const outputSchema = z.object({ output: z.object({ sources: z.record(z.string(), z.unknown()) }) });

export function readArtifact(name: ContractName): Artifact {
  return artifactSchema.parse(readArtifactJson(name));
}

function readArtifactJson(name: ContractName): unknown {
  const [file] = globSync(`contracts/{,examples/}${name}.sol/${name}.json`, { cwd: fileURLToPath(ARTIFACTS) });
  if (file === undefined) throw new Error(`Hardhat has not compiled ${name}: run \`npm run build\``);
  return readJson(file);
}

/** Returns the compiler version and input that block explorers need, and the name of the contract's source in it. */
export function readCompilerInput(name: ContractName): z.output<typeof inputSchema> & { inputSourceName: string } {
  const { inputSourceName, buildInfoId } = originSchema.parse(readArtifactJson(name));
  return { ...inputSchema.parse(readJson(`build-info/${buildInfoId}.json`)), inputSourceName };
}

/** Maps the AST ids in `immutableReferences` to variable names. */
export function readImmutableNames({ buildInfoId }: Artifact): ReadonlyMap<string, string> {
  const { output } = outputSchema.parse(readJson(`build-info/${buildInfoId}.output.json`));
  const names = new Map<string, string>();
  collectImmutables(output.sources, names);
  return names;
}

function collectImmutables(node: unknown, names: Map<string, string>): void {
  if (typeof node !== "object" || node === null) return;
  if ("mutability" in node && node.mutability === "immutable" && "id" in node && "name" in node) {
    names.set(String(node.id), String(node.name));
  }
  for (const child of Object.values(node)) collectImmutables(child, names);
}

function readJson(path: string): unknown {
  return JSON.parse(readFileSync(new URL(path, ARTIFACTS), "utf8"));
}
