import { AbiCoder, concat, id, toBeHex, zeroPadValue } from "ethers";

import type { ChainL1 } from "../../../localnet/opStack/chain.ts";
import { L1_ADDRESSES } from "../../../localnet/opStack/genesis.ts";

/** Logs its input: four topics, then the data. */
const EMITTER = "0x6060356040356020355f35608036038060805f375fa400";
const GAS_LIMIT = 100_000n;

/** Lets anyone deposit on the chain's L1. The real contract does more, but derivation only reads its event. */
export async function allowDeposits({ rpc }: ChainL1): Promise<void> {
  await rpc.call("anvil_setCode", [L1_ADDRESSES.deposits, EMITTER]);
}

/** Deposits ether for an account of the OP Stack chain. */
export async function deposit({ rpc }: ChainL1, to: string, amount: bigint): Promise<void> {
  const [from] = (await rpc.call("eth_accounts", [])) as readonly string[];
  const account = zeroPadValue(to, 32);
  const value = toBeHex(amount, 32);
  const opaque = concat([value, value, toBeHex(GAS_LIMIT, 8), "0x00"]);
  const topics = [id("TransactionDeposited(address,address,uint256,bytes)"), account, account, toBeHex(0, 32)];
  const data = concat([...topics, AbiCoder.defaultAbiCoder().encode(["bytes"], [opaque])]);
  await rpc.call("eth_sendTransaction", [{ from, to: L1_ADDRESSES.deposits, data }]);
}
