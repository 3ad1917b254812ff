import type { FastifyInstance } from "fastify";
import * as z from "zod";

import { addressGroup } from "../../../../base/http/addressGroup.ts";
import type { Clock } from "../../../../base/runtime/clock.ts";
import type { Logger } from "../../../../base/runtime/logger.ts";
import { Notifier } from "../../../../base/runtime/notifier.ts";
import type { GatewayQueries } from "../../../../protocol/api/gatewayQueries.ts";
import * as Views from "../../../../protocol/api/views.ts";
import { Height } from "../../../../protocol/scalars.ts";
import { ProblemError } from "../errors/problem.ts";
import type { ClientLimits } from "../limits/clientLimits.ts";
import { decode } from "./endpoint.ts";
import type { ApiMetrics } from "./metrics.ts";
import { STREAM_PATH, streamQuery } from "./table.ts";

/**
 * Streams final blocks. Each block is read only after the previous one has been sent, so a slow subscriber holds just
 * one message in memory. A subscriber can start at any height that the node still stores.
 */

/** The part of a WebSocket that the stream uses. */
export interface Socket {
  send(text: string, sent: (error?: Error | null) => void): void;
  close(code: number, reason: string): void;
  terminate(): void;
  on(event: "close", listener: () => void): unknown;
}

/** Private-use close codes (RFC 6455 section 7.4.2). */
export const CLOSE_PRUNED = 4410;
export const CLOSE_INTERNAL = 4500;

export interface StreamContext {
  readonly queries: GatewayQueries;
  readonly clock: Clock;
  readonly metrics: Pick<ApiMetrics, "answered" | "subscribed" | "streamed">;
  readonly sendTimeoutMs: number;
}

export function addStream(
  app: FastifyInstance,
  { subscribers, options }: ClientLimits,
  { queries, clock, metrics, logger }: Omit<StreamContext, "sendTimeoutMs"> & { readonly logger: Logger },
): void {
  const context = { queries, clock, metrics, sendTimeoutMs: options.sendTimeoutMs };
  const notWebSocket = (): ProblemError => new ProblemError("malformed-request", "this route is a WebSocket");
  subscribers.watchUpgrades(app.server);
  app.route({
    method: "GET",
    url: STREAM_PATH,
    preValidation: (request, _reply, done) => {
      decode(streamQuery, request.query, "query");
      if (!request.ws) throw notWebSocket();
      subscribers.assertRoom(addressGroup(request.ip));
      done();
    },
    handler: () => {
      throw notWebSocket();
    },
    wsHandler: (socket, request) => {
      const { from } = decode(streamQuery, request.query, "query");
      const leave = subscribers.add(addressGroup(request.ip), request.socket, () => socket.terminate());
      if (leave === undefined) {
        socket.terminate();
        return;
      }
      serveSubscriber(context, socket, from)
        .catch((error: unknown) => logger.error("stream failed", { error }))
        .finally(leave);
    },
  });
}

/** Serves one subscriber until it disconnects. By default, it starts with the next block. Never rejects. */
export async function serveSubscriber(context: StreamContext, socket: Socket, from: Height | undefined): Promise<void> {
  const closed = new AbortController();
  socket.on("close", () => {
    closed.abort();
  });
  context.metrics.subscribed(1);
  try {
    await run(context, socket, from, closed.signal);
  } catch {
    socket.close(CLOSE_INTERNAL, "the node failed to handle the request");
  } finally {
    context.metrics.subscribed(-1);
  }
}

async function run(
  context: StreamContext,
  socket: Socket,
  from: Height | undefined,
  signal: AbortSignal,
): Promise<void> {
  const { queries } = context;
  const newBlock = new Notifier();
  let tip = Height(0n);
  const raiseTip = (height: Height): void => {
    if (height <= tip) return;
    tip = height;
    newBlock.notify();
  };
  const unsubscribe = queries.subscribe(raiseTip);
  try {
    raiseTip((await queries.status()).height);
    let cursor: Height = from ?? Height(tip + 1n);
    while (!signal.aborted) {
      if (cursor > tip) {
        await newBlock.wait({ signal });
        continue;
      }
      const message = await readMessage(queries, cursor);
      if (message === undefined) {
        socket.close(CLOSE_PRUNED, `this node does not store block ${cursor.toString()}`);
        return;
      }
      if (!(await send(context, socket, message, signal))) return;
      context.metrics.streamed();
      cursor = Height(cursor + 1n);
    }
  } finally {
    unsubscribe();
  }
}

/** A block, with its own finalization if the node has one. */
async function readMessage(queries: GatewayQueries, height: Height): Promise<string | undefined> {
  const block = await queries.blockAt(height);
  if (block === undefined) return undefined;
  const finalized = await queries.finalization({ kind: "at", height });
  const { hash, header } = block;
  const own = finalized === undefined ? {} : { finalization: finalized.certificate };
  return JSON.stringify(z.encode(Views.streamed, { hash, header, ...own }));
}

/** Resolves to whether the message was sent in time. */
function send(context: StreamContext, socket: Socket, text: string, signal: AbortSignal): Promise<boolean> {
  return new Promise((resolve) => {
    const finish = (ok: boolean): void => {
      cancel();
      signal.removeEventListener("abort", onClosed);
      resolve(ok);
    };
    const onClosed = (): void => {
      finish(false);
    };
    const cancel = context.clock.setTimer(context.sendTimeoutMs, () => {
      socket.terminate();
      finish(false);
    });
    signal.addEventListener("abort", onClosed);
    socket.send(text, (error) => {
      finish(error === undefined || error === null);
    });
  });
}
