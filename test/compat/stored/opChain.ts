import { AbiCoder, id, toQuantity } from "ethers";
import * as z from "zod";

import { serveRpc, type RpcAnswer, type RpcCall } from "../http.ts";

export const CHAIN_ID = 901_777;
export const BOND = `0x${"b0".repeat(20)}`;

/**
 * Stands in for op-node, op-geth and the bond on L1, whose binaries are too large to install for this test. It has no
 * blocks, and answers only what the programs ask while they start.
 */
export interface OpChain {
  url: string;
  /** The newest block, which is also the safe one. Its time is in seconds. */
  head: { readonly number: number; readonly timestamp: number };
  /** The account that the bond names. */
  sequencer: string;
}

export const blockId = (number: number): { number: number; hash: string } => ({ number, hash: id(`block ${number}`) });
export const nowSeconds = (): number => Math.floor(Date.now() / 1_000);

const ROLLUP_CONFIG = {
  genesis: {
    l1: blockId(1),
    l2: blockId(0),
    l2_time: 1,
    system_config: { batcherAddr: BOND, scalar: `0x01${"00".repeat(31)}`, gasLimit: 30_000_000 },
  },
  l2_chain_id: CHAIN_ID,
  block_time: 1,
  deposit_contract_address: BOND,
  l1_system_config_address: BOND,
  ...Object.fromEntries(
    ["regolith", "canyon", "delta", "ecotone", "fjord", "granite"].map((fork) => [`${fork}_time`, 0]),
  ),
};

export async function startOpChain(): Promise<OpChain> {
  const chain: OpChain = { url: "", head: { number: 0, timestamp: nowSeconds() }, sequencer: BOND };
  chain.url = await serveRpc((call) => answer(chain, call));
  return chain;
}

function answer({ head, sequencer }: OpChain, { method, params }: RpcCall): RpcAnswer {
  const block = { ...blockId(head.number), timestamp: head.timestamp };
  switch (method) {
    case "optimism_rollupConfig":
      return { result: ROLLUP_CONFIG };
    case "optimism_syncStatus":
      return { result: { unsafe_l2: block, safe_l2: block, finalized_l2: block } };
    case "eth_chainId":
      return { result: toQuantity(CHAIN_ID) };
    case "eth_call": {
      const isSequencer = id("SEQUENCER()").startsWith(z.object({ data: z.string() }).parse(params[0]).data);
      return { result: AbiCoder.defaultAbiCoder().encode(["uint256"], [isSequencer ? sequencer : CHAIN_ID]) };
    }
    default:
      return { error: { code: -32_601, message: `the test's chain does not serve ${method}` } };
  }
}
