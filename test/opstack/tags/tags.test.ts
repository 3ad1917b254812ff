import { describe, expect, it } from "vitest";

import { toHash } from "../../../src/base/crypto/hash.ts";
import { Problems } from "../../../src/base/program/problems.ts";
import type { Clock } from "../../../src/base/runtime/clock.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { CallError } from "../../../src/opstack/rpcServer.ts";
import { withoutTags, type BlockTag } from "../../../src/opstack/tags/blockTags.ts";
import { ConfirmedBlock } from "../../../src/opstack/tags/confirmedBlock.ts";
import { createTagsHandler } from "../../../src/opstack/tags/tagsHandler.ts";

const hash = toHash(`0x${"ab".repeat(32)}`);
const signal = new AbortController().signal;
const confirmed = { get: () => Promise.resolve({ number: 100n, hash }) };
const answer = (tags: readonly BlockTag[], method: string, params: readonly unknown[] = []) =>
  createTagsHandler(confirmed, new Set(tags))({ method, params }, signal);

describe("block tags", () => {
  /** Every method that takes a block parameter, and that parameter's position. */
  const calls: readonly (readonly [string, (tag: unknown) => readonly unknown[]])[] = [
    ...["eth_getBlockByNumber", "eth_getHeaderByNumber", "eth_getBlockReceipts"].map((name) => [name, at0] as const),
    ...["eth_getBlockTransactionCountByNumber", "eth_getUncleCountByBlockNumber"].map((name) => [name, at0] as const),
    ...["eth_getUncleByBlockNumberAndIndex", "eth_getTransactionByBlockNumberAndIndex"].map(
      (name) => [name, at0] as const,
    ),
    ["eth_getRawTransactionByBlockNumberAndIndex", at0],
    ...["eth_getBalance", "eth_getCode", "eth_getTransactionCount", "eth_call"].map((name) => [name, at1] as const),
    ...["eth_estimateGas", "eth_createAccessList", "eth_simulateV1", "eth_feeHistory"].map(
      (name) => [name, at1] as const,
    ),
    ...["eth_getStorageAt", "eth_getProof"].map((name) => [name, at2] as const),
    ...["", "ByBlockNumber", "Raw"].map((end) => [`eth_getBlockAccessList${end}`, at0] as const),
    ...["Account", "AccountInfo", "MultiProof", "StorageValues"].map((end) => [`eth_get${end}`, at1] as const),
    ["eth_callMany", (tag) => [[], { blockNumber: tag, transactionIndex: 1 }, {}]],
    ["eth_getLogs", (tag) => [{ fromBlock: tag, toBlock: "0x5", topics: [] }]],
    ["eth_newFilter", (tag) => [{ fromBlock: "0x5", toBlock: tag }]],
  ];
  function at0(tag: unknown): readonly unknown[] {
    return [tag, true];
  }
  function at1(tag: unknown): readonly unknown[] {
    return ["0x1", tag, {}];
  }
  function at2(tag: unknown): readonly unknown[] {
    return ["0x1", "0x2", tag];
  }

  it.each(calls)("%s can resolve a tag to the confirmed block", (method, params) => {
    const tags = new Set(["safe"]);
    expect(withoutTags({ method, params: params("safe") }, tags, 100n)).toEqual({ method, params: params("0x64") });
    for (const left of ["latest", "0x7", "earliest", { blockHash: hash }]) {
      const call = { method, params: params(left) };
      expect(withoutTags(call, tags, 100n)).toBe(call);
    }
  });

  it("treats an omitted block as the latest one", () => {
    const tags = new Set(["latest"]);
    const change = (method: string, ...params: unknown[]) => withoutTags({ method, params }, tags, 100n).params;
    expect(change("eth_call", { to: "0x1" })).toEqual([{ to: "0x1" }, "0x64"]);
    expect(change("eth_call", { to: "0x1" }, null)).toEqual([{ to: "0x1" }, "0x64"]);
    expect(change("eth_getBalance", "0x1", { blockNumber: "latest" })).toEqual(["0x1", { blockNumber: "0x64" }]);
    expect(change("eth_getCode", "0x1", "Latest")).toEqual(["0x1", "0x64"]);
    expect(change("eth_callMany", [])).toEqual([[], { blockNumber: "0x64" }]);
    expect(change("eth_getLogs", { address: "0x1" })).toEqual([{ address: "0x1", fromBlock: "0x64", toBlock: "0x64" }]);
    expect(change("eth_getLogs", { blockHash: hash })).toEqual([{ blockHash: hash }]);
    expect(change("eth_getBlockByNumber")).toEqual([]);
  });

  it("reports the confirmed block, and rewrites no tags by default", async () => {
    expect(await answer([], "crema_confirmedBlock")).toEqual({ result: { number: "0x64", hash } });
    const call = { method: "eth_getBalance", params: ["0x1", "safe"] };
    expect(await createTagsHandler(confirmed, new Set())(call, signal)).toBe(call);
    expect(await answer(["latest"], "eth_blockNumber")).toEqual({ result: "0x64" });
    expect(await answer(["safe"], "eth_blockNumber")).toEqual({ method: "eth_blockNumber", params: [] });
    await expect(answer([], "debug_setHead")).rejects.toMatchObject({ code: -32_601 });
  });
});

describe("the confirmed block", () => {
  function setUp() {
    const world = { nowMs: 0, head: 100, gethHead: 100, isDown: false, asked: 0 };
    const hashAt = (number: number) => `0x${number.toString(16).padStart(64, "0")}`;
    const clock = { monotonicMs: () => world.nowMs } as Clock;
    const problems = new Problems(silentLogger, clock);
    const block = new ConfirmedBlock({
      geth: {
        call: (_method, [number]) =>
          Promise.resolve(Number(number) > world.gethHead ? null : { hash: hashAt(Number(number)) }),
      },
      sidecarUrl: "http://sidecar",
      fetch: () => {
        world.asked += 1;
        if (world.isDown) return Promise.reject(new Error("connection refused"));
        return Promise.resolve(Response.json({ head: { number: String(world.head), hash: hashAt(world.head) } }));
      },
      clock,
      problems,
    });
    return { world, block, problems };
  }

  it("is the sidecar's head, once op-geth has it", async () => {
    const { world, block } = setUp();
    expect((await Promise.all([block.get(), block.get()])).map(({ number }) => number)).toEqual([100n, 100n]);
    expect(world.asked).toBe(1);
    Object.assign(world, { head: 101, nowMs: 1_000 });
    expect(await block.get()).toMatchObject({ number: 100n });
    Object.assign(world, { gethHead: 101, nowMs: 2_000 });
    expect(await block.get()).toMatchObject({ number: 101n });
  });

  it("stays cached for half a minute while the sidecar is unavailable", async () => {
    const { world, block } = setUp();
    await block.get();
    Object.assign(world, { isDown: true, nowMs: 29_999 });
    expect(await block.get()).toMatchObject({ number: 100n });
    world.nowMs = 30_300;
    await expect(block.get()).rejects.toBeInstanceOf(CallError);
  });

  it("names the service that keeps it from being known", async () => {
    const { world, block, problems } = setUp();
    await block.get();
    Object.assign(world, { isDown: true, nowMs: 1_000 });
    await block.get();
    expect(problems.all).toEqual([expect.stringMatching(/^the sidecar .*connection refused/)]);
    for (const nowMs of [2_000, 8_000]) {
      Object.assign(world, { isDown: false, head: 101, nowMs });
      await block.get();
    }
    expect(problems.all).toEqual([expect.stringMatching(/^the execution client .*confirmed block 101/)]);
  });
});
