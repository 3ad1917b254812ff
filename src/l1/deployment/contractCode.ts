import { readFileSync } from "node:fs";

import { dataLength, type InterfaceAbi } from "ethers";
import { z } from "zod";

import type { Hex } from "../../base/codec/hex.ts";
import { hexPattern } from "../../base/codec/schemas.ts";
import { expectPresent } from "../../base/runtime/assert.ts";
import { compiledPath, type ContractName } from "../contracts.ts";
import { creationCodeOf } from "./creations.ts";
import type { DeployedCode } from "./deployedCode.ts";
import type { GenuineCode } from "./genuineContracts.ts";
import { releasedCode } from "./releasedCode.ts";

const CODE = hexPattern({ isLowerCase: true });
export const hexData = z.custom<Hex>((value) => typeof value === "string" && CODE.test(value));
export const places = z.array(z.object({ start: z.int(), length: z.int() }));
const compiledSchema = z.object({
  abi: z.custom<InterfaceAbi>((value) => Array.isArray(value)),
  bytecode: hexData,
  deployedBytecode: hexData,
  /** The offsets of each immutable variable in the deployed code, keyed by its name. */
  immutables: z.record(z.string(), places),
});
/** A contract's file in `contracts/compiled`. */
export type Compiled = Readonly<z.output<typeof compiledSchema>>;

export function readCompiled(name: ContractName): Compiled {
  return compiledSchema.parse(JSON.parse(readFileSync(compiledPath(name), "utf8")));
}

/** Identifies this build's contracts, and those of release 0.1.0. */
export function genuineCode(): GenuineCode {
  const stakeTable = readCompiled("StakeTable");
  return {
    deployed: {
      StakeTable: deployedCodeOf(stakeTable),
      Slasher: deployedCodeOf(readCompiled("Slasher")),
      L1LightClient: deployedCodeOf(readCompiled("L1LightClient")),
    },
    stakeTableCreation: creationCodeOf(stakeTable.bytecode),
    attendance: deployedCodeOf(readCompiled("Attendance")),
    earlier: [releasedGenuineCode()],
  };
}

function releasedGenuineCode(): GenuineCode {
  const of = (name: ContractName) => expectPresent(releasedCode(name), `the released ${name}`);
  return {
    deployed: {
      StakeTable: of("StakeTable").deployed,
      Slasher: of("Slasher").deployed,
      L1LightClient: of("L1LightClient").deployed,
    },
    stakeTableCreation: of("StakeTable").creation,
  };
}

export function deployedCodeOf({ deployedBytecode: code, immutables }: Compiled): DeployedCode {
  // Deployed code ends with the same metadata as creation code.
  return { ...creationCodeOf(code), length: dataLength(code), immutables };
}
