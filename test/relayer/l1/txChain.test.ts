import { afterEach, beforeEach, describe, expect, it } from "vitest";

import { TxChain } from "../../../relayer/l1/txChain.ts";
import { toHash } from "../../../src/base/crypto/hash.ts";
import { isL1Unavailable } from "../../../src/l1/rpc/l1Errors.ts";
import { connectTo, FakeL1, type Behaviour, type Reply } from "../../l1/fakeL1.ts";

const KEY = `0x${"aa".repeat(20)}`;
const transaction = toHash(`0x${"11".repeat(32)}`);
const receipt = {
  transactionHash: transaction,
  blockNumber: "0x5",
  blockHash: `0x${"22".repeat(32)}`,
  status: "0x1",
  gasUsed: "0x5208",
  effectiveGasPrice: "0x7",
};
const INDEXING = { error: { code: -32000, message: "transaction indexing is in progress" } };
const CALL = { from: KEY, to: KEY, data: "0x" };

let l1: FakeL1;
beforeEach(() => {
  l1 = new FakeL1();
  l1.mine(100);
});
afterEach(() => {
  l1.close();
});

/** Endpoints that each answer one method in their own way. */
async function chainOver(method: string, ...replies: readonly (Reply | undefined)[]): Promise<TxChain> {
  const behave =
    (reply: Reply | undefined): Behaviour =>
    (asked) =>
      asked === method ? reply : asked === "eth_getTransactionCount" ? { result: "0x3" } : undefined;
  const endpoints = await Promise.all(replies.map((reply) => l1.endpoint(behave(reply))));
  return new TxChain(connectTo(endpoints, { agreement: true, patienceMs: 0 }));
}

describe("TX-3: reading a transaction's receipt", () => {
  it.each<readonly [string, readonly (Reply | undefined)[], "mined" | "absent" | "unreadable"]>([
    ["a receipt", [{ result: receipt }], "mined"],
    ["none", [{ result: null }], "absent"],
    ["an error", [INDEXING], "unreadable"],
    ["one of two endpoints has the receipt", [{ result: null }, { result: receipt }], "mined"],
    ["one of two endpoints fails, and the other has no receipt", [INDEXING, { result: null }], "absent"],
    ["two of three endpoints have the receipt", [{ result: null }, { result: receipt }, { result: receipt }], "mined"],
    ["one of three endpoints lies", [{ result: null }, { result: receipt }, { result: null }], "absent"],
    ["two of three endpoints fail", [INDEXING, INDEXING, { result: null }], "unreadable"],
    ["a receipt of a block that is not agreed on", [{ result: { ...receipt, blockNumber: "0xffff" } }], "absent"],
  ])("%s", async (_name, replies, expected) => {
    const chain = await chainOver("eth_getTransactionReceipt", ...replies);
    const { receipts, unreadable } = await chain.receipts([transaction], 100);
    expect([receipts.has(transaction), unreadable.has(transaction)]).toEqual([
      expected === "mined",
      expected === "unreadable",
    ]);
  });

  it("the safe and finalized blocks are unknown while no endpoint reports them", async () => {
    const chain = await chainOver("eth_getTransactionReceipt", { result: null });
    expect(await chain.status(KEY)).toMatchObject({ latestNonce: 3, headNumber: 100, finalizedNumber: 100 });
    const endpoint = await l1.endpoint((method, [tag]) => {
      if (method === "eth_getTransactionCount") return { result: "0x3" };
      const isTag = tag === "safe" || tag === "finalized";
      return isTag ? { error: { code: -32000, message: `${tag} block not found` } } : undefined;
    });
    const view = await new TxChain(connectTo([endpoint], { agreement: true })).status(KEY);
    expect([view.safeNumber, view.finalizedNumber, view.headNumber]).toEqual([undefined, undefined, 100]);
  });
});

it("nonce, safe and finalized block are read once for each new block", async () => {
  const endpoint = await l1.endpoint((method) =>
    method === "eth_getTransactionCount" ? { result: "0x3" } : undefined,
  );
  const chain = new TxChain(connectTo([endpoint], { agreement: true }));
  for (let round = 0; round < 3; round++)
    expect(await chain.status(KEY)).toMatchObject({ latestNonce: 3, headNumber: 100 });
  expect(endpoint.asked.get("eth_getTransactionCount")).toBe(1);
  l1.mine();
  expect(await chain.status(KEY)).toMatchObject({ headNumber: 101 });
  expect(endpoint.asked.get("eth_getTransactionCount")).toBe(2);
});

it("KEY-1: reports L1 as unavailable if no endpoint returns the pending nonce", async () => {
  const chain = await chainOver("eth_getTransactionCount", { error: { code: -32603, message: "Internal error" } });
  expect(isL1Unavailable(await chain.pendingNonce(KEY).catch((error: unknown) => error))).toBe(true);
});

it("FEE-1: offers the minimum tip if the endpoint suggests none", async () => {
  const message = "the method eth_maxPriorityFeePerGas does not exist/is not available";
  const chain = await chainOver("eth_maxPriorityFeePerGas", { error: { code: -32601, message } });
  expect(await chain.market()).toEqual({ baseFeePerGas: 0n, tipPerGas: 0n });
  const busy = await chainOver("eth_maxPriorityFeePerGas", { error: { code: 429, message: "Too Many Requests" } });
  expect(isL1Unavailable(await busy.market().catch((error: unknown) => error))).toBe(true);
});

describe("simulating a call", () => {
  it("uses the median of three different gas estimates", async () => {
    const chain = await chainOver("eth_estimateGas", { result: "0x5300" }, { result: "0x1" }, { result: "0x5208" });
    expect(await chain.simulate(CALL)).toEqual({ kind: "ok", gas: 0x5208n });
  });

  it("returns the revert data if any endpoint provides it", async () => {
    const bare = { code: -32000, message: "execution reverted" };
    const chain = await chainOver("eth_estimateGas", { error: bare }, { error: { ...bare, data: "0x12345678" } });
    expect(await chain.simulate(CALL)).toMatchObject({ kind: "revert", revertData: "0x12345678" });
    const silent = await chainOver("eth_estimateGas", { error: bare });
    expect(await silent.simulate(CALL)).toMatchObject({ kind: "revert", revertData: "0x" });
  });
});

describe("TX-5: a broadcast reports the best response from any node", () => {
  const says = (message: string): Reply => ({ error: { code: -32000, message } });
  it.each<readonly [string, readonly Reply[]]>([
    ["accepted", [says("nonce too low"), { result: transaction }]],
    ["known", [says("txpool is full"), says("already known")]],
    ["nonce-used", [says("transaction underpriced"), says("nonce too low")]],
    ["fee-too-low", [says("tx fee (2.00 ether) exceeds the configured cap"), says("transaction underpriced")]],
    ["pool-full", [says("txpool is full"), says("intrinsic gas too low")]],
    ["fee-too-high", [says("tx fee (2.00 ether) exceeds the configured cap"), says("header not found")]],
    ["unfunded", [says("insufficient funds for gas * price + value")]],
    ["invalid", [says("intrinsic gas too low"), says("Internal error")]],
    ["unreached", [says("Internal error"), { status: 403, body: "no" }]],
  ])("%s", async (outcome, replies) => {
    const chain = await chainOver("eth_sendRawTransaction", ...replies);
    expect(await chain.broadcast("0x02")).toMatchObject({ outcome });
  });
});
