/**
 * Derives from the Solidity sources what the package needs besides `contracts/compiled`. It asks the compiler for no code,
 * which takes seconds instead of minutes, and it needs none of Hardhat's output, which a fresh clone does not have.
 */
import { globSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, join } from "node:path";

import { id } from "ethers";
import { runTypeChain } from "typechain";
import { z } from "zod";

import hardhatConfig from "../hardhat.config.ts";
import { ROOT } from "../src/base/program/installation.ts";

interface Solc {
  version(): string;
  compile(input: string, callbacks: { import: (name: string) => { contents: string } }): string;
}

export interface Contract {
  readonly contractName: string;
  readonly sourceName: string;
  /** The name of the source in the compiler's input. */
  readonly inputSourceName: string;
  readonly abi: unknown;
  readonly buildInfoId: string;
}

export interface Contracts {
  readonly contracts: readonly Contract[];
  /** What `crema deploy sources` gives to block explorers, by id. Each contract has its own. */
  readonly buildInfos: ReadonlyMap<string, { readonly solcLongVersion: string; readonly input: object }>;
}

const outputSchema = z.object({
  errors: z.array(z.object({ severity: z.string(), formattedMessage: z.string() })).default([]),
  contracts: z.record(z.string(), z.record(z.string(), z.object({ abi: z.unknown() }))).default({}),
});

const compilerSchema = z.object({ settings: z.record(z.string(), z.unknown()) });
const profileSchema = z.object({
  compilers: z.tuple([compilerSchema]),
  overrides: z.record(z.string(), compilerSchema),
});
const configSchema = z.object({ solidity: z.object({ profiles: z.object({ default: profileSchema }) }) });

const OPEN_ZEPPELIN = "@openzeppelin/contracts";
const read = (path: string): string => readFileSync(join(ROOT, path), "utf8");

/** The bytecode ends in a hash of the sources' names and the settings, so these must be exactly Hardhat's. */
export function describeContracts(): Contracts {
  const require = createRequire(import.meta.url);
  const solc = z.custom<Solc>().parse(require("solc"));
  const { version } = z.object({ version: z.string() }).parse(require(`${OPEN_ZEPPELIN}/package.json`));
  const library = `npm/${OPEN_ZEPPELIN}@${version}/`;
  const { compilers, overrides } = configSchema.parse(hardhatConfig).solidity.profiles.default;
  const remappings = [`project/:${OPEN_ZEPPELIN}/=${library}`];

  const paths = globSync("contracts/{,examples/}*.sol", { cwd: ROOT }).sort();
  const solcLongVersion = solc.version().replace(/\.Emscripten.*/, "");
  const buildInfos = new Map<string, { solcLongVersion: string; input: object }>();
  const contracts = paths.map((sourceName) => {
    const [contractName, inputSourceName] = [basename(sourceName, ".sol"), `project/${sourceName}`];
    const { settings } = overrides[sourceName] ?? compilers[0];
    const { input, output } = analyse(solc, sourceName, { ...settings, remappings }, library);
    const abi = output.contracts[inputSourceName]?.[contractName]?.abi;
    if (abi === undefined) throw new Error(`${sourceName} has no contract named ${contractName}`);
    const buildInfoId = id(sourceName).slice(2, 10);
    buildInfos.set(buildInfoId, { solcLongVersion, input });
    return { contractName, sourceName, inputSourceName, abi, buildInfoId };
  });
  return { contracts, buildInfos };
}

/** Returns the ABIs in a file, and an input with only that file and its imports. `library` is the name of OpenZeppelin's folder. */
function analyse(
  solc: Solc,
  path: string,
  settings: object,
  library: string,
): { readonly input: object; readonly output: z.infer<typeof outputSchema> } {
  const sources = new Map([[`project/${path}`, { content: read(path) }]]);
  const load = (name: string): { contents: string } => {
    const content = read(name.replace(library, `node_modules/${OPEN_ZEPPELIN}/`).replace(/^project\//, ""));
    sources.set(name, { content });
    return { contents: content };
  };
  const inputFor = (outputs: readonly string[]): object => ({
    language: "Solidity",
    settings: { ...settings, outputSelection: { "*": { "*": outputs } } },
    sources: Object.fromEntries(sources),
  });
  const output = outputSchema.parse(JSON.parse(solc.compile(JSON.stringify(inputFor(["abi"])), { import: load })));
  const errors = output.errors.filter(({ severity }) => severity === "error");
  if (errors.length > 0) throw new Error(errors.map(({ formattedMessage }) => formattedMessage).join("\n"));
  return { input: inputFor(["abi", "evm.bytecode", "evm.deployedBytecode"]), output };
}

/** Writes the contracts' types for ethers where Hardhat would, from files that have their ABIs. */
export async function generateTypes(files: readonly string[]): Promise<void> {
  await runTypeChain({
    cwd: ROOT,
    allFiles: [...files],
    filesToProcess: [...files],
    outDir: "types/ethers-contracts",
    target: "ethers-v6",
    flags: { alwaysGenerateOverloads: false, discriminateTypes: false, environment: undefined, node16Modules: true },
  });
}
