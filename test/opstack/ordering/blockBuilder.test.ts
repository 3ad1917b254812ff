import { Wallet } from "ethers";
import { beforeEach, describe, expect, it } from "vitest";

import { fromHex, type Hex } from "../../../src/base/codec/hex.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { BlockBuilder, JOBS_MAX } from "../../../src/opstack/ordering/blockBuilder.ts";
import { NamespaceWindow } from "../../../src/opstack/ordering/namespaceWindow.ts";
import type { Candidate } from "../../../src/opstack/ordering/order.ts";
import { readUserTransaction } from "../../../src/opstack/ordering/userTransaction.ts";
import { parsePayload } from "../../../src/opstack/payload.ts";
import { CHAIN_ID, NOW, signed, wallet } from "./candidates.ts";
import { l1Attributes, OpGethDouble, PARENT, wanted } from "./opGeth.ts";

const FORKCHOICE = "engine_forkchoiceUpdatedV3";
const other = new Wallet(`0x${"43".repeat(32)}`);
const signal = new AbortController().signal;
const state = { headBlockHash: PARENT, safeBlockHash: PARENT, finalizedBlockHash: PARENT };

let geth: OpGethDouble;
let window: NamespaceWindow;
let builder: BlockBuilder;
let height = 0n;

beforeEach(() => {
  geth = new OpGethDouble();
  for (const { address } of [wallet, other]) {
    geth.accounts.set(address.toLowerCase(), { nonce: 0n, balance: 10n ** 20n });
  }
  window = new NamespaceWindow(0n);
  window.add(NOW * 1_000n, []);
  builder = newBuilder();
});

const newBuilder = (): BlockBuilder =>
  new BlockBuilder({ engine: geth, reader: { windowFor: () => Promise.resolve(window) }, logger: silentLogger });

/** Adds a Crema block with one transaction. */
async function order(nonce: number, from = wallet, gasLimit = 21_000): Promise<Hex> {
  const bytes = fromHex(await signed({ nonce, gasLimit }, from));
  const transaction = expectPresent(readUserTransaction(bytes, CHAIN_ID), "a transaction");
  height += 1n;
  const candidate: Candidate = {
    ...transaction,
    sender: from.address.toLowerCase(),
    height,
    timestampMs: NOW * 1_000n,
  };
  window.add(NOW * 1_000n, [candidate]);
  return transaction.bytes;
}

async function begin(changes?: object): Promise<string> {
  const started = await builder.begin({ method: FORKCHOICE, params: [state, wanted(changes)] }, signal);
  return (started as { payloadId: string }).payloadId;
}

async function fetch(id: string): Promise<readonly Hex[]> {
  const payload = parsePayload(await builder.fetch({ method: "engine_getPayloadV3", params: [id] }, signal));
  return expectPresent(payload, "a payload").fields.executionPayload.transactions;
}

describe("the block builder", () => {
  it("appends the transactions that are final at fetch time to the deposits, and ignores op-geth's pool", async () => {
    const first = await order(0);
    const id = await begin();
    const [second, third] = [await order(0, other), await order(1)];
    expect(await fetch(id)).toEqual([l1Attributes(), first, second, third]);
    const builds = geth.calls.filter(({ method }) => method === FORKCHOICE);
    expect(builds.map(({ params }) => params[1])).toMatchObject([{ noTxPool: true }, { noTxPool: true }]);
  });

  it("builds a block without transactions once", async () => {
    expect(await fetch(await begin())).toEqual([l1Attributes()]);
    expect(geth.calls.filter(({ method }) => method === FORKCHOICE)).toHaveLength(1);
  });

  it("passes through derived blocks and fork choice updates without attributes", async () => {
    await order(0);
    const attributes = { noTxPool: true, transactions: [l1Attributes(), await signed()] };
    const id = await begin(attributes);
    expect(await fetch(id)).toEqual(attributes.transactions);
    expect(geth.calls[0]?.params).toEqual([state, wanted(attributes)]);
    await builder.begin({ method: FORKCHOICE, params: [state, null] }, signal);
    expect(geth.calls.at(-1)?.params).toEqual([state, null]);
  });

  it("returns the same block on a second fetch, even if more transactions are final", async () => {
    const first = await order(0);
    const id = await begin();
    expect(await fetch(id)).toEqual([l1Attributes(), first]);
    await order(1);
    expect(await fetch(id)).toEqual([l1Attributes(), first]);
  });

  it("reports a block started before a restart as unknown, so that op-node starts over", async () => {
    const first = await order(0);
    const id = await begin();
    builder = newBuilder();
    await expect(fetch(id)).rejects.toMatchObject({ code: -38_001, message: "Unknown payload" });
    expect(await fetch(await begin())).toEqual([l1Attributes(), first]);
  });

  it("remembers as many blocks as op-geth", async () => {
    const ids: string[] = [];
    for (let count = 0; count <= JOBS_MAX; count++) {
      ids.push(await begin({ noTxPool: true, transactions: [l1Attributes(), await signed({ value: count })] }));
      if (count === JOBS_MAX - 1) await fetch(ids[0]!);
    }
    await expect(fetch(ids[0]!)).rejects.toThrow("Unknown payload");
    await fetch(ids[1]!);
  });

  it("ends the block when op-geth runs out of gas", async () => {
    const taken = [await order(0, wallet, 14_000_000), await order(1, wallet, 14_000_000)];
    await order(0, other, 14_000_000);
    await order(1, other);
    expect(await fetch(await begin())).toEqual([l1Attributes(), ...taken]);
  });

  it("skips a transaction that op-geth rejects, and those that depend on it", async () => {
    const [refused, , kept] = [await order(0), await order(1), await order(0, other)];
    geth.forbidden.add(expectPresent(readUserTransaction(fromHex(refused), CHAIN_ID), "a transaction").hash);
    expect(await fetch(await begin())).toEqual([l1Attributes(), kept]);
  });

  it("does not rewind op-geth's head when op-node has moved on", async () => {
    await order(0);
    const id = await begin();
    const next = { ...state, headBlockHash: `0x${"bb".repeat(32)}` };
    await builder.begin({ method: FORKCHOICE, params: [next, null] }, signal);
    expect(await fetch(id)).toEqual([l1Attributes()]);
    expect(geth.calls.filter(({ method }) => method === FORKCHOICE)).toHaveLength(2);
  });
});
