import { toBeHex } from "ethers";

import type { Rpc } from "../../src/base/http/rpcClient.ts";

/** The address of the OP Stack's `L1Block` predeploy. */
export const L1_BLOCK = "0x4200000000000000000000000000000000000015";
/** The slot in which `L1Block` stores the L1 block hash. */
const HASH_SLOT = toBeHex(2, 32);
/** A stand-in for `L1Block` that implements `hash()`, selector 0x09bd5a60, and reverts all other calls. */
const CODE = "0x60003560e01c6309bd5a6014601357600080fd5b60025460005260206000f3";

export async function createL1Block(node: Rpc): Promise<void> {
  await node.call("anvil_setCode", [L1_BLOCK, CODE]);
}

/** Sets the L1 block hash for the next block, like the first transaction of every OP Stack block. */
export async function showL1Block(node: Rpc, hash: string): Promise<void> {
  await node.call("anvil_setStorageAt", [L1_BLOCK, HASH_SLOT, hash]);
}
