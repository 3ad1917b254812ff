import type { Server } from "node:http";
import type { Socket } from "node:net";

import rateLimit from "@fastify/rate-limit";
import fastify, { type FastifyInstance } from "fastify";

import { limitParsing } from "../../http/httpParsing.ts";
import { ATTEST_PATH } from "./peers.ts";
import type { Sidecar } from "./sidecar.ts";

/** Maximum size of a block entry. Crema's own limit for a transaction is lower. */
const REQUEST_BYTES_MAX = 8 * 1024 * 1024;
const REQUESTS_MAX = 100;
const REQUESTS_WINDOW_MS = 1_000;
const ADDRESSES_MAX = 1_000;
export const CONNECTIONS_MAX = 64;
const CONFLICT = 409;

/**
 * Stops idle connections from locking checkers out. At the limit, the connection that has gone longest without receiving a
 * signature is closed. Call the returned function whenever a connection receives one.
 */
function limitConnections(server: Server): (socket: Socket | null) => void {
  const open = new Set<Socket>();
  server.on("connection", (socket: Socket) => {
    open.add(socket);
    socket.once("close", () => open.delete(socket));
    const [oldest] = open;
    if (open.size <= CONNECTIONS_MAX || oldest === undefined) return;
    open.delete(oldest);
    oldest.destroy();
  });
  return (socket) => {
    if (socket !== null && open.delete(socket)) open.add(socket);
  };
}

/** Serves signature requests from other checkers. An unauthorized request costs at most one signature check. */
export async function createPeerServer(sidecar: Pick<Sidecar, "attest">): Promise<FastifyInstance> {
  const app = fastify({ bodyLimit: REQUEST_BYTES_MAX, requestTimeout: 10_000, forceCloseConnections: true });
  const keep = limitConnections(app.server);
  limitParsing(app.server);
  await app.register(rateLimit, { max: REQUESTS_MAX, timeWindow: REQUESTS_WINDOW_MS, cache: ADDRESSES_MAX });
  app.removeAllContentTypeParsers();
  app.addContentTypeParser<Buffer>("application/octet-stream", { parseAs: "buffer" }, (_request, body, done) => {
    done(null, body);
  });
  app.post<{ Body: Buffer }>(ATTEST_PATH, async ({ body }, reply) => {
    const control = new AbortController();
    reply.raw.once("close", () => {
      control.abort();
    });
    const answer = await sidecar.attest(new Uint8Array(body), control.signal);
    if (answer.kind === "signed") {
      keep(reply.raw.socket);
      return reply.type("application/octet-stream").send(Buffer.from(answer.signature.signature));
    }
    const { reason, isFinal } = answer;
    return reply.code(CONFLICT).send({ reason, isFinal });
  });
  return app;
}
