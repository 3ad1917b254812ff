import rateLimit from "@fastify/rate-limit";
import { formatUnits } from "ethers";
import fastify, { type FastifyInstance, type FastifyReply } from "fastify";

import { PROBLEM_MEDIA_TYPE, retryAfterSeconds } from "../http/problemDetails.ts";
import { limitConnections } from "../http/connections.ts";
import { allowCrossOrigin } from "../http/crossOrigin.ts";
import type { Logger } from "../runtime/logger.ts";
import type { Swap } from "../sdk/swaps/contract.ts";
import { parseQuoteRequest, swapToJson, type SignedQuoteRequest } from "../sdk/swaps/quote.ts";
import { PRICE_DECIMALS, type PairConfig } from "./config.ts";
import { notReady, RefusalError, type RefusalCode } from "./limits.ts";

export interface ServerPorts {
  readonly offer: (request: SignedQuoteRequest) => Promise<Swap>;
  readonly pairs: readonly PairConfig[];
  readonly priceOf: (pair: PairConfig) => bigint | undefined;
  readonly logger: Logger;
}

const BODY_BYTES_MAX = 4_096;
const CONNECTIONS = { connectionsMax: 1_024, connectionsPerAddressMax: 256 };
/** Requests per IP address and second. Each one costs a signature check. */
const REQUESTS_MAX = 100;
const ADDRESSES_MAX = 10_000;

const STATUS: Readonly<Record<RefusalCode, number>> = {
  "malformed-request": 400,
  "wrong-signature": 403,
  "wrong-time": 403,
  "unknown-pair": 404,
  price: 409,
  "too-much": 409,
  "too-little": 409,
  "no-tokens": 409,
  "too-many-swaps": 429,
  "not-ready": 503,
};

/** Creates the public API for takers. It allows cross-origin requests from browsers. */
export async function createServer({ offer, pairs, priceOf, logger }: ServerPorts): Promise<FastifyInstance> {
  const app = fastify({
    bodyLimit: BODY_BYTES_MAX,
    requestTimeout: 10_000,
    connectionTimeout: 60_000,
    forceCloseConnections: true,
  });
  limitConnections(app.server, { ...CONNECTIONS, proxies: ["loopback"] });
  await app.register(rateLimit, { max: REQUESTS_MAX, timeWindow: 1_000, cache: ADDRESSES_MAX });
  allowCrossOrigin(app);

  /** Prices are indicative and exclude the spread. */
  app.get("/pairs", () => ({
    pairs: pairs.map((pair) => {
      const price = priceOf(pair);
      const { name, paysChain, paysToken, getsChain, getsToken, spreadBasisPoints } = pair;
      const terms = { name, paysChain, paysToken, getsChain, getsToken, spreadBasisPoints };
      return { ...terms, price: price === undefined ? null : formatUnits(price, PRICE_DECIMALS) };
    }),
  }));

  app.post("/swaps", async ({ body }, reply) => {
    const request = parseQuoteRequest(body);
    try {
      if (request === undefined) throw new RefusalError("malformed-request", "the body is not a valid quote request");
      return { swap: swapToJson(await offer(request)) };
    } catch (error) {
      if (error instanceof RefusalError) return refuse(reply, error);
      logger.warn("a swap could not be offered", { error });
      return refuse(reply, notReady("a chain or the disk is temporarily unavailable"));
    }
  });
  return app;
}

function refuse(reply: FastifyReply, { code, message, values, retryAfterMs }: RefusalError): FastifyReply {
  const status = STATUS[code];
  if (retryAfterMs !== undefined) void reply.header("retry-after", retryAfterSeconds(retryAfterMs));
  return reply
    .code(status)
    .type(PROBLEM_MEDIA_TYPE)
    .send({
      type: `urn:crema:market-maker:${code}`,
      title: "The market maker does not offer this swap",
      status,
      code,
      detail: message,
      values: { ...values, ...(retryAfterMs !== undefined && { retryAfterMs }) },
    });
}
