import type { FastifyInstance } from "fastify";
import * as z from "zod";

import type { Hash } from "../../base/crypto/hash.ts";
import { urlBelow } from "../../base/http/httpAddress.ts";
import { sendRequest } from "../../base/http/request.ts";
import { sleep, type Clock } from "../../base/runtime/clock.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { isAborted, timeLimit } from "../../base/runtime/timeLimit.ts";
import { hash } from "../payload.ts";
import type { FlashblocksMetrics } from "./metrics.ts";

export const LIVE_PATH = "/flashblocks";
/** A sidecar that takes longer than this to respond counts as dead. */
export const ANSWER_MS = 500;
export const ASK_EVERY_MS = 100;
const ANSWER_BYTES_MAX = 4_096;
const BAD_REQUEST = 400;

const question = z.strictObject({ parent: hash });
const answer = z.object({ isLive: z.boolean() });

/** Tells standbys whether this sidecar's stream is live. Subscribers know as much, so anyone may ask. */
export function addLiveRoute(app: FastifyInstance, isLive: (parent: Hash) => boolean): void {
  app.get(LIVE_PATH, ({ query }, reply) => {
    const { data } = question.safeParse(query);
    if (data === undefined) return reply.code(BAD_REQUEST).send({ reason: "expected ?parent= and a block's hash" });
    return reply.header("cache-control", "no-store").send({ isLive: isLive(data.parent) });
  });
}

export interface StandbyPorts {
  readonly metrics: Pick<FlashblocksMetrics, "waits">;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly fetch: typeof fetch;
}

export interface Wait {
  /** The sidecar whose turn it is. */
  readonly peer: { readonly name: string; readonly url: string };
  readonly parent: Hash;
  /** The wall time at which the wait ends, whatever that sidecar says. */
  readonly untilMs: number;
}

/** FLASH-4: resolves when the peer's stream is no longer live, when the time is up, or when the signal aborts. */
export async function waitWhileLive(ports: StandbyPorts, wait: Wait, signal: AbortSignal): Promise<void> {
  const { metrics, clock, logger } = ports;
  const leftMs = wait.untilMs - clock.wallMs();
  if (leftMs <= 0) return;
  const limit = timeLimit(clock, leftMs, signal);
  let hasWaited = false;
  while (!isAborted(limit.signal) && (await isLiveAt(ports, wait, limit.signal))) {
    hasWaited = true;
    await sleep(clock, ASK_EVERY_MS, limit.signal);
  }
  const result = isAborted(signal) ? "settled" : isAborted(limit.signal) ? "expired" : "ended";
  limit.end();
  if (!hasWaited) return;
  metrics.waits.inc({ result });
  if (result === "expired") {
    logger.warn("another sequencer has streamed a block, but not delivered it in time; taking over", {
      checker: wait.peer.name,
    });
  }
}

async function isLiveAt(ports: StandbyPorts, { peer, parent }: Wait, signal: AbortSignal): Promise<boolean> {
  const { clock, logger, fetch } = ports;
  try {
    const response = await sendRequest({
      url: urlBelow(peer.url, `${LIVE_PATH}?parent=${parent}`),
      timeoutMs: ANSWER_MS,
      responseBytesMax: ANSWER_BYTES_MAX,
      signal,
      clock,
      fetch,
      // Another checker must not be able to direct this request to a private address.
      redirect: "manual",
    });
    // A sidecar without a stream does not have the route.
    return response.isOk && answer.safeParse(response.json()).data?.isLive === true;
  } catch (error) {
    if (!isAborted(signal)) logger.debug("cannot ask about another sequencer's stream", { checker: peer.name, error });
    return false;
  }
}
