import type { FastifyInstance } from "fastify";
import * as z from "zod";

import { addressGroup } from "../../base/http/addressGroup.ts";
import { limitRate, type RateLimit } from "../../base/http/rateLimit.ts";
import { createServer } from "../../base/http/server.ts";
import { keepNewest } from "../../base/runtime/keepNewest.ts";
import { CHECKERS_MAX } from "../chain/settings.ts";
import { BINARY_BYTES_MAX, hash } from "../payload.ts";
import { BLOCKS_AT_ONCE, type PeerAnswers } from "./peerAnswers.ts";
import { ATTEST_PATH, BLOCKS_PATH, STANDING_PATH } from "./peers.ts";
import type { Sidecar } from "./sidecar.ts";

/** A request holds a whole block and its heading. */
const REQUEST_BYTES_MAX = BINARY_BYTES_MAX + 4_096;
const RATE_LIMIT: RateLimit = { requestsMax: 100, windowMs: 1_000, addressesMax: 1_000 };
export const CONNECTIONS_MAX = 64;
/** Anyone may ask for blocks, and the execution client has other work. Each address gets one response at a time. */
export const BLOCK_READERS_MAX = 4;
const BAD_REQUEST = 400;
const CONFLICT = 409;
const TOO_MANY_REQUESTS = 429;

const blocksQuery = z.object({ newest: hash, count: z.coerce.number().int().min(1).max(BLOCKS_AT_ONCE) });

type Answers = Pick<PeerAnswers, "standing" | "blocks">;

/** Serves signature requests from other checkers. An unauthorized request costs at most one signature check. */
export async function createPeerServer(sidecar: Pick<Sidecar, "attest">, answers?: Answers): Promise<FastifyInstance> {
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
  if (answers !== undefined) addQuestions(app, answers);
  return app;
}

function addQuestions(app: FastifyInstance, answers: Answers): void {
  const readers = new Set<string>();
  app.get(STANDING_PATH, () => answers.standing());
  app.get(`${BLOCKS_PATH}/:newest/:count`, async ({ params, ip }, reply) => {
    const { data } = blocksQuery.safeParse(params);
    const reason = `expected a block's hash, and a count from 1 to ${String(BLOCKS_AT_ONCE)}`;
    if (data === undefined) return reply.code(BAD_REQUEST).send({ reason });
    const address = addressGroup(ip);
    if (readers.has(address) || readers.size === BLOCK_READERS_MAX) {
      return reply.code(TOO_MANY_REQUESTS).send({ reason: "this sidecar is busy sending blocks" });
    }
    const control = new AbortController();
    reply.raw.once("close", () => {
      control.abort();
    });
    readers.add(address);
    try {
      const bytes = await answers.blocks(data.newest, data.count, control.signal);
      return await reply.type("application/octet-stream").send(Buffer.from(bytes));
    } finally {
      readers.delete(address);
    }
  });
}
