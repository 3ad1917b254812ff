import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";

import { createTxFromRLP, type TypedTransaction } from "@ethereumjs/tx";
import { createAddressFromString } from "@ethereumjs/util";
import type { RunTxResult } from "@ethereumjs/vm";
import { getBytes, hexlify, toBeHex, toQuantity, zeroPadValue, ZeroAddress } from "ethers";
import { z } from "zod";

import { messageOf } from "../../src/base/runtime/errors.ts";
import { BASE_FEE, CHAIN_ID, type ChainBlock, type EvmChain, type Message, type Mined } from "./evmChain.ts";
import { blockJson, logsJson, receiptJson, transactionJson } from "./evmJson.ts";

/** The JSON-RPC methods of a development node, as far as the commands and `npm run gas` use them. */

export type Request = (call: { readonly method: string; readonly params?: unknown }) => Promise<unknown>;
type Method = (...params: readonly unknown[]) => unknown;

const text = z.string();
const integer = z.union([text, z.number(), z.bigint()]).transform((value) => BigInt(value));
const messageSchema = z.object({
  from: text.default(ZeroAddress),
  to: text.nullish(),
  data: text.optional(),
  value: integer.optional(),
  gas: integer.optional(),
});
const oneOf = z.union([text, z.array(text)]).nullish();
const filterSchema = z.object({
  fromBlock: text.optional(),
  toBlock: text.optional(),
  blockHash: text.optional(),
  address: oneOf,
  topics: z.array(oneOf).default([]),
});
const simulationSchema = z.object({ blockStateCalls: z.tuple([z.object({ calls: z.array(messageSchema) })]) });
const requestSchema = z.object({ id: z.unknown(), method: text, params: z.unknown().optional() });

class RpcError extends Error {
  readonly code: number;
  readonly data: string | undefined;

  constructor(code: number, message: string, data?: string) {
    super(message);
    this.code = code;
    this.data = data;
  }
}

function succeeded(result: RunTxResult | undefined): RunTxResult {
  if (result === undefined) throw new Error("nothing has run");
  const { exceptionError, returnValue } = result.execResult;
  if (exceptionError === undefined) return result;
  throw new RpcError(3, `execution reverted: ${exceptionError.error}`, hexlify(returnValue));
}

/** Finds a gas limit that is enough, and at most 1.5% too high, as geth does. */
async function estimate(chain: EvmChain, message: Message): Promise<bigint> {
  const block = chain.pending();
  const run = async (gas: bigint): Promise<RunTxResult> =>
    succeeded((await chain.simulate([{ ...message, gas }], block))[0]);
  const { totalGasSpent, gasRefund } = await run(chain.gasMax);
  let [low, high] = [totalGasSpent + gasRefund, chain.gasMax];
  for (let gas = low + low / 100n; (high - low) * 1_000n > 15n * high; gas = (low + high) / 2n) {
    if (gas > 2n * low) gas = 2n * low;
    if (
      await run(gas).then(
        () => true,
        () => false,
      )
    )
      high = gas;
    else low = gas;
  }
  return high;
}

function findBlock({ blocks, head }: EvmChain, tag: unknown = "latest"): ChainBlock | undefined {
  const name = text.parse(tag);
  if (name === "earliest") return blocks[0];
  if (!name.startsWith("0x")) return head;
  return name.length === 66 ? blocks.findLast(({ hash }) => hash === name) : blocks[Number(name)];
}

function readMethods(chain: EvmChain): Record<string, Method> {
  const { stateManager } = chain.vm;
  const at = <T>(tag: unknown, read: (block: ChainBlock) => Promise<T>): Promise<T> => {
    const found = findBlock(chain, tag);
    if (found === undefined) throw new RpcError(-32000, "header not found");
    return chain.at(found, () => read(found));
  };
  const block: Method = (tag, isFull) => {
    const found = findBlock(chain, tag);
    return found === undefined ? null : blockJson(found, isFull === true);
  };
  const mined = (hash: unknown, show: (found: ChainBlock, mined: Mined) => object): object | null => {
    const found = chain.blocks.findLast(({ transactions }) => transactions.some((each) => each.hash === hash));
    const transaction = found?.transactions.find((each) => each.hash === hash);
    return found === undefined || transaction === undefined ? null : show(found, transaction);
  };
  const addressOf = (address: unknown) => createAddressFromString(text.parse(address));
  return {
    eth_chainId: () => toQuantity(CHAIN_ID),
    eth_blockNumber: () => toQuantity(chain.head.block.header.number),
    eth_gasPrice: () => toQuantity(BASE_FEE),
    eth_maxPriorityFeePerGas: () => "0x0",
    eth_getBlockByNumber: block,
    eth_getBlockByHash: block,
    eth_getTransactionByHash: (hash) => mined(hash, transactionJson),
    eth_getTransactionReceipt: (hash) => mined(hash, receiptJson),
    eth_getBalance: (address, tag) =>
      at(tag, async () => toQuantity((await chain.account(text.parse(address))).balance)),
    eth_getTransactionCount: (address, tag) =>
      at(tag, async () => toQuantity((await chain.account(text.parse(address))).nonce)),
    eth_getCode: (address, tag) => at(tag, async () => hexlify(await stateManager.getCode(addressOf(address)))),
    eth_getStorageAt: (address, slot, tag) =>
      at(tag, async () =>
        zeroPadValue(await stateManager.getStorage(addressOf(address), getBytes(toBeHex(integer.parse(slot), 32))), 32),
      ),
    eth_getProof: (address, slots, tag) =>
      at(tag, () => chain.prove(text.parse(address), z.array(integer).parse(slots))),
    eth_call: (message, tag) =>
      at(tag, async (found) => {
        const [result] = await chain.simulate(
          [messageSchema.parse(message)],
          tag === "pending" ? chain.pending() : found.block,
        );
        return hexlify(succeeded(result).execResult.returnValue);
      }),
    eth_estimateGas: async (message) => toQuantity(await estimate(chain, messageSchema.parse(message))),
    eth_simulateV1: async (request) => {
      const results = await chain.simulate(simulationSchema.parse(request).blockStateCalls[0].calls, chain.pending());
      return [
        { calls: results.map((result) => ({ status: "0x1", gasUsed: toQuantity(succeeded(result).totalGasSpent) })) },
      ];
    },
    eth_getLogs: (filter) => {
      const { blockHash, fromBlock = blockHash, toBlock = blockHash, address, topics } = filterSchema.parse(filter);
      const numberOf = (tag?: string): number => Number((findBlock(chain, tag) ?? chain.head).block.header.number);
      const matches = (wanted: z.output<typeof oneOf>, value?: string): boolean =>
        wanted === undefined || wanted === null || [wanted].flat().some((each) => each.toLowerCase() === value);
      return chain.blocks
        .slice(numberOf(fromBlock), numberOf(toBlock) + 1)
        .flatMap((found) => found.transactions.flatMap((each) => logsJson(found, each)))
        .filter((log) => matches(address, log.address) && topics.every((topic, i) => matches(topic, log.topics[i])));
    },
  };
}

function writeMethods(chain: EvmChain): Record<string, Method> {
  const snapshots: (() => Promise<void>)[] = [];
  /** Like Hardhat's network, this mines a transaction that reverts, and then reports the error. */
  const send = async (transaction: TypedTransaction): Promise<string> => {
    succeeded((await chain.mine([transaction]))[0]?.result);
    return hexlify(transaction.hash());
  };
  return {
    eth_sendRawTransaction: (raw) => send(createTxFromRLP(getBytes(text.parse(raw)), { common: chain.common })),
    eth_sendTransaction: async (request) => {
      const message = messageSchema.parse(request);
      return send(chain.unsigned(message, (await chain.account(message.from)).nonce));
    },
    evm_mine: async () => (await chain.mine([])).length,
    hardhat_mine: async (blocks = 1) => {
      for (let count = 0n; count < integer.parse(blocks); count++) await chain.mine([]);
    },
    evm_setNextBlockTimestamp: (time) => String((chain.nextTime = integer.parse(time))),
    evm_snapshot: async () => toQuantity(snapshots.push(await chain.snapshot())),
    evm_revert: async (id) => {
      const restore = snapshots[Number(id) - 1];
      await restore?.();
      return restore !== undefined;
    },
  };
}

/** Answers one request at a time, because they share one state. */
export function createEvmNode(chain: EvmChain, accounts: readonly string[]): Request {
  const own: Record<string, Method> = { eth_accounts: () => accounts, web3_clientVersion: () => "ethereumjs" };
  const methods = new Map(Object.entries({ ...readMethods(chain), ...writeMethods(chain), ...own }));
  let tail: Promise<unknown> = Promise.resolve();
  return ({ method, params = [] }) => {
    const answer = tail.then(() => {
      const handle = methods.get(method);
      if (handle === undefined) throw new RpcError(-32601, `the method ${method} does not exist`);
      return handle(...z.array(z.unknown()).parse(params));
    });
    tail = answer.catch(() => undefined);
    return answer;
  };
}

/** Serves a node over HTTP on a free local port. */
export async function serve(request: Request): Promise<{ readonly url: string; close(): void }> {
  const answer = async (body: unknown): Promise<object> => {
    const { id, ...call } = requestSchema.parse(body);
    try {
      return { jsonrpc: "2.0", id, result: (await request(call)) ?? null };
    } catch (error) {
      const { code, data } = error instanceof RpcError ? error : { code: -32000, data: undefined };
      return { jsonrpc: "2.0", id, error: { code, data, message: messageOf(error) } };
    }
  };
  const server = createServer((incoming, response) => {
    json(incoming)
      .then(answer)
      .then(
        (body) => response.end(JSON.stringify(body)),
        () => response.writeHead(400).end(),
      );
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = z.object({ port: z.number() }).parse(server.address());
  return { url: `http://127.0.0.1:${String(port)}`, close: () => server.close().closeAllConnections() };
}
