import { formatUnits } from "ethers";
import type { FastifyInstance, FastifyReply } from "fastify";

import { allowCrossOrigin } from "../base/http/crossOrigin.ts";
import { sendProblemDetails } from "../base/http/problemDetails.ts";
import { limitRate } from "../base/http/rateLimit.ts";
import { createServer } from "../base/http/server.ts";
import type { Logger } from "../base/runtime/logger.ts";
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
export async function createTakerServer({ offer, pairs, priceOf, logger }: ServerPorts): Promise<FastifyInstance> {
  const app = createServer({
    exposure: "public",
    bodyBytesMax: BODY_BYTES_MAX,
    requestTimeoutMs: 10_000,
    silenceTimeoutMs: 60_000,
    connections: CONNECTIONS,
  });
  await limitRate(app, { requestsMax: REQUESTS_MAX, windowMs: 1_000 });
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
  const problem = {
    type: `urn:crema:market-maker:${code}`,
    title: "The market maker does not offer this swap",
    status: STATUS[code],
    code,
    detail: message,
    values: { ...values, ...(retryAfterMs !== undefined && { retryAfterMs }) },
  };
  return sendProblemDetails(reply, problem, retryAfterMs);
}
