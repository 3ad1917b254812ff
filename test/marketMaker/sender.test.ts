import { Transaction, Wallet, ZeroAddress } from "ethers";
import { expect, it } from "vitest";
import { z } from "zod";

import { fromHex, toHex } from "../../src/base/codec/hex.ts";
import { silentLogger } from "../../src/base/runtime/logger.ts";
import { Sender } from "../../src/marketMaker/sender.ts";

/** A sender on a chain where an empty transfer costs 30,000 gas, and any call a million. */
function open(): { readonly sender: Sender; readonly sent: readonly Transaction[] } {
  const sent: Transaction[] = [];
  const call = (method: string, [first]: readonly unknown[]): Promise<unknown> => {
    if (method === "eth_sendRawTransaction") sent.push(Transaction.from(String(first)));
    if (method !== "eth_estimateGas") return Promise.resolve("0x0");
    return Promise.resolve(z.object({ data: z.string() }).parse(first).data === "0x" ? "0x7530" : "0xf4240");
  };
  const ports = { rpc: { call }, wallet: Wallet.createRandom(), chainId: 1n, maxFee: 10n ** 11n, logger: silentLogger };
  return { sender: new Sender(ports), sent };
}

it("fills an unused nonce with the gas that the chain asks for", async () => {
  const { sender, sent } = open();
  await sender.look({ blockNumber: 1, baseFee: 7n, nonce: 0 });
  sender.reserve("never sent");
  await sender.look({ blockNumber: 5, baseFee: 7n, nonce: 0 });
  expect(sent.map(({ gasLimit }) => gasLimit)).toEqual([30_000n]);
});

it("has a reserve before the first swap, and raises it to what calls cost on this chain", async () => {
  const { sender } = open();
  await sender.look({ blockNumber: 1, baseFee: 7n, nonce: 0 });
  expect(sender.gasReserve).toBe(140n * 30_000n);
  const { gas } = await sender.estimate({ to: toHex(fromHex(ZeroAddress)), data: "0x01" });
  expect(sender.gasReserve).toBe(8n * gas);
});
