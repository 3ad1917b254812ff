import { setImmediate } from "node:timers/promises";

import { JsonRpcSigner, parseUnits, type TransactionRequest, type Wallet } from "ethers";
import * as z from "zod";

import { Serial } from "../src/base/runtime/serial.ts";
import { mined } from "../src/l1/account.ts";
import type { RpcProvider } from "../src/l1/rpc/rpcProvider.ts";
import { L1_CHAIN_ID } from "./localCluster.ts";
import { StartError } from "./options.ts";

/** Resolves once the transaction has succeeded. Concurrent transactions run in the order of the calls. */
export type Send = (from: Wallet | JsonRpcSigner, request: TransactionRequest) => Promise<void>;

/** More than any transaction of the setup needs on anvil. At equal prices, anvil mines in the order of arrival. */
const GAS = { type: 0, gasLimit: 3_000_000n, gasPrice: parseUnits("10", "gwei") };
/** This many fit within anvil's block gas limit. */
const TRANSACTIONS_MAX = 8;

const receipts = z.array(z.object({ transactionHash: z.string(), status: z.string() }));

export function oneByOne(): Send {
  const turns = new Serial();
  return async (from, request) => {
    await turns.run(() => mined(from.sendTransaction(request)));
  };
}

/**
 * Gives `work` a `Send` that puts concurrent transactions into one block, with one request each. That is much faster, also for the
 * validators, which read every block. It needs an anvil that mines on demand, and wallets that have sent nothing yet.
 */
export async function inSharedBlocks(provider: RpcProvider, work: (send: Send) => Promise<void>): Promise<void> {
  const turns = new Serial();
  const nonces = new Map<string, number>();
  let open: { readonly calls: Parameters<Send>[]; readonly done: Promise<void> } | undefined;

  async function post(...[from, request]: Parameters<Send>): Promise<string> {
    if (from instanceof JsonRpcSigner) return from.sendUncheckedTransaction({ ...request, ...GAS });
    const nonce = nonces.get(from.address) ?? 0;
    nonces.set(from.address, nonce + 1);
    const signed = await from.signTransaction({ ...request, ...GAS, nonce, chainId: L1_CHAIN_ID });
    return String(await provider.send("eth_sendRawTransaction", [signed]));
  }

  async function mine(calls: readonly Parameters<Send>[]): Promise<void> {
    await setImmediate();
    if (open?.calls === calls) open = undefined;
    const hashes: string[] = [];
    for (const call of calls) hashes.push(await post(...call));
    await provider.send("evm_mine", []);
    const block = receipts.parse(await provider.send("eth_getBlockReceipts", ["latest"]));
    const succeeded = block.filter(({ status }) => status === "0x1").map(({ transactionHash }) => transactionHash);
    const failed = hashes.find((hash) => !succeeded.includes(hash));
    if (failed !== undefined) throw new StartError(`L1 transaction ${failed} failed; the log of L1 has the reason`);
  }

  await provider.send("evm_setAutomine", [false]);
  await work((...call) => {
    if (open === undefined || open.calls.length >= TRANSACTIONS_MAX) {
      const calls: Parameters<Send>[] = [];
      open = { calls, done: turns.run(() => mine(calls)) };
    }
    open.calls.push(call);
    return open.done;
  });
  await provider.send("evm_setAutomine", [true]);
}
