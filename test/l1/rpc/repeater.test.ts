import { keccak256 } from "ethers";
import { afterEach, beforeEach, describe, expect, it } from "vitest";

import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { FinalizedState } from "../../../src/l1/follower/finalizedState.ts";
import { isHistoryGone } from "../../../src/l1/rpc/history.ts";
import { L1UnavailableError } from "../../../src/l1/rpc/l1Errors.ts";
import { REPEAT_DELAYS_MS } from "../../../src/l1/rpc/repeater.ts";
import { book, connectTo, FakeL1, type FakeEndpoint, type Reply } from "../fakeL1.ts";

let l1: FakeL1;
let endpoint: FakeEndpoint;
beforeEach(async () => {
  l1 = new FakeL1();
  l1.emit("L1LightClient", "CheckpointAdvanced", [0, `0x${"00".repeat(32)}`]);
  l1.mine(10);
  endpoint = await l1.endpoint();
});
afterEach(() => {
  l1.close();
});

const INTERNAL: Reply = { error: { code: -32603, message: "Internal error" } };
const failing = (wanted: string, reply: Reply, times = Infinity): void => {
  endpoint.behave = (method) => (method === wanted && times-- > 0 ? reply : undefined);
};
const quick = { repeatDelaysMs: REPEAT_DELAYS_MS.map(() => 0) };

describe("EP-7: a request that fails on the only endpoint", () => {
  it.each<readonly [string, Reply]>([
    ["a proxy's page with status 200", { body: "<html>maintenance</html>" }],
    ["502", { status: 502, body: "" }],
    ["an internal error", INTERNAL],
    ["a node that lags", { error: { code: -32000, message: "header not found" } }],
  ])("is repeated, so all events are read at the first attempt although every fifth gets %s", async (_name, reply) => {
    for (const id of [1, 2, 3]) l1.register(id);
    l1.rotate(1, 1, 2);
    l1.mine(300);
    let count = 0;
    endpoint.behave = () => (++count % 5 === 0 ? reply : undefined);
    const warnings: string[] = [];
    const logger = { ...silentLogger, warn: (message: string) => void warnings.push(message) };
    const state = new FinalizedState({ client: connectTo([endpoint], { logger }), book, logger });
    await state.advance();
    expect(state.stake.committees).toHaveLength(1);
    expect(count).toBeGreaterThan(150);
    expect(warnings.length).toBeLessThan(4);
  });

  it(`is repeated ${REPEAT_DELAYS_MS.length} times and no more`, async () => {
    const client = connectTo([endpoint], quick);
    failing("eth_getBlockByNumber", INTERNAL, REPEAT_DELAYS_MS.length);
    expect(await client.blockByNumber(5n)).toMatchObject({ number: 5n });
    failing("eth_getBlockByNumber", INTERNAL, REPEAT_DELAYS_MS.length + 1);
    await expect(client.blockByNumber(5n)).rejects.toThrow(L1UnavailableError);
  });

  it("is not repeated during an outage, but again after it", async () => {
    const client = connectTo([endpoint], quick);
    failing("eth_getBlockByNumber", INTERNAL);
    await expect(client.latestBlock()).rejects.toThrow("Internal error");
    endpoint.asked.clear();
    await expect(client.latestBlock()).rejects.toThrow("Internal error");
    expect(endpoint.asked.get("eth_getBlockByNumber")).toBe(1);
    failing("eth_getBlockByNumber", INTERNAL, 0);
    await client.latestBlock();
    failing("eth_getBlockByNumber", INTERNAL, 2);
    expect(await client.latestBlock()).toMatchObject({ number: l1.head });
  });

  it.each([
    ["eth_getProof", "the method eth_getProof does not exist/is not available", false],
    ["eth_getBlockByNumber", "pruned history unavailable", true],
    ["eth_getBalance", "historical state 0xab is not available", true],
    ["anvil_mine", "Internal error", false],
  ])("is not repeated if that cannot help or could do harm: %s, %s", async (method, message, isGone) => {
    failing(method, { error: { code: -32000, message } });
    const error = await connectTo([endpoint], quick)
      .endpoints.ask(method, [])
      .catch((caught: unknown) => caught);
    expect(error).toBeInstanceOf(L1UnavailableError);
    expect([endpoint.asked.get(method), isHistoryGone(error)]).toEqual([1, isGone]);
  });

  it("counts as sent if it was a transaction that was mined while its response was lost", async () => {
    const replies: Reply[] = [{ status: 502, body: "" }];
    let mined: object | null = { hash: keccak256("0x02") };
    endpoint.behave = (method) => {
      if (method === "eth_getTransactionByHash") return { result: mined };
      if (method !== "eth_sendRawTransaction") return undefined;
      return replies.shift() ?? { error: { code: -32000, message: "nonce too low" } };
    };
    const { provider } = connectTo([endpoint], quick);
    expect(await provider.send("eth_sendRawTransaction", ["0x02"])).toBe(keccak256("0x02"));
    mined = null;
    await expect(provider.send("eth_sendRawTransaction", ["0x02"])).rejects.toMatchObject({ code: "NONCE_EXPIRED" });
  });
});
