import fastify, { type FastifyInstance } from "fastify";

import { limitConnections } from "../../http/connections.ts";
import { allowCrossOrigin } from "../../http/crossOrigin.ts";
import { answerBody, type ProxyLimits, type ProxyPorts } from "../../http/rpcServer.ts";

export interface ServerLimits extends ProxyLimits {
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

export interface ServerPorts extends ProxyPorts {
  /** Checks a request's `Authorization` header. If omitted, the server is public and allows cross-origin requests. */
  readonly isAuthorized?: (authorization: string | undefined) => boolean;
}

const UNAUTHORIZED = 401;

/** An HTTP server for JSON-RPC in front of a node. */
export function createProxyServer(ports: ServerPorts, limits: ServerLimits): FastifyInstance {
  const { isAuthorized } = ports;
  const app = fastify({
    bodyLimit: limits.bodyBytesMax,
    requestTimeout: limits.timeoutMs,
    // Drops clients that do not read. A batch may take `timeoutMs` before its response starts.
    connectionTimeout: 2 * limits.timeoutMs,
    forceCloseConnections: true,
  });
  limitConnections(app.server, { ...limits, proxies: ["loopback"] });
  app.removeAllContentTypeParsers();
  app.addContentTypeParser("application/json", { parseAs: "string" }, (_request, body, done) => {
    done(null, body);
  });
  if (isAuthorized === undefined) allowCrossOrigin(app, "/", "POST");
  app.post("/", async (request, reply) => {
    if (isAuthorized?.(request.headers.authorization) === false) return reply.code(UNAUTHORIZED).send("unauthorized");
    void reply.type("application/json");
    return answerBody(String(request.body), ports, limits);
  });
  return app;
}
