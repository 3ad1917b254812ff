import { describe, expect, it } from "vitest";

import { sendRequest } from "../../../src/base/http/request.ts";
import { RpcEndpoint } from "../../../src/base/http/rpcEndpoint.ts";
import { manualClock } from "../../support/manualClock.ts";

const url = "https://node.example/key-of-provider";
const call = { method: "eth_chainId", params: [] };
const answering = (body: unknown, init?: ResponseInit): RpcEndpoint =>
  new RpcEndpoint({ url, fetch: () => Promise.resolve(Response.json(body, init)) });

describe("an HTTP request", () => {
  const request = { url, timeoutMs: 1_000, responseBytesMax: 4 };

  it("times out on the given clock, and cancels the exchange", async () => {
    const clock = manualClock();
    let signal: AbortSignal | null | undefined;
    const silent: typeof fetch = (_url, init) => {
      signal = init?.signal;
      return new Promise(() => undefined);
    };
    const sent = sendRequest({ ...request, clock, fetch: silent });
    clock.advance(1_000);
    await expect(sent).rejects.toMatchObject({ kind: "timeout" });
    expect(signal?.aborted).toBe(true);
  });

  it("reads a response up to the limit, and keeps the status of a longer one", async () => {
    const send = (body: string) =>
      sendRequest({ ...request, fetch: () => Promise.resolve(new Response(body, { status: 404 })) });
    expect((await send("four")).text()).toBe("four");
    await expect(send("five!")).rejects.toMatchObject({ kind: "oversized", status: 404 });
  });

  it("reports a failed connection with its code, and without the URL's secrets", async () => {
    const cause = Object.assign(new Error("no route to key-of-provider"), { code: "EHOSTUNREACH" });
    const sent = sendRequest({ ...request, fetch: () => Promise.reject(new TypeError("fetch failed", { cause })) });
    await expect(sent).rejects.toMatchObject({
      kind: "connection",
      systemCode: cause.code,
      message: "no route to ***",
    });
    await expect(sent).rejects.not.toHaveProperty("cause");
  });

  it.each([
    [{}, undefined],
    [{ "retry-after": "3" }, 3_000],
    [{ "retry-after": "Thu, 01 Jan 2026 00:00:09 GMT", date: "Thu, 01 Jan 2026 00:00:04 GMT" }, 5_000],
    [{ "retry-after": "soon" }, 0],
  ])("reads the pause from %j", async (headers: Record<string, string>, ms) => {
    const { http } = await answering({}, { status: 429, headers }).request(call);
    expect([http.status, http.retryAfterMs]).toEqual([429, ms]);
  });
});

describe("a JSON-RPC endpoint", () => {
  it.each([
    [{ result: null }, { result: null }],
    [{ result: 1, error: null }, { result: 1 }],
    [{ error: { code: 3, message: "reverted", data: "0x" } }, { error: { code: 3, message: "reverted", data: "0x" } }],
    [{ error: "bad key-of-provider" }, { error: { message: "bad ***", unredactedMessage: "bad key-of-provider" } }],
  ])("understands %j, whatever the status", async (body, answer) => {
    expect(await answering(body, { status: 500 }).request(call)).toMatchObject({ answer });
  });

  it.each([[{}], [null], ["text"], [[{ result: 1 }]]])("finds no answer in %j", async (body) => {
    expect((await answering(body).request(call)).answer).toBeUndefined();
  });

  it("matches the answers of a batch to its calls", async () => {
    const body = [{ id: 2, error: { code: 3 } }, null, { id: 0, result: "first" }];
    const { answers } = await answering(body).batch([call, call, call]);
    expect(answers).toMatchObject([{ result: "first" }, undefined, { error: { code: 3 } }]);
  });

  it("applies a single error to a whole batch, but not a single result", async () => {
    const refused = await answering({ error: { code: 5 } }).batch([call, call]);
    expect(refused.answers).toMatchObject([{ error: { code: 5 } }, { error: { code: 5 } }]);
    expect((await answering({ result: 1 }).batch([call, call])).answers).toEqual([undefined, undefined]);
  });
});
