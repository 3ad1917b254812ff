import type { Duplex } from "node:stream";

import * as z from "zod";

import * as Views from "../../api/views.ts";
import { Height } from "../../protocol/scalars.ts";
import type { Clock } from "../../runtime/clock.ts";
import type { ApiMetrics } from "./metrics.ts";
import type { GatewayQueries } from "../../api/gatewayQueries.ts";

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
  readonly metrics: ApiMetrics;
  readonly sendTimeoutMs: number;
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
  const tip = followTip(queries, signal);
  try {
    tip.raise((await queries.status()).height);
    let cursor: Height = from ?? Height(tip.height() + 1n);
    while (!signal.aborted) {
      if (cursor > tip.height()) {
        await tip.wait();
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
    tip.stop();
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

interface Tip {
  height(): Height;
  raise(height: Height): void;
  /** Resolves when there is a new block, or when the subscriber has disconnected. */
  wait(): Promise<void>;
  stop(): void;
}

function followTip(queries: GatewayQueries, signal: AbortSignal): Tip {
  let newest = Height(0n);
  let wake: (() => void) | undefined;
  const wakeUp = (): void => {
    wake?.();
    wake = undefined;
  };
  const raise = (height: Height): void => {
    if (height <= newest) return;
    newest = height;
    wakeUp();
  };
  const unsubscribe = queries.subscribe(raise);
  signal.addEventListener("abort", wakeUp);
  return {
    height: () => newest,
    raise,
    wait: () =>
      new Promise((resolve) => {
        wake = resolve;
        if (signal.aborted) wakeUp();
      }),
    stop: () => {
      unsubscribe();
      signal.removeEventListener("abort", wakeUp);
    },
  };
}

/** A subscriber has nothing to send except pings and a close frame. This is the limit for each second. */
export const SUBSCRIBER_BYTES_MAX = 1_024;

/** API-18: disconnects a subscriber that sends too much, before its frames are parsed. */
export function limitInput(socket: Duplex, clock: Clock): void {
  const parsers = socket.listeners("data");
  let used = { second: 0, bytes: 0 };
  socket.removeAllListeners("data").on("data", (chunk: Uint8Array) => {
    const second = Math.floor(clock.monotonicMs() / 1_000);
    used = { second, bytes: (second === used.second ? used.bytes : 0) + chunk.length };
    if (used.bytes > SUBSCRIBER_BYTES_MAX) socket.destroy();
    else for (const parse of parsers) Reflect.apply(parse, socket, [chunk]);
  });
}
