import { createServer, type Server, type ServerResponse } from "node:http";

import { z } from "zod";

import type { Random } from "../../../src/base/runtime/random.ts";

const requestSchema = z.looseObject({ id: z.unknown(), method: z.string(), params: z.array(z.unknown()).optional() });

export interface RpcError {
  readonly code: number;
  readonly message: string;
}

/** How a request fails at the HTTP level. With "reset", the node has carried it out, but its answer is lost. */
export type Mishap = "page" | "badGateway" | "reset";

/** Makes a fifth of the requests fail at random, equally often in each way. */
export function everyFifth(random: Random): Proxy["mishap"] {
  const mishaps: readonly Mishap[] = ["page", "badGateway", "reset"];
  return () => mishaps[Math.floor(random.fraction() * 5 * mishaps.length)];
}

export interface Proxy {
  readonly url: string;
  /** Returns a false result for a request, or undefined to pass the real one through. */
  lie: (method: string, params: readonly unknown[], truth: unknown) => unknown;
  /** An HTTP status to return for every request, such as 429. */
  status: number | undefined;
  /** Returns a JSON-RPC error for a request, such as -32005, or undefined to let it through. */
  refuse: (method: string, params: readonly unknown[]) => RpcError | undefined;
  /** Returns how the next request fails, or undefined to let it through. */
  mishap: () => Mishap | undefined;
  requests: number;
  mishaps: number;
  close(): Promise<void>;
}

/** An L1 endpoint in front of the node, which can lie, lag or refuse. */
export async function startProxy(target: string): Promise<Proxy> {
  const proxy: Proxy = {
    url: "",
    lie: () => undefined,
    status: undefined,
    refuse: () => undefined,
    mishap: () => undefined,
    requests: 0,
    mishaps: 0,
    close: () => close(server),
  };
  const server = createServer((request, response) => {
    const chunks: Buffer[] = [];
    request.on("data", (chunk: Buffer) => chunks.push(chunk));
    request.on("end", () => {
      proxy.requests += 1;
      const mishap = proxy.mishap();
      if (mishap !== undefined) proxy.mishaps += 1;
      if (mishap === "page" || mishap === "badGateway") {
        sendPage(response, mishap === "page" ? 200 : 502);
        return;
      }
      const answered = answer(proxy, target, Buffer.concat(chunks).toString("utf8"));
      void answered
        .catch(() => [502, "{}"] as const)
        .then(([status, body]) => {
          if (mishap === "reset") {
            if (!request.socket.destroyed) request.socket.resetAndDestroy();
            return;
          }
          response.writeHead(status, { "content-type": "application/json" });
          response.end(body);
        });
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = server.address();
  if (address === null || typeof address === "string") throw new Error("no port");
  return Object.assign(proxy, { url: `http://127.0.0.1:${String(address.port)}` });
}

function sendPage(response: ServerResponse, status: number): void {
  response.writeHead(status, { "content-type": "text/html" });
  response.end("<html><body>Please try again in a moment.</body></html>");
}

async function answer(proxy: Proxy, target: string, body: string): Promise<readonly [number, string]> {
  const request = requestSchema.parse(JSON.parse(body));
  const error = proxy.refuse(request.method, request.params ?? []);
  if (error !== undefined) return [proxy.status ?? 200, JSON.stringify({ jsonrpc: "2.0", id: request.id, error })];
  if (proxy.status !== undefined) return [proxy.status, "{}"];
  const response = await fetch(target, { method: "POST", headers: { "content-type": "application/json" }, body });
  const truth = z.looseObject({ result: z.unknown().optional() }).parse(await response.json());
  const lie = proxy.lie(request.method, request.params ?? [], truth.result);
  return [200, JSON.stringify(lie === undefined ? truth : { jsonrpc: "2.0", id: request.id, result: lie })];
}

async function close(server: Server): Promise<void> {
  server.closeAllConnections();
  await new Promise((resolve) => server.close(resolve));
}
