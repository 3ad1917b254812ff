import { existsSync } from "node:fs";

import { StartError, type Binaries } from "../options.ts";
import type { ExecutionClient } from "./executionClient.ts";
import { opGeth as createOpGeth } from "./opGeth.ts";
import { opReth as createOpReth } from "./opReth.ts";

const SOURCES =
  "These programs are not in any package registry. Crema is tested with op-node and op-batcher from " +
  "https://github.com/ethereum-optimism/optimism at v1.19.6, " +
  "and with https://github.com/ethereum-optimism/op-geth at v1.101702.3-rc.7.";

/** Finds the binaries at OP_NODE, OP_RETH or else OP_GETH, and OP_BATCHER. Throws a `StartError` that explains what is missing. */
export function findBinaries(env: Readonly<Record<string, string | undefined>>): Binaries {
  const find = (name: string): string | undefined => {
    const path = env[name];
    if (path === undefined || path === "") return undefined;
    if (!existsSync(path)) throw new StartError(`there is no program at ${path} (set by ${name}). ${SOURCES}`);
    return path;
  };
  const [opNode, opReth, opBatcher] = [find("OP_NODE"), find("OP_RETH"), find("OP_BATCHER")];
  const opGeth = opReth === undefined ? find("OP_GETH") : undefined;
  if (opNode !== undefined && opReth !== undefined) return { opNode, opReth, opBatcher };
  if (opNode !== undefined && opGeth !== undefined) return { opNode, opGeth, opBatcher };
  const missing = [
    ...(opNode === undefined ? ["OP_NODE"] : []),
    ...((opReth ?? opGeth) === undefined ? ["OP_GETH"] : []),
  ];
  const verb = missing.length === 1 ? "is" : "are";
  throw new StartError(
    `an OP Stack chain needs op-node and op-geth, but ${missing.join(" and ")} ${verb} not set. ` +
      `OP_RETH can take the place of OP_GETH. ${SOURCES}`,
  );
}

/** The execution client that a chain's sets run. */
export function executionClientOf(binaries: Binaries): ExecutionClient {
  return "opReth" in binaries ? createOpReth(binaries.opReth) : createOpGeth(binaries.opGeth);
}
