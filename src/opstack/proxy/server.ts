import type { FastifyInstance } from "fastify";

import { allowCrossOrigin } from "../../base/http/crossOrigin.ts";
import { createServer } from "../../base/http/server.ts";
import { addRpcRoute, type RpcLimits, type RpcService } from "../rpcServer.ts";

export interface ServerLimits extends RpcLimits {
  readonly bodyBytesMax: number;
  readonly connectionsMax: number;
  readonly connectionsPerAddressMax: number;
}

/** Limits for public servers. The body limit is the same as geth's. */
export const PUBLIC_LIMITS: ServerLimits = {
  batchMax: 100,
  timeoutMs: 30_000,
  bodyBytesMax: 5 * 1024 * 1024,
  connectionsMax: 4_096,
  connectionsPerAddressMax: 256,
};

/** An HTTP server for JSON-RPC in front of a node. Without `isAuthorized`, it is public and allows cross-origin requests. */
export function createProxyServer(service: RpcService, limits: ServerLimits): FastifyInstance {
  const { bodyBytesMax, timeoutMs, connectionsMax, connectionsPerAddressMax } = limits;
  const isPublic = service.isAuthorized === undefined;
  const app = createServer({
    exposure: isPublic ? "public" : "private",
    bodyBytesMax,
    requestTimeoutMs: timeoutMs,
    // Drops clients that do not read. A batch may take `timeoutMs` before its response starts.
    silenceTimeoutMs: 2 * timeoutMs,
    connections: { connectionsMax, connectionsPerAddressMax },
  });
  if (isPublic) allowCrossOrigin(app, "/", "POST");
  addRpcRoute(app, service, limits);
  return app;
}
