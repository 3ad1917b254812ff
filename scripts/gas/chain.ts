import { parseEther } from "ethers";
import { network } from "hardhat";
import { z } from "zod";

import type { L1Fork } from "../../localnet/options.ts";
import { EvmChain } from "../../test/l1Forks/evmChain.ts";
import { createEvmNode } from "../../test/l1Forks/evmNode.ts";
import type { Connection } from "./cases.ts";

const ACCOUNT_WEI = parseEther("10000");

/**
 * Creates a chain with Hardhat's accounts and helpers. Hardhat's `amsterdam` has only some of that fork's prices, so
 * ethereumjs answers the requests instead.
 */
export async function createChain(fork: L1Fork, initialDate: Date): Promise<Connection> {
  const connection = await network.create({ network: "osaka", override: { initialDate } });
  if (fork === "osaka") return connection;
  const { provider } = connection;
  const askHardhat = provider.request.bind(provider);
  const accounts = z.array(z.string()).parse(await askHardhat({ method: "eth_accounts" }));
  const chain = await EvmChain.create(fork, new Map(accounts.map((address) => [address, ACCOUNT_WEI])), initialDate);
  const ask = createEvmNode(chain, accounts);
  // The helpers work only with clients that they know by name.
  provider.request = (call) => (call.method === "web3_clientVersion" ? askHardhat(call) : ask(call));
  return connection;
}
