import { once } from "node:events";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";

import * as z from "zod";

import { freePorts } from "../../localnet/ports.ts";

const TIMEOUT_MS = 10_000;

export function request(url: string, init: RequestInit = {}): Promise<Response> {
  return fetch(url, { signal: AbortSignal.timeout(TIMEOUT_MS), ...init });
}

export function post(url: string, body: unknown): Promise<Response> {
  return request(url, { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body) });
}

/** Throws unless the response is a success. */
export async function getText(url: string): Promise<string> {
  const response = await request(url);
  const text = await response.text();
  if (!response.ok) throw new Error(`${url} answered ${response.status}: ${text.slice(0, 400)}`);
  return text;
}

export async function getJson<T>(url: string, schema: z.ZodType<T>): Promise<T> {
  return schema.parse(JSON.parse(await getText(url)));
}

export const localUrl = (port: number): string => `http://127.0.0.1:${port}`;

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  return (server.address() as AddressInfo).port;
}

export const freePort = async (): Promise<number> => (await freePorts(1))[0] ?? 0;

const callSchema = z.object({ id: z.unknown(), method: z.string(), params: z.array(z.unknown()).default([]) });
export type RpcCall = z.output<typeof callSchema>;
export type RpcAnswer = { readonly result: unknown } | { readonly error: unknown };

/** Serves JSON-RPC until the test ends, and resolves to its URL. Any other request gets a 503. */
export async function serveRpc(answer: (call: RpcCall) => RpcAnswer | Promise<RpcAnswer>): Promise<string> {
  const respond = async (body: unknown): Promise<unknown> => {
    if (Array.isArray(body)) return Promise.all(body.map(respond));
    const call = callSchema.parse(body);
    return { jsonrpc: "2.0", id: call.id, ...(await answer(call)) };
  };
  const server = createServer((incoming, response) => {
    json(incoming)
      .then(respond)
      .then((body) => response.setHeader("content-type", "application/json").end(JSON.stringify(body)))
      .catch(() => response.writeHead(503).end());
  });
  return localUrl(await listen(server.unref()));
}

export async function callRpc(url: string, method: string, params: readonly unknown[] = []): Promise<RpcAnswer> {
  const response = await post(url, { jsonrpc: "2.0", id: 1, method, params });
  const { result, error } = z
    .object({ result: z.unknown().optional(), error: z.unknown().optional() })
    .parse(await response.json());
  return error === undefined ? { result } : { error };
}
