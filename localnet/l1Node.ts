import { systemClock } from "../src/base/runtime/clock.ts";
import { silentLogger } from "../src/base/runtime/logger.ts";
import { createL1Client, type L1Client } from "../src/l1/rpc/l1Client.ts";
import { startAnvil, type LocalL1 } from "./anvil.ts";
import { devChain, type DevChain } from "./devChain.ts";
import { gethChain, startGeth } from "./geth.ts";
import { requireFork } from "./l1Fork.ts";
import type { Layout } from "./layout.ts";
import { SECONDS_PER_DAY } from "./leases.ts";
import { L1_BLOCK_SECONDS, L1_CHAIN_ID } from "./localCluster.ts";
import type { StartOptions } from "./options.ts";
import type { Processes } from "./processes.ts";

const L1_TIMEOUT_MS = 5_000;

/** The network's L1: its process, a client, and the controls of a development chain. */
export interface L1Node extends LocalL1 {
  readonly client: L1Client;
  readonly chain: DevChain;
}

/** Starts anvil or geth, and checks that it runs the fork that was asked for. */
export async function startL1(
  processes: Processes,
  { dataDir }: Layout,
  port: number,
  options: StartOptions,
): Promise<L1Node> {
  const { geth: binary, l1Fork: fork } = options;
  const where = { dataDir, chainId: L1_CHAIN_ID, port };
  const node = await (binary === undefined
    ? // Leases start on the following day, so the local L1 starts one day in the past.
      startAnvil(processes, { ...where, behindSeconds: SECONDS_PER_DAY, ...(fork !== undefined && { hardfork: fork }) })
    : startGeth(processes, { ...where, binary, fork, blockSeconds: L1_BLOCK_SECONDS }));
  const client = openChain(node.url, L1_CHAIN_ID);
  if (fork !== undefined) await requireFork(client.provider, fork);
  return { ...node, client, chain: binary === undefined ? devChain(client.provider) : gethChain(client) };
}

/** Connects to a local chain. */
export function openChain(url: string, chainId: number): L1Client {
  return createL1Client({
    urls: [url],
    chainId: BigInt(chainId),
    finality: { kind: "tag" },
    timeoutMs: L1_TIMEOUT_MS,
    clock: systemClock,
    logger: silentLogger,
  });
}
