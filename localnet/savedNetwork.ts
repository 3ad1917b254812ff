import { existsSync } from "node:fs";
import { join } from "node:path";

import { writeFileDurably } from "../src/base/storage/durableFile.ts";
import { readNetworkFile, type NetworkFile } from "../src/sdk/networkFile.ts";
import { clearUnfinished, type Layout } from "./layout.ts";
import { StartError, type StartOptions } from "./options.ts";

/** Returns the network that an earlier run left in the directory, or undefined if a new one can be created. */
export function openSaved(
  layout: Layout,
  { l1Port, apiPort, opStack, hasSwaps, geth }: StartOptions,
): NetworkFile | undefined {
  if (!existsSync(layout.networkFile)) {
    clearUnfinished(layout);
    return undefined;
  }
  if (opStack !== undefined)
    throw new StartError(`${layout.dataDir} already contains a network: --op-stack needs a new one`);
  if (hasSwaps === true) throw new StartError(`${layout.dataDir} already contains a network: --swaps needs a new one`);
  if (existsSync(join(layout.dataDir, "geth")) !== (geth !== undefined)) {
    throw new StartError(
      `the network in ${layout.dataDir} was created ${geth === undefined ? "with" : "without"} --geth`,
    );
  }
  const saved = readNetworkFile(layout.networkFile);
  const [firstUrl = ""] = saved.nodeUrls;
  const ports = [portOf(saved.l1Url), portOf(firstUrl)] as const;
  if ((l1Port ?? ports[0]) === ports[0] && (apiPort ?? ports[1]) === ports[1]) return saved;
  throw new StartError(
    `the network in ${layout.dataDir} uses port ${ports[0]} for L1 and port ${ports[1]} for its first node, and these cannot be changed`,
  );
}

/** Writes the file that clients and the next run read. */
export function writeNetworkFile(layout: Layout, network: NetworkFile): void {
  writeFileDurably(layout.networkFile, `${JSON.stringify(network, null, 2)}\n`);
}

export function portOf(url: string): number {
  return Number(new URL(url).port);
}
