import { AbiCoder, concat, id, toBeHex } from "ethers";
import { z } from "zod";

import type { ChainL1 } from "../../../localnet/opStack/chain.ts";
import { L1_ADDRESSES } from "../../../localnet/opStack/genesis.ts";
import type { NodeSet } from "../../../localnet/opStack/nodeSet.ts";
import { until } from "../../support/until.ts";

/** Logs its input: three topics, then the data. */
const EMITTER = "0x6040356020355f35606036038060605f375fa300";

/** A `ConfigUpdate` event: its type, and the words of its data. */
export type Update = readonly [type: number, ...words: bigint[]];

/** One update of each type. The batcher stays the same, so that its batches remain valid. */
export function everyUpdate(batcher: string): readonly Update[] {
  return [
    [0, BigInt(batcher)],
    [1, 0n, (1n << 248n) + (8n << 32n) + 7n],
    [2, 40_000_000n],
    [3, 0xabcn],
    [4, (400n << 32n) + 8n],
    [5, (4n << 64n) + 5n],
    [6, 6n],
    [7, 300n],
  ];
}

const block = z.object({
  gasLimit: z.string().transform(Number),
  extraData: z.string(),
  transactions: z.tuple([z.object({ input: z.string() })]).rest(z.unknown()),
});

/** Whether the set's newest block has the values of `everyUpdate`, in Jovian's layouts. */
export async function hasEveryUpdate({ rpc }: NodeSet): Promise<boolean> {
  const { gasLimit, extraData, transactions } = block.parse(await rpc.call("eth_getBlockByNumber", ["latest", true]));
  const [{ input }] = transactions;
  const scalars = concat([toBeHex(7, 4), toBeHex(8, 4)]).slice(2);
  const rest = concat([toBeHex(4, 4), toBeHex(5, 8), toBeHex(300, 2)]).slice(2);
  const market = concat(["0x01", toBeHex(400, 4), toBeHex(8, 4), toBeHex(6, 8)]);
  return gasLimit === 40_000_000 && extraData === market && input.startsWith(scalars, 10) && input.endsWith(rest);
}

/** Emits each event in an L1 block of its own. The real contract does more, but derivation only reads its events. */
export async function emitUpdates({ rpc }: ChainL1, updates: readonly Update[]): Promise<void> {
  await rpc.call("anvil_setCode", [L1_ADDRESSES.systemConfig, EMITTER]);
  const [from] = z.array(z.string()).parse(await rpc.call("eth_accounts", []));
  for (const [type, ...words] of updates) {
    const topics = [id("ConfigUpdate(uint256,uint8,bytes)"), toBeHex(0, 32), toBeHex(type, 32)];
    const value = concat(words.map((word) => toBeHex(word, 32)));
    const data = concat([...topics, AbiCoder.defaultAbiCoder().encode(["bytes"], [value])]);
    const hash = await rpc.call("eth_sendTransaction", [{ from, to: L1_ADDRESSES.systemConfig, data }]);
    await until(
      `update ${String(type)} is on L1`,
      async () => (await rpc.call("eth_getTransactionReceipt", [hash])) !== null,
    );
  }
}
