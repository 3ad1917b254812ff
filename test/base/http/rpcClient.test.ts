import { createHmac } from "node:crypto";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";

import { afterEach, describe, expect, it } from "vitest";

import { engineHeaders } from "../../../src/base/http/engineToken.ts";
import { createRpc, RpcRefusedError, RpcUnavailableError } from "../../../src/base/http/rpcClient.ts";
import { ANSWER_BYTES_MAX } from "../../../src/base/http/rpcEndpoint.ts";

const closers: (() => void)[] = [];
afterEach(() => {
  for (const close of closers.splice(0)) close();
});

/** Serves one handler, and returns its URL with a user name and password. */
async function serve(handler: (request: IncomingMessage, response: ServerResponse) => void): Promise<string> {
  const server = createServer(handler);
  closers.push(() => {
    server.closeAllConnections();
    server.close();
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return `http://operator:secret-word@127.0.0.1:${String((server.address() as AddressInfo).port)}/key-of-provider`;
}

const fails = async (call: Promise<unknown>): Promise<unknown> =>
  call.then(
    () => undefined,
    (error: unknown) => error,
  );

describe("JSON-RPC client", () => {
  it("returns the result, even if it is null", async () => {
    const url = await serve((_, response) => response.end('{"jsonrpc":"2.0","id":1,"result":null}'));
    expect(await createRpc({ url }).call("eth_getBlockByHash", ["0x00", false])).toBeNull();
  });

  it("reports a JSON-RPC error with its code, message and data", async () => {
    const error = { code: -38003, message: "Invalid payload attributes", data: { err: "failed to force-include tx" } };
    const url = await serve((_, response) => response.end(JSON.stringify({ jsonrpc: "2.0", id: 1, error })));
    const refusal = await fails(createRpc({ url }).call("engine_forkchoiceUpdatedV3", []));
    expect(refusal).toBeInstanceOf(RpcRefusedError);
    expect(refusal).toMatchObject({ code: error.code, reason: error.message, data: error.data });
    expect(String(refusal)).toContain("Invalid payload attributes: failed to force-include tx (-38003)");
  });

  it("tells a proxy's error in JSON from a node's", async () => {
    const proxy = await serve((_, response) => response.writeHead(429).end('{"message":"slow down"}'));
    await expect(createRpc({ url: proxy }).call("eth_chainId", [])).rejects.toThrow(/HTTP 429, .*slow down/);
    const node = await serve((_, response) => response.writeHead(400).end('{"error":{"code":3,"message":"reverted"}}'));
    await expect(createRpc({ url: node }).call("eth_call", [])).rejects.toThrow(RpcRefusedError);
  });

  it("reports an unavailable node without leaking the credentials in its URL", async () => {
    const closed = createRpc({ url: await serve((request) => request.socket.destroy()) });
    const silent = createRpc({ url: await serve(() => undefined) });
    const html = createRpc({ url: await serve((_, response) => response.end("<html>secret-word</html>")) });
    const denied = await serve((_, response) => response.writeHead(401).end("key-of-provider: missing token"));
    const errors = await Promise.all([
      fails(closed.call("eth_chainId", [])),
      fails(silent.call("eth_chainId", [], { timeoutMs: 50 })),
      fails(html.call("eth_chainId", [])),
      fails(createRpc({ url: denied }).call("eth_chainId", [])),
    ]);
    for (const error of errors) expect(error).toBeInstanceOf(RpcUnavailableError);
    expect(String(errors[0])).toContain("other side closed");
    expect(String(errors[1])).toContain("timed out after 50 ms");
    expect(String(errors[3])).toContain("HTTP 401, ***: missing token");
    expect(errors.map(String).join()).not.toMatch(/secret-word|key-of-provider/);
  });

  it("rejects with the signal's reason when the caller aborts", async () => {
    const rpc = createRpc({ url: await serve(() => undefined) });
    const control = new AbortController();
    const call = fails(rpc.call("eth_chainId", [], { signal: control.signal }));
    const reason = new Error("shut down");
    control.abort(reason);
    expect(await call).toBe(reason);
  });

  it("limits the response size", async () => {
    const answer = (size: number): typeof fetch => {
      const text = `{"result":"${"a".repeat(size - 13)}"}`;
      return () => Promise.resolve(new Response(text));
    };
    const call = (size: number): Promise<unknown> =>
      createRpc({ url: "http://node", fetch: answer(size) }).call("eth_getBlockReceipts", []);
    expect(await call(ANSWER_BYTES_MAX)).toHaveLength(ANSWER_BYTES_MAX - 13);
    expect(String(await fails(call(ANSWER_BYTES_MAX + 1)))).toContain(`more than ${String(ANSWER_BYTES_MAX)} bytes`);
  });

  it("authenticates to the engine with a fresh token", async () => {
    const jwtSecret = new Uint8Array(32).fill(7);
    const tokens: string[] = [];
    const url = await serve((request, response) => {
      tokens.push(request.headers.authorization ?? "");
      response.end('{"result":true}');
    });
    const headers = engineHeaders(jwtSecret, { wallMs: () => 1_797_525_801_999 });
    await createRpc({ url, headers }).call("eth_chainId", []);
    const [header = "", claims = "", signature] = (tokens[0] ?? "").replace("Bearer ", "").split(".");
    expect(JSON.parse(Buffer.from(header, "base64url").toString())).toEqual({ alg: "HS256", typ: "JWT" });
    expect(JSON.parse(Buffer.from(claims, "base64url").toString())).toEqual({ iat: 1_797_525_801 });
    expect(signature).toBe(createHmac("sha256", jwtSecret).update(`${header}.${claims}`).digest("base64url"));
  });

  it("batches calls into as few requests as geth allows", async () => {
    const sizes: number[] = [];
    const node: typeof fetch = (_url, init) => {
      const calls = JSON.parse(init?.body as string) as { id: number; params: number[] }[];
      sizes.push(calls.length);
      // Responses may arrive in any order.
      const answers = calls.map(({ id, params }) => ({ id, result: params[0] })).reverse();
      return Promise.resolve(Response.json(answers));
    };
    const rpc = createRpc({ url: "http://node", fetch: node });
    const numbers = Array.from({ length: 1_001 }, (_, index) => index);
    const results = await rpc.callAll(
      "eth_getBalance",
      numbers.map((number) => [number]),
    );
    expect(results).toEqual(numbers);
    expect(sizes).toEqual([1_000, 1]);
    expect(await rpc.callAll("eth_getBalance", [])).toEqual([]);
  });

  it("fails if any response in a batch is an error or is missing", async () => {
    const error = { code: -32_000, message: "missing trie node" };
    const answering = (value: unknown) =>
      createRpc({ url: "http://node", fetch: () => Promise.resolve(Response.json(value)) }).callAll("eth_call", [
        [1],
        [2],
      ]);
    expect(
      await fails(
        answering([
          { id: 0, result: 1 },
          { id: 1, error },
        ]),
      ),
    ).toBeInstanceOf(RpcRefusedError);
    expect(await fails(answering({ id: null, error }))).toBeInstanceOf(RpcRefusedError);
    expect(await fails(answering([{ id: 0, result: 1 }]))).toBeInstanceOf(RpcUnavailableError);
  });
});
