import { concat, dataLength, toBeHex, type Provider } from "ethers";

import { readCompiled } from "../src/l1/deployment/contractCode.ts";
import { creationCode } from "./compiled.ts";
import type { Construction } from "./constructions.ts";

/** The constructors that may create an `Attendance`. */
const CREATORS: readonly Construction["name"][] = ["Slasher", "FurtherLeases"];

/**
 * Estimates the gas of a creation before the contracts that its constructor calls exist. It prices a stand-in, which has
 * the same data and stores as much code. That works on every node, and leaves out only the constructor's calls and writes.
 */
export function estimateCreation(provider: Provider, from: string, { name, args }: Construction): Promise<bigint> {
  const compiled = readCompiled(name);
  const created = CREATORS.includes(name) ? dataLength(readCompiled("Attendance").deployedBytecode) : 0;
  // PUSH3 length, PUSH0, RETURN.
  const returnZeros = concat(["0x62", toBeHex(dataLength(compiled.deployedBytecode) + created, 3), "0x5ff3"]);
  return provider.estimateGas({ from, data: concat([returnZeros, creationCode(compiled, args)]) });
}
