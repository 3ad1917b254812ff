import type { FastifyInstance } from "fastify";
import { afterEach, describe, expect, it } from "vitest";

import { engineToken, isAuthorized } from "../../../src/base/http/engineToken.ts";
import { createRpc } from "../../../src/base/http/rpcClient.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { isPublic } from "../../../src/opstack/proxy/publicMethods.ts";
import { createProxyServer, PUBLIC_LIMITS } from "../../../src/opstack/proxy/server.ts";
import { CallError, type Handler } from "../../../src/opstack/rpcServer.ts";

const servers: FastifyInstance[] = [];
afterEach(async () => {
  await Promise.all(servers.splice(0).map((server) => server.close()));
});

/** A node that echoes each call and counts requests. */
function echo(): { readonly bodies: string[]; readonly fetch: typeof fetch } {
  const bodies: string[] = [];
  const answer = ({ id, method, params }: { id: unknown; method: string; params: unknown }) =>
    method === "eth_fail"
      ? { jsonrpc: "2.0", id, error: { code: 3, message: "execution reverted", data: "0x01" } }
      : { jsonrpc: "2.0", id, result: [method, params] };
  return {
    bodies,
    fetch: (_url, init) => {
      const body = init?.body as string;
      bodies.push(body);
      const parsed = JSON.parse(body) as Parameters<typeof answer>[0] | Parameters<typeof answer>[0][];
      return Promise.resolve(Response.json(Array.isArray(parsed) ? parsed.map(answer) : answer(parsed)));
    },
  };
}

const handler: Handler = (call) => {
  if (call.method === "own") return Promise.resolve({ result: 7 });
  if (call.method === "wrong") return Promise.reject(new CallError(-32_000, "nonce too low", { more: 1 }));
  return Promise.resolve(call.method === "change" ? { method: "eth_changed", params: [1] } : call);
};

function serve(node = echo(), isAllowed?: (header: string | undefined) => boolean) {
  const ports = { node: createRpc({ url: "http://node", fetch: node.fetch }), handler, logger: silentLogger };
  const server = createProxyServer({ ...ports, ...(isAllowed && { isAuthorized: isAllowed }) }, PUBLIC_LIMITS);
  servers.push(server);
  const post = async (payload: string, headers: object = {}) => {
    const all = { "content-type": "application/json", ...headers };
    const response = await server.inject({ method: "POST", url: "/", payload, headers: all });
    return { status: response.statusCode, body: response.body };
  };
  const ask = async (body: unknown): Promise<unknown> => JSON.parse((await post(JSON.stringify(body))).body);
  return { server, post, ask, node };
}

const call = (method: string, id: unknown = 1, params: unknown = []) => ({ jsonrpc: "2.0", id, method, params });

describe("the JSON-RPC proxy", () => {
  it("forwards unhandled calls byte for byte", async () => {
    const { post, node } = serve();
    const body = '{ "jsonrpc": "2.0", "method":"eth_call","params":[ {"value":"0x1"} ], "id": 900719925474099312345 }';
    expect((await post(body)).body).toContain('"eth_call"');
    expect(node.bodies).toEqual([body]);
  });

  it("responds to a batch in order, with one request to the node", async () => {
    const { ask, node } = serve();
    const answers = await ask([
      call("own", "a"),
      call("eth_x", 5, [2]),
      call("wrong", 5),
      call("change"),
      call("eth_fail", null),
    ]);
    expect(answers).toEqual([
      { jsonrpc: "2.0", id: "a", result: 7 },
      { jsonrpc: "2.0", id: 5, result: ["eth_x", [2]] },
      { jsonrpc: "2.0", id: 5, error: { code: -32_000, message: "nonce too low", data: { more: 1 } } },
      { jsonrpc: "2.0", id: 1, result: ["eth_changed", [1]] },
      { jsonrpc: "2.0", id: null, error: { code: 3, message: "execution reverted", data: "0x01" } },
    ]);
    expect(node.bodies).toHaveLength(1);
  });

  it("rejects malformed requests and oversized batches", async () => {
    const { post, ask } = serve();
    const code = async (body: string) =>
      (JSON.parse((await post(body)).body) as { error: { code: number } }).error.code;
    expect([await code("{"), await code("[]"), await code("7"), await code('{"method":7}')]).toEqual([
      -32_700, -32_600, -32_600, -32_600,
    ]);
    const batch = (length: number) => Array.from({ length }, () => call("own"));
    expect(await ask(batch(PUBLIC_LIMITS.batchMax))).toHaveLength(PUBLIC_LIMITS.batchMax);
    expect(await ask(batch(PUBLIC_LIMITS.batchMax + 1))).toMatchObject({ error: { message: "batch too large" } });
  });

  it("rejects an oversized body", async () => {
    const { post } = serve();
    const body = JSON.stringify(call("own"));
    expect((await post(body.padEnd(PUBLIC_LIMITS.bodyBytesMax))).status).toBe(200);
    expect((await post(body.padEnd(PUBLIC_LIMITS.bodyBytesMax + 1))).status).toBe(413);
  });

  it("returns an error if the node does not respond", async () => {
    const away: typeof fetch = () => Promise.reject(new Error("connection refused"));
    const { ask } = serve({ bodies: [], fetch: away });
    const error = { code: -32_000, message: "the node did not respond in time" };
    expect(await ask(call("eth_x", 3))).toEqual({ jsonrpc: "2.0", id: 3, error });
    expect(await ask([call("own"), call("eth_x", 3)])).toHaveLength(2);
  });

  it("allows cross-origin requests unless it requires a token", async () => {
    const { server } = serve();
    const preflight = await server.inject({ method: "OPTIONS", url: "/" });
    expect(preflight.headers["access-control-allow-origin"]).toBe("*");
    const { post } = serve(echo(), (header) => header === "Bearer right");
    expect((await post("{}")).status).toBe(401);
    expect((await post(JSON.stringify(call("own")), { authorization: "Bearer right" })).status).toBe(200);
  });

  it("accepts an Engine API token for a minute, and only if it was signed with the secret", () => {
    const [secret, nowMs] = [new Uint8Array(32).fill(7), 1_800_000_000_000];
    const header = `Bearer ${engineToken(secret, nowMs)}`;
    const check = (given: string | undefined, atMs = nowMs) => isAuthorized(given, secret, atMs);
    expect([check(header), check(header, nowMs + 60_000), check(header, nowMs - 60_000)]).toEqual([true, true, true]);
    expect([
      check(header, nowMs + 60_001),
      check(header, nowMs - 60_001),
      check(undefined),
      check("Bearer a.b.c"),
    ]).toEqual([false, false, false, false]);
    expect(isAuthorized(header, new Uint8Array(32), nowMs)).toBe(false);
  });

  it("blocks methods that use the node's own accounts or write directly to its pool", () => {
    for (const method of ["eth_call", "net_version", "web3_clientVersion", "eth_getLogs"])
      expect(isPublic(method)).toBe(true);
    const closed = [
      "eth_sendTransaction",
      "eth_sendRawTransactionConditional",
      "eth_sign",
      "debug_setHead",
      "admin_peers",
    ];
    for (const method of closed) expect(isPublic(method), method).toBe(false);
  });
});
