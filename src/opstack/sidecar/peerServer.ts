import type { FastifyInstance } from "fastify";

import { addressGroup } from "../../base/http/addressGroup.ts";
import { limitRate, type RateLimit } from "../../base/http/rateLimit.ts";
import { createServer } from "../../base/http/server.ts";
import { keepNewest } from "../../base/runtime/keepNewest.ts";
import { CHECKERS_MAX } from "../chain/settings.ts";
import { BINARY_BYTES_MAX } from "../payload.ts";
import { ATTEST_PATH } from "./peers.ts";
import type { Sidecar } from "./sidecar.ts";

/** A request holds a whole block and its heading. */
const REQUEST_BYTES_MAX = BINARY_BYTES_MAX + 4_096;
const RATE_LIMIT: RateLimit = { requestsMax: 100, windowMs: 1_000, addressesMax: 1_000 };
export const CONNECTIONS_MAX = 64;
const CONFLICT = 409;

/** Serves signature requests from other checkers. An unauthorized request costs at most one signature check. */
export async function createPeerServer(sidecar: Pick<Sidecar, "attest">): Promise<FastifyInstance> {
  // The addresses that last received a signature keep their connections, so that strangers cannot lock checkers out.
  const checkers = new Set<string>();
  const app = createServer({
    exposure: "public",
    bodyBytesMax: REQUEST_BYTES_MAX,
    requestTimeoutMs: 10_000,
    connections: { connectionsMax: CONNECTIONS_MAX, isPreferred: (address) => checkers.has(address) },
  });
  await limitRate(app, RATE_LIMIT);
  app.removeAllContentTypeParsers();
  app.addContentTypeParser<Buffer>("application/octet-stream", { parseAs: "buffer" }, (_request, body, done) => {
    done(null, body);
  });
  app.post<{ Body: Buffer }>(ATTEST_PATH, async ({ body, ip }, reply) => {
    const address = addressGroup(ip);
    const control = new AbortController();
    reply.raw.once("close", () => {
      control.abort();
    });
    const answer = await sidecar.attest(new Uint8Array(body), control.signal);
    if (answer.kind === "signed") {
      checkers.delete(address);
      keepNewest(checkers.add(address), CHECKERS_MAX);
      return reply.type("application/octet-stream").send(Buffer.from(answer.signature.signature));
    }
    const { reason, isFinal } = answer;
    return reply.code(CONFLICT).send({ reason, isFinal });
  });
  return app;
}
