import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";

import { contractInterface } from "../../../src/l1/contracts.ts";
import type { L1Client } from "../../../src/l1/rpc/l1Client.ts";
import { isL1Unavailable } from "../../../src/l1/rpc/l1Errors.ts";
import { inRanges, RANGE_BLOCKS_MAX, RangeSize } from "../../../src/l1/rpc/ranges.ts";
import { book, connectTo, FakeL1, rangeLimit, type Reply, type Transport } from "../fakeL1.ts";
import { campaignSize } from "../../support/campaignSize.ts";

const topics = [contractInterface("StakeTable").getEvent("ValidatorRegistered")?.topicHash ?? ""];
const events = [{ address: book.stakeTable, topics }];
const IDS = Array.from({ length: campaignSize({ short: 20, full: 40 }) }, (_, index) => index + 1);

const TRANSPORT = campaignSize<Transport>({ short: "in process", full: "HTTP" });

let l1: FakeL1;
beforeEach(() => {
  l1 = new FakeL1(TRANSPORT);
  if (TRANSPORT === "in process") vi.stubGlobal("fetch", l1.fetch);
  for (const id of IDS) {
    l1.mine(99);
    l1.register(id);
  }
});
afterEach(() => {
  vi.unstubAllGlobals();
  l1.close();
});

/** Ids of the validators whose registration was read, in this order. */
async function idsFrom(client: L1Client, isBackward = false): Promise<readonly number[]> {
  const pages: number[][] = [];
  for await (const { found } of client.logs({ events, from: 0n, to: l1.head, isBackward })) {
    pages.push(found.map(({ topics: [, id = ""] }) => Number(id)));
  }
  return (isBackward ? pages.toReversed() : pages).flat();
}

describe("ETH-18: logs are read in ranges that every provider accepts", () => {
  it.each<readonly [string, number, Reply]>([
    ["Infura", 1_000, { error: { code: -32602, message: "range 5000 exceeds limit of 1000" } }],
    [
      "Alchemy",
      10,
      { status: 400, error: { code: -32600, message: "eth_getLogs requests with up to a 10 block range" } },
    ],
    ["QuickNode", 2_000, { status: 413, error: { code: -32614, message: "eth_getLogs is limited to a 2,000 range" } }],
    ["Ankr", 20, { error: { code: -32062, message: "Block range is too large" } }],
    ["an unrecognized message", 70, { error: { code: -32602, message: "no" } }],
    ["only an HTTP status", 300, { status: 413, body: "" }],
  ])("%s: at most %i blocks", async (_provider, blocks, refusal) => {
    const client = connectTo([await l1.endpoint(rangeLimit(blocks, refusal))]);
    expect(await idsFrom(client)).toEqual(IDS);
    expect(await idsFrom(client, true)).toEqual(IDS);
    client.close();
  });

  it("a limit on the number of results", async () => {
    const endpoint = await l1.endpoint((method, _params, truth) => {
      const isRangeTooLarge = method === "eth_getLogs" && (truth() as unknown[]).length > 3;
      return isRangeTooLarge ? { error: { code: -32005, message: "query returned more than 3 results" } } : undefined;
    });
    const client = connectTo([endpoint]);
    expect(await idsFrom(client)).toEqual(IDS);
    client.close();
  });

  it("an unlimited endpoint serves a range that another rejects", async () => {
    const limited = await l1.endpoint(rangeLimit(10, { error: { code: -32005, message: "block range" } }));
    const client = connectTo([limited, await l1.endpoint()]);
    expect(await idsFrom(client)).toEqual(IDS);
    expect(limited.asked.get("eth_getLogs")).toBe(1);
    expect(client.endpoints.health()[0]).toMatchObject({ healthy: true });
    client.close();
  });

  it("the read fails if the endpoint is out of service, regardless of the range", async () => {
    const endpoint = await l1.endpoint((method) =>
      method === "eth_getLogs" ? { status: 403, body: "no" } : undefined,
    );
    const client = connectTo([endpoint], { repeatDelaysMs: [] });
    const error = await idsFrom(client).catch((caught: unknown) => caught);
    expect(isL1Unavailable(error)).toBe(true);
    expect(endpoint.asked.get("eth_getLogs")).toBe(1);
    client.close();
  });
});

describe("ranges", () => {
  /** Returns the requested range sizes on an L1 that allows `limit` blocks per request. */
  async function sizes(limit: bigint, to: bigint, size: RangeSize): Promise<readonly number[]> {
    const asked: number[] = [];
    const read = (first: bigint, last: bigint): Promise<void> => {
      asked.push(Number(last - first + 1n));
      return last - first >= limit ? Promise.reject(new Error("too much")) : Promise.resolve();
    };
    let next = 0n;
    for await (const page of inRanges({ from: 0n, to, size, read, isRangeTooLarge: () => true })) {
      expect(page.from).toBe(next);
      next = page.to + 1n;
    }
    expect(next).toBe(to + 1n);
    return asked;
  }

  it("are halved until L1 accepts them, and then keep that size", async () => {
    const size = new RangeSize(100n);
    expect(await sizes(30n, 109n, size)).toEqual([100, 50, 25, 25, 25, 25, 10]);
    expect(await sizes(30n, 24n, size)).toEqual([25]);
  });

  it(`grow while L1 accepts them, up to ${String(RANGE_BLOCKS_MAX)} blocks`, async () => {
    const size = new RangeSize(RANGE_BLOCKS_MAX / 2n);
    await sizes(10n * RANGE_BLOCKS_MAX, 5n * RANGE_BLOCKS_MAX, size);
    expect(size.blocks).toBe(RANGE_BLOCKS_MAX);
  });
});
