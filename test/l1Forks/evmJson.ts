import { hexlify, toQuantity } from "ethers";

import { BASE_FEE, type ChainBlock, type Mined } from "./evmChain.ts";

/** Blocks, transactions and receipts in the format of JSON-RPC. */

export interface JsonLog {
  readonly address: string;
  readonly topics: readonly string[];
}

function placeOf({ block, hash, transactions }: ChainBlock, mined: Mined): object {
  const transactionIndex = toQuantity(transactions.indexOf(mined));
  return {
    blockHash: hash,
    blockNumber: toQuantity(block.header.number),
    transactionIndex,
    transactionHash: mined.hash,
  };
}

export function blockJson(found: ChainBlock, isFull: boolean): object {
  const { uncleHash, coinbase, transactionsTrie, receiptTrie, ...header } = found.block.header.toJSON();
  return {
    ...header,
    hash: found.hash,
    sha3Uncles: uncleHash,
    miner: coinbase,
    transactionsRoot: transactionsTrie,
    receiptsRoot: receiptTrie,
    transactions: found.transactions.map((mined) => (isFull ? transactionJson(found, mined) : mined.hash)),
  };
}

export function transactionJson(found: ChainBlock, mined: Mined): object {
  const { gasLimit, data, to = null, ...fields } = mined.transaction.toJSON();
  const from = mined.transaction.getSenderAddress().toString();
  return { ...fields, ...placeOf(found, mined), hash: mined.hash, from, to, gas: gasLimit, input: data };
}

export function receiptJson(found: ChainBlock, mined: Mined): object {
  const { transaction, result } = mined;
  return {
    ...placeOf(found, mined),
    type: toQuantity(transaction.type),
    from: transaction.getSenderAddress().toString(),
    to: transaction.to?.toString() ?? null,
    contractAddress: result.createdAddress?.toString() ?? null,
    status: result.execResult.exceptionError === undefined ? "0x1" : "0x0",
    gasUsed: toQuantity(result.totalGasSpent),
    cumulativeGasUsed: toQuantity(result.totalGasSpent),
    effectiveGasPrice: toQuantity(BASE_FEE + transaction.getEffectivePriorityFee(BASE_FEE)),
    logs: logsJson(found, mined),
  };
}

export function logsJson(found: ChainBlock, mined: Mined): readonly JsonLog[] {
  const earlier = found.transactions.slice(0, found.transactions.indexOf(mined));
  const first = earlier.reduce((sum, { result }) => sum + result.receipt.logs.length, 0);
  return mined.result.receipt.logs.map(([address, topics, data], index) => ({
    ...placeOf(found, mined),
    address: hexlify(address),
    topics: topics.map((topic) => hexlify(topic)),
    data: hexlify(data),
    logIndex: toQuantity(first + index),
    removed: false,
  }));
}
