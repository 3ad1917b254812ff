import fastifyRateLimit from "@fastify/rate-limit";
import type { FastifyInstance } from "fastify";

import { addressGroup } from "./addressGroup.ts";

const ADDRESSES_MAX = 10_000;

export interface RateLimit {
  /** Requests per address and window. */
  readonly requestsMax: number;
  readonly windowMs: number;
  /** How many addresses are tracked. */
  readonly addressesMax?: number;
  /** Makes the error for a request over the limit. The default is a plain 429. */
  readonly refusal?: (retryAfterMs: number) => Error;
}

/** Limits the requests of each address. Only the routes that are added afterwards are covered. */
export async function limitRate(app: FastifyInstance, limit: RateLimit): Promise<void> {
  const { requestsMax, windowMs, addressesMax = ADDRESSES_MAX, refusal } = limit;
  await app.register(fastifyRateLimit, {
    max: requestsMax,
    timeWindow: windowMs,
    cache: addressesMax,
    keyGenerator: ({ ip }) => addressGroup(ip),
    ...(refusal !== undefined && { errorResponseBuilder: (_request, { ttl }) => refusal(ttl) }),
  });
}
