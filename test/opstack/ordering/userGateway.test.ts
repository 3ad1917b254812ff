import { beforeEach, describe, expect, it } from "vitest";

import { fromHex, toHex } from "../../../src/base/codec/hex.ts";
import { keccakHash } from "../../../src/base/crypto/hash.ts";
import { RpcRefusedError, type RpcClient } from "../../../src/base/http/rpcClient.ts";
import type { Clock } from "../../../src/base/runtime/clock.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { PENDING_POLL_MS, UserGateway } from "../../../src/opstack/ordering/userGateway.ts";
import { readUserTransaction } from "../../../src/opstack/ordering/userTransaction.ts";
import type { Client } from "../../../src/sdk/client.ts";
import { EndpointsError, ProblemError } from "../../../src/sdk/errors.ts";
import { CHAIN_ID, GWEI, signed, wallet } from "./candidates.ts";

const signal = new AbortController().signal;

/** The part of op-geth's pool that the gateway uses. */
const pool = new Map<string, { readonly raw: string; blockNumber: string | null }>();
/** The transactions that Crema has accepted. */
const namespace: string[] = [];
const world = { nowMs: 0, isCremaDown: false, refusal: "", waited: 0, bytesMax: Infinity };

const hashOf = (raw: unknown): string => keccakHash(fromHex(String(raw)));

function answer(method: string, [first]: readonly unknown[]): unknown {
  switch (method) {
    case "eth_getBlockByNumber":
      return { gasLimit: "0x1c9c380", baseFeePerGas: `0x${GWEI.toString(16)}` };
    case "eth_sendRawTransaction": {
      const fault =
        world.refusal === "" ? (pool.has(hashOf(first)) ? "in the pool, in any words" : undefined) : world.refusal;
      if (fault !== undefined) throw new RpcRefusedError(method, -32_000, fault, undefined);
      pool.set(hashOf(first), { raw: String(first), blockNumber: null });
      return hashOf(first);
    }
    case "eth_getTransactionByHash":
      return pool.get(String(first)) ?? null;
    case "eth_getRawTransactionByHash":
      return pool.get(String(first))?.raw;
    default:
      return null;
  }
}

const call: RpcClient["call"] = async (method, params) => {
  await Promise.resolve();
  return answer(method, params);
};
const geth: RpcClient = {
  call,
  callAll: (method, all) => Promise.all(all.map((params) => call(method, params))),
  forward: () => Promise.reject(new Error("not here")),
};
const client: Pick<Client, "enqueue" | "waitForFinality"> = {
  enqueue: (id, data) => {
    if (world.isCremaDown) return Promise.reject(new EndpointsError([]));
    if (data.length > world.bytesMax) {
      const problem = { type: "", title: "", status: 413, code: "transaction-too-large", detail: "", values: {} };
      return Promise.reject(new ProblemError("http://node", problem, {}, undefined));
    }
    const repeated = namespace.includes(toHex(data));
    if (!repeated) namespace.push(toHex(data));
    return Promise.resolve({ namespace: id, hash: keccakHash(data), repeated });
  },
  waitForFinality: () => {
    world.waited += 1;
    return Promise.resolve(undefined as never);
  },
};

const open = (answerWhen: "accepted" | "final" = "accepted", waitingMax = 100): UserGateway => {
  const clock = { monotonicMs: () => world.nowMs, wallMs: () => world.nowMs } as Clock;
  return new UserGateway({ geth, client, chainId: CHAIN_ID, clock, logger: silentLogger, answerWhen, waitingMax });
};
const send = (gateway: UserGateway, raw: unknown) =>
  gateway.handle({ method: "eth_sendRawTransaction", params: [raw] }, signal);

beforeEach(() => {
  pool.clear();
  namespace.length = 0;
  Object.assign(world, { nowMs: 0, isCremaDown: false, refusal: "", waited: 0, bytesMax: Infinity });
});

describe("the user gateway", () => {
  it("submits a transaction and returns its hash", async () => {
    const raw = await signed();
    expect(await send(open(), raw)).toEqual({ result: hashOf(raw) });
    expect([namespace, world.waited]).toEqual([[raw], 0]);
    await send(open("final"), await signed({ nonce: 1 }));
    expect(world.waited).toBe(1);
  });

  it("submits a delegation", async () => {
    const authorizationList = [wallet.authorizeSync({ address: wallet.address, chainId: CHAIN_ID, nonce: 1 })];
    const raw = await signed({ type: 4, gasLimit: 60_000n, authorizationList });
    expect([await send(open(), raw), namespace]).toEqual([{ result: hashOf(raw) }, [raw]]);
  });

  it("returns op-geth's errors verbatim, and submits nothing", async () => {
    for (const refusal of ["nonce too low: next nonce 3, tx nonce 0", "replacement transaction underpriced"]) {
      world.refusal = refusal;
      await expect(send(open(), await signed())).rejects.toMatchObject({ code: -32_000, reason: refusal });
    }
    expect(namespace).toEqual([]);
  });

  it("rejects transactions that no block could currently include", async () => {
    const refused = (changes: Parameters<typeof signed>[0]) =>
      expect(signed(changes).then((raw) => send(open(), raw))).rejects;
    await refused({ maxFeePerGas: GWEI - 1n }).toThrow("max fee per gas less than block base fee");
    await refused({ gasLimit: 15_000_001n }).toThrow("exceeds block gas limit");
    await refused({ chainId: 5n }).toThrow("transaction type not supported");
    await expect(send(open(), "0x0")).rejects.toMatchObject({ code: -32_602 });
    expect(namespace).toEqual([]);
  });

  it("recognizes a transaction that it has submitted, and submits one that only reached op-geth", async () => {
    const [gateway, raw] = [open(), await signed()];
    world.isCremaDown = true;
    await expect(send(gateway, raw)).rejects.toThrow("send it again");
    world.isCremaDown = false;
    expect(await send(gateway, raw)).toEqual({ result: hashOf(raw) });
    await expect(send(gateway, raw)).rejects.toMatchObject({ reason: "in the pool, in any words" });
    expect(namespace).toEqual([raw]);
  });

  it("resubmits a transaction once per period while it is in op-geth's pool", async () => {
    const [gateway, raw, mined] = [open(), await signed({ nonce: 9 }), await signed()];
    await send(gateway, raw);
    await send(gateway, mined);
    pool.get(hashOf(mined))!.blockNumber = "0x1";
    for (; world.nowMs <= 100_000; world.nowMs += PENDING_POLL_MS) await gateway.repeatWaiting(signal);
    expect(namespace).toHaveLength(4);
    for (const copy of namespace.slice(2)) {
      expect(readUserTransaction(fromHex(copy), CHAIN_ID)?.bytes).toBe(raw);
    }
    pool.clear();
    for (; world.nowMs <= 300_000; world.nowMs += PENDING_POLL_MS) await gateway.repeatWaiting(signal);
    expect(namespace).toHaveLength(4);
  });

  it("resubmits the others at once if one transaction is too large to be repeated", async () => {
    const [gateway, large] = [open(), await signed({ nonce: 8, data: "0x0102030405060708" })];
    world.bytesMax = fromHex(large).length;
    for (const raw of [large, await signed({ nonce: 9 })]) await send(gateway, raw);
    world.nowMs = 50_000;
    await gateway.repeatWaiting(signal);
    expect(namespace).toHaveLength(3);
  });

  it("limits the number of pending transactions", async () => {
    const gateway = open("accepted", 2);
    for (const nonce of [0, 1]) await send(gateway, await signed({ nonce }));
    await expect(send(gateway, await signed({ nonce: 2 }))).rejects.toThrow("txpool is full");
  });

  it("forwards read-only calls", async () => {
    const asks = { method: "eth_chainId", params: [] };
    expect(await open().handle(asks, signal)).toBe(asks);
    await expect(open().handle({ method: "debug_setHead", params: [] }, signal)).rejects.toMatchObject({
      code: -32_601,
    });
  });
});
