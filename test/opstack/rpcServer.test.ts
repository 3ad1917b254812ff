import { describe, expect, it, onTestFinished } from "vitest";

import { createServer } from "../../src/base/http/server.ts";
import { silentLogger } from "../../src/base/runtime/logger.ts";
import {
  addRpcRoute,
  CallError,
  INVALID_REQUEST,
  METHOD_NOT_FOUND,
  SERVER_ERROR,
  type Handler,
} from "../../src/opstack/rpcServer.ts";
import { manualClock } from "../support/manualClock.ts";

const TIMEOUT_MS = 1_000;

function serve(batchMax: number) {
  const clock = manualClock();
  const handler: Handler = (call, signal) => {
    if (call.method === "refuse") throw new CallError(7, "not now");
    if (call.method === "crash") throw new Error("a secret");
    if (call.method === "dawdle") clock.advance(TIMEOUT_MS);
    signal.throwIfAborted();
    return Promise.resolve(call.method === "echo" ? { result: call.params } : call);
  };
  const app = createServer({ exposure: "private" });
  onTestFinished(() => app.close());
  addRpcRoute(app, { handler, clock, logger: silentLogger }, { batchMax, timeoutMs: TIMEOUT_MS });
  const post = async (body: object): Promise<unknown> => (await app.inject({ method: "POST", url: "/", body })).json();
  return { post, clock };
}

describe("a JSON-RPC server without an upstream node", () => {
  it("answers each call of a batch by itself, and shows only the errors that are meant for clients", async () => {
    const { post, clock } = serve(4);
    const calls = ["echo", "refuse", "crash", "other"].map((method) => ({ id: method, method, params: [1] }));
    expect(await post(calls)).toMatchObject([
      { jsonrpc: "2.0", id: "echo", result: [1] },
      { id: "refuse", error: { code: 7, message: "not now" } },
      { id: "crash", error: { message: "internal error" } },
      { id: "other", error: { code: METHOD_NOT_FOUND } },
    ]);
    expect(clock.timers()).toBe(0);
  });

  it("can refuse all batches", async () => {
    const { post } = serve(0);
    expect(await post({ id: 1, method: "echo" })).toEqual({ jsonrpc: "2.0", id: 1, result: [] });
    expect(await post([{ id: 1, method: "echo" }])).toMatchObject({ id: null, error: { code: INVALID_REQUEST } });
  });

  it("aborts a handler when the time is up", async () => {
    expect(await serve(0).post({ id: 1, method: "dawdle" })).toMatchObject({ error: { code: SERVER_ERROR } });
  });
});
