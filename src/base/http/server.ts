import fastify, { type FastifyInstance, type FastifyServerOptions } from "fastify";

import { AssertionError } from "../runtime/assert.ts";
import { systemClock, type Clock } from "../runtime/clock.ts";
import { limitConnections, type ConnectionLimits } from "./connections.ts";

/** Who can connect: anybody, the operator's own machines, or only this machine. */
export type Exposure = "public" | "private" | "local";

export interface ServerOptions {
  /** Chooses the default limits. */
  readonly exposure: Exposure;
  readonly bodyBytesMax?: number;
  /** How long a client may take to send a whole request. */
  readonly requestTimeoutMs?: number;
  /** How long a connection may be silent, even while it waits for a response. Only public servers have a default. */
  readonly silenceTimeoutMs?: number;
  readonly connections?: Partial<ConnectionLimits>;
  readonly clock?: Pick<Clock, "monotonicMs">;
  /** Options that Fastify only accepts at creation. */
  readonly framework?: Pick<
    FastifyServerOptions,
    "rewriteUrl" | "trustProxy" | "routerOptions" | "clientErrorHandler" | "frameworkErrors"
  >;
}

/** Enough for a command. A server that takes data states its own limit. */
export const BODY_BYTES_MAX = 4_096;
export const HEADER_BYTES_MAX = 16 * 1024;
const REQUEST_TIMEOUT_MS = 30_000;

/** The few clients of a private or local server may well share one address. */
export const CONNECTION_LIMITS: Readonly<Record<Exposure, ConnectionLimits>> = {
  public: { connectionsMax: 4_096, connectionsPerAddressMax: 256, proxies: ["loopback"] },
  private: { connectionsMax: 1_024, connectionsPerAddressMax: Infinity, proxies: ["loopback"] },
  local: { connectionsMax: 128, connectionsPerAddressMax: Infinity, proxies: ["loopback"] },
};

/** Our routes use zod. Fastify would otherwise load its own schema compilers in every process. */
const withoutSchemas = () => (): never => {
  throw new AssertionError("a route must not have a JSON schema");
};

/**
 * Creates a server without routes. It limits connections, headers, bodies, pipelining and the time that a request may take
 * to arrive, and closing it does not wait for clients. Start it with `listen`.
 */
export function createServer(options: ServerOptions): FastifyInstance {
  const { exposure, bodyBytesMax = BODY_BYTES_MAX, requestTimeoutMs = REQUEST_TIMEOUT_MS } = options;
  const { silenceTimeoutMs = exposure === "public" ? 2 * requestTimeoutMs : 0, clock = systemClock } = options;
  const app: FastifyInstance = fastify({
    ...options.framework,
    schemaController: { compilersFactory: { buildValidator: withoutSchemas, buildSerializer: withoutSchemas } },
    bodyLimit: bodyBytesMax,
    requestTimeout: requestTimeoutMs,
    connectionTimeout: silenceTimeoutMs,
    forceCloseConnections: true,
    http: {
      maxHeaderSize: HEADER_BYTES_MAX,
      // Some clients offer HTTP/2 with every request, and expect an ordinary response if the server declines.
      shouldUpgradeCallback: ({ headers }) =>
        headers.upgrade?.toLowerCase() === "websocket" && app.server.listenerCount("upgrade") > 0,
    },
  });
  limitConnections(app.server, { ...CONNECTION_LIMITS[exposure], ...options.connections }, clock);
  return app;
}
