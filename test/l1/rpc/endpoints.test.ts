import { afterEach, beforeEach, describe, expect, it } from "vitest";

import { systemClock } from "../../../src/base/runtime/clock.ts";
import { Endpoints, ENDPOINTS_MAX, type EndpointsOptions } from "../../../src/l1/rpc/endpoints.ts";
import { isL1Unavailable, L1UnavailableError, L1WrongChainError } from "../../../src/l1/rpc/l1Errors.ts";
import { manualClock, type ManualClock } from "../../support/manualClock.ts";
import { CHAIN_ID, FakeL1, type FakeEndpoint, type Reply } from "../fakeL1.ts";

let l1: FakeL1;
let clock: ManualClock;
let first: FakeEndpoint;
let second: FakeEndpoint;
let third: FakeEndpoint;
beforeEach(async () => {
  l1 = new FakeL1();
  l1.mine(200);
  clock = manualClock();
  [first, second, third] = [await l1.endpoint(), await l1.endpoint(), await l1.endpoint()];
});
afterEach(() => {
  l1.close();
});

function over(endpoints: readonly { readonly url: string }[], options: Partial<EndpointsOptions> = {}): Endpoints {
  const urls = endpoints.map(({ url }) => url);
  return new Endpoints({ urls, chainId: BigInt(CHAIN_ID), timeoutMs: 30_000, clock, ...options });
}
const block = (endpoints: Endpoints): Promise<unknown> =>
  endpoints.read("eth_getBlockByNumber", ["0x5", false], (result) => (result as { number: string } | null)?.number);
const rejection = (promise: Promise<unknown>): Promise<unknown> =>
  promise.then(
    () => undefined,
    (error: unknown) => error,
  );

describe("ETH-4: any endpoint fault fails over to the next endpoint", () => {
  it.each<readonly [string, Reply]>([
    ["502 and HTML", { status: 502, body: "<html>Bad gateway</html>" }],
    ["200 and HTML", { body: "<html>maintenance</html>" }],
    ["403 'App is inactive'", { status: 403, error: { code: -32600, message: "App is inactive" } }],
    ["401 'Must be authenticated!'", { status: 401, error: { code: -32600, message: "Must be authenticated!" } }],
    ["403 without id", { status: 403, body: '{"message":"Forbidden"}' }],
    ["a plain-text error", { body: '{"error":"no such project"}' }],
    ["neither result nor error", { body: "{}" }],
    ["-32005", { error: { code: -32005, message: "daily request count exceeded, request rate limited" } }],
    ["-32007", { error: { code: -32007, message: "25/second request limit reached" } }],
    ["-32000 'header not found'", { error: { code: -32000, message: "header not found" } }],
    ["-32603", { error: { code: -32603, message: "Internal error" } }],
    ["-32602 from only one endpoint", { error: { code: -32602, message: "invalid argument 0" } }],
    ["a block that it does not have yet", { result: null }],
  ])("%s", async (_name, reply) => {
    const endpoints = over([first, second]);
    expect(await block(endpoints)).toBe("0x5");
    first.behave = () => reply;
    expect(await block(endpoints)).toBe("0x5");
    expect(second.asked.get("eth_getBlockByNumber")).toBe(1);
  });

  it("returns a request error that all endpoints agree on", async () => {
    const revert = { error: { code: 3, message: "execution reverted" } };
    const endpoints = over([first, second]);
    for (const endpoint of [first, second]) endpoint.behave = (method) => (method === "eth_call" ? revert : undefined);
    expect(await endpoints.ask("eth_call", [{}, "latest"])).toMatchObject({
      error: { fault: "request", data: undefined },
    });
    second.behave = () => ({ error: { ...revert.error, data: "0x1234" } });
    expect(await endpoints.ask("eth_call", [{}, "latest"])).toMatchObject({ error: { data: "0x1234" } });
  });

  it("reports why each endpoint failed when none responds, and recovers afterwards", async () => {
    const endpoints = over([first]);
    first.behave = () => ({ status: 503, body: "" });
    const error = await rejection(block(endpoints));
    expect(String(error)).toContain(`${first.url}: HTTP 503`);
    expect(endpoints.health()).toMatchObject([{ healthy: false, failures: 1 }]);
    first.behave = () => undefined;
    expect(await block(endpoints)).toBe("0x5");
    expect(endpoints.health()).toMatchObject([{ healthy: true, failures: 0 }]);
  });

  it("EP-3: tries a failed endpoint last during its backoff, then restores the preferred order", async () => {
    const endpoints = over([first, second]);
    first.behave = () => ({ status: 503, body: "" });
    await block(endpoints);
    first.behave = () => undefined;
    first.asked.clear();
    await block(endpoints);
    expect(first.asked.size).toBe(0);
    clock.advance(1_000);
    await block(endpoints);
    expect(first.asked.get("eth_getBlockByNumber")).toBe(1);
  });

  it("does not follow a stalled endpoint", async () => {
    const endpoints = over([first, second]);
    first.behave = (method) => (method === "eth_blockNumber" ? { result: "0x7" } : undefined);
    expect(await endpoints.head()).toBe(200);
    expect(endpoints.health()).toMatchObject([
      { healthy: false, head: 7 },
      { healthy: true, head: 200 },
    ]);
  });
});

describe("ETH-3: endpoints of another chain", () => {
  const wrong = (method: string): Reply | undefined => (method === "eth_chainId" ? { result: "0x1" } : undefined);

  it("are never used", async () => {
    first.behave = wrong;
    expect(await block(over([first, second]))).toBe("0x5");
    expect(first.asked.get("eth_getBlockByNumber")).toBeUndefined();
  });

  it("cause an error with both chain ids if there is no other endpoint", async () => {
    first.behave = wrong;
    const error = await rejection(block(over([first])));
    expect(error).toBeInstanceOf(L1WrongChainError);
    expect(error).toMatchObject({ expected: BigInt(CHAIN_ID), actual: 1n });
  });
});

describe("EP-4: a rate-limiting endpoint", () => {
  it.each<readonly [string, Reply]>([
    ["HTTP 429", { status: 429, body: "" }],
    ["-32005", { error: { code: -32005, message: "limit exceeded" } }],
    ["words", { error: { code: -32000, message: "Too Many Requests" } }],
  ])("%s: gets an increasing backoff, and stays healthy for half a minute", async (_name, limit) => {
    const endpoints = over([first]);
    await block(endpoints);
    first.behave = () => limit;
    for (const waitMs of [1_000, 2_000, 4_000, 8_000, 16_000]) {
      expect(isL1Unavailable(await rejection(block(endpoints)))).toBe(true);
      const asked = first.asked.get("eth_getBlockByNumber");
      clock.advance(waitMs - 1);
      // No request is sent, even though this is the only endpoint.
      await expect(block(endpoints)).rejects.toThrow(L1UnavailableError);
      expect(first.asked.get("eth_getBlockByNumber")).toBe(asked);
      expect(endpoints.health()).toMatchObject([{ healthy: true, limited: true, failures: 0 }]);
      clock.advance(1);
    }
    await rejection(block(endpoints));
    expect(endpoints.health()).toMatchObject([{ healthy: false, limited: true }]);
    clock.advance(30_000);
    first.behave = () => undefined;
    expect(await block(endpoints)).toBe("0x5");
    expect(endpoints.health()).toMatchObject([{ healthy: true, limited: false }]);
  });

  it.each([
    ["seconds", { "retry-after": "60" }],
    ["a time", { date: "Thu, 01 Jan 2026 00:00:00 GMT", "retry-after": "Thu, 01 Jan 2026 00:01:00 GMT" }],
  ])("gets no requests until its Retry-After has passed: %s", async (_form, headers) => {
    const endpoints = over([first]);
    first.behave = () => ({ status: 503, headers, body: "" });
    await rejection(block(endpoints));
    first.behave = () => undefined;
    clock.advance(59_999);
    expect(isL1Unavailable(await rejection(block(endpoints)))).toBe(true);
    clock.advance(1);
    expect(await block(endpoints)).toBe("0x5");
  });

  it("is retried after a minute even if it asks for an hour, as maintenance pages do", async () => {
    const endpoints = over([first]);
    first.behave = () => ({ status: 503, headers: { "retry-after": "3600" }, body: "" });
    await rejection(block(endpoints));
    first.behave = () => undefined;
    clock.advance(60_000);
    expect(await block(endpoints)).toBe("0x5");
  });

  it("makes a one-off command wait", async () => {
    let refusals = 1;
    first.behave = () => (refusals-- > 0 ? { status: 429, body: "" } : undefined);
    const endpoints = over([first], { patienceMs: 10_000, clock: systemClock });
    expect(await block(endpoints)).toBe("0x5");
  });
});

describe("EP-6: an endpoint that is much slower than the others", () => {
  it.each([
    [2, false],
    [3, true],
  ])("is not awaited and gets a backoff, with %i endpoints", async (count, agreement) => {
    const slow = await l1.endpoint();
    // A client that waited for the slow endpoint would exceed the test's timeout.
    slow.delayMs = 3_600_000;
    const endpoints = over([slow, first, second].slice(0, count), { agreement, timeoutMs: 3_600_000 });
    const head = endpoints.head("fresh");
    // The deadline is set once enough endpoints have responded.
    await expect.poll(() => clock.timers()).toBe(1);
    clock.advance(1_000);
    expect(await head).toBe(200);
    expect(await block(endpoints)).toBe("0x5");
    expect(endpoints.health()[0]).toMatchObject({ healthy: false, lastError: "1000 ms later than others" });
  });
});

it("EP-6: the slow endpoint breaks the tie if the others disagree", async () => {
  const slow = await l1.endpoint();
  slow.delayMs = 1_500;
  const endpoints = over([slow, first, second], { agreement: true, clock: systemClock, timeoutMs: 10_000 });
  await endpoints.head("fresh");
  first.behave = (method) =>
    method === "eth_getBlockByNumber" ? { result: { number: "0x6", hash: "0x66" } } : undefined;
  expect(await block(endpoints)).toBe("0x5");
});

describe("EP-1: a majority of three", () => {
  const three = (): Endpoints => over([first, second, third], { agreement: true });

  it("outvotes one that lies", async () => {
    first.behave = (method, _params, truth) =>
      method === "eth_getBlockByNumber"
        ? { result: { ...(truth() as object), number: "0x6", hash: "0x66" } }
        : undefined;
    expect(await block(three())).toBe("0x5");
    second.behave = first.behave;
    expect(await block(three())).toBe("0x6");
  });

  it("EP-2: knows the newest block", async () => {
    first.behave = () => ({ result: "0xfffffff" });
    second.behave = (method) => (method === "eth_blockNumber" ? { result: "0xc0" } : undefined);
    first.behave = (method) => (method === "eth_blockNumber" ? { result: "0xfffffff" } : undefined);
    expect(await three().head()).toBe(200);
  });

  it("EP-2: with one endpoint down and the others a block apart, reads the newest block that both have", async () => {
    first.behave = () => ({ status: 503, body: "" });
    second.behave = (method, [tag]) => {
      if (method === "eth_blockNumber") return { result: "0xc7" };
      return method === "eth_getBlockByNumber" && tag === "latest" ? { result: l1.block(199n) } : undefined;
    };
    const number = (result: unknown) => (result as { number: string }).number;
    expect(await three().read("eth_getBlockByNumber", ["latest", false], number)).toBe("0xc7");
  });

  it("is required: a single response is not enough", async () => {
    for (const endpoint of [first, second]) endpoint.behave = () => ({ status: 503, body: "" });
    expect(isL1Unavailable(await rejection(block(three())))).toBe(true);
  });

  it("agrees although nodes add different fields to a block", async () => {
    for (const [index, endpoint] of [first, second, third].entries()) {
      endpoint.behave = (method, _params, truth) =>
        method === "eth_getBlockByNumber" ? { result: { ...(truth() as object), extra: index } } : undefined;
    }
    expect(await block(three())).toBe("0x5");
  });
});

it("ETH-17: credentials in a URL are sent in a header, and its secrets never appear in messages", async () => {
  const [, host = ""] = first.url.split("//");
  first.behave = () => ({
    error: { code: -32600, message: "no project with key c0ffee-c0ffee and token t0ken-t0ken" },
  });
  const address = `http://user:p%40ss%w@${host}/v3/c0ffee-c0ffee?token=t0ken-t0ken`;
  const endpoints = over([{ url: address }]);
  const told = `${String(await rejection(block(endpoints)))} ${JSON.stringify(endpoints.health())}`;
  expect(told).toContain("no project with key ***");
  expect(told).not.toMatch(/c0ffee|t0ken|p@ss|p%40ss|user/);
});

it(`requires between 1 and ${String(ENDPOINTS_MAX)} endpoints`, () => {
  const many = (count: number) => Array.from({ length: count }, () => first);
  expect(() => over(many(ENDPOINTS_MAX))).not.toThrow();
  expect(() => over(many(ENDPOINTS_MAX + 1))).toThrow(RangeError);
  expect(() => over([])).toThrow(RangeError);
});
