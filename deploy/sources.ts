import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import type { ContractName } from "../src/l1/contracts.ts";
import { readCompiled } from "../src/l1/deployment/contractCode.ts";
import { readCompilerInput } from "./artifacts.ts";
import { creationCode } from "./compiled.ts";
import type { Construction } from "./constructions.ts";

/** The metadata that block explorers need in addition to the compiler input. */
interface Metadata {
  readonly name: ContractName;
  /** `path:Name`. */
  readonly qualifiedName: string;
  readonly compiler: string;
  readonly address?: string;
  /** ABI-encoded, without 0x. */
  readonly constructorArguments?: string;
}

/**
 * Writes what block explorers need to verify contracts: a file with the compiler's input (standard JSON), and one with the rest.
 * Contracts that are not deployed have no address or arguments.
 */
export function writeSources(
  directory: string,
  contracts: readonly (Construction | Pick<Construction, "name">)[],
): void {
  mkdirSync(directory, { recursive: true });
  for (const contract of contracts) {
    const { name } = contract;
    const compiled = readCompiled(name);
    const { solcLongVersion, input, inputSourceName } = readCompilerInput(name);
    const metadata: Metadata = {
      name,
      qualifiedName: `${inputSourceName}:${name}`,
      compiler: `v${solcLongVersion}`,
      ...("address" in contract && {
        address: contract.address,
        constructorArguments: creationCode(compiled, contract.args).slice(compiled.bytecode.length),
      }),
    };
    writeFileSync(join(directory, `${name}.standard.json`), JSON.stringify(input));
    writeFileSync(join(directory, `${name}.json`), `${JSON.stringify(metadata, null, 2)}\n`);
  }
}
