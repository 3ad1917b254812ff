import type { Duplex } from "node:stream";

import fastifyWebsocket from "@fastify/websocket";
import type { FastifyInstance } from "fastify";

import { createServer } from "../../base/http/server.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import { every } from "../../base/runtime/every.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import type { FlashblocksMetrics } from "./metrics.ts";
import { BLOCK_BYTES_MAX, BLOCK_SUBBLOCKS_MAX } from "./relay.ts";

/** op-conductor's path. */
export const STREAM_PATH = "/ws";
/** The subscribers are the chain's own proxies, which serve the users. */
export const SUBSCRIBERS_MAX = 64;
/** A subscriber may be two full blocks behind. All of them share the same buffers, so this bounds the total as well. */
export const UNSENT_MESSAGES_MAX = 2 * BLOCK_SUBBLOCKS_MAX;
export const UNSENT_BYTES_MAX = 2 * BLOCK_BYTES_MAX;
/** A subscriber has until the next ping to respond. */
export const PING_MS = 15_000;
/** Subscribers have nothing to say. */
export const SUBSCRIBER_BYTES_MAX = 1_024;
const UNAVAILABLE = 503;

/** The part of a WebSocket that the relay uses. */
export interface Socket {
  send(message: Buffer, options: { binary: false }, sent: () => void): void;
  ping(): void;
  terminate(): void;
  on(event: "close" | "pong", listener: () => void): unknown;
}

interface Subscriber {
  readonly socket: Socket;
  readonly address: string;
  unsentMessages: number;
  unsentBytes: number;
}

export interface SubscribersPorts {
  readonly metrics: Pick<FlashblocksMetrics, "subscribers" | "dropped">;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** FLASH-3: sends each message to all subscribers, and never waits for one of them. */
export class Subscribers {
  readonly #ports: SubscribersPorts;
  readonly #all = new Set<Subscriber>();

  constructor(ports: SubscribersPorts) {
    this.#ports = ports;
  }

  get count(): number {
    return this.#all.size;
  }

  /** Whether there is room for one more. A refusal is counted and logged. */
  admits(address: string): boolean {
    if (this.#all.size < SUBSCRIBERS_MAX) return true;
    this.#ports.metrics.dropped.inc({ reason: "full" });
    this.#ports.logger.warn("refused a Flashblocks subscriber, because there are too many", { address });
    return false;
  }

  add(socket: Socket, address: string): void {
    if (!this.admits(address)) {
      socket.terminate();
      return;
    }
    const subscriber = { socket, address, unsentMessages: 0, unsentBytes: 0 };
    let hasResponded = true;
    const cancel = every(this.#ports.clock, PING_MS, () => {
      if (!hasResponded) {
        this.#drop(subscriber, "silent");
        return;
      }
      hasResponded = false;
      socket.ping();
    });
    socket.on("pong", () => {
      hasResponded = true;
    });
    socket.on("close", () => {
      cancel();
      this.#remove(subscriber);
    });
    this.#ports.metrics.subscribers.set(this.#all.add(subscriber).size);
  }

  publish(message: Buffer): void {
    for (const subscriber of this.#all) {
      subscriber.unsentMessages += 1;
      subscriber.unsentBytes += message.length;
      if (subscriber.unsentMessages > UNSENT_MESSAGES_MAX || subscriber.unsentBytes > UNSENT_BYTES_MAX) {
        this.#drop(subscriber, "slow");
        continue;
      }
      subscriber.socket.send(message, { binary: false }, () => {
        subscriber.unsentMessages -= 1;
        subscriber.unsentBytes -= message.length;
      });
    }
  }

  /** Disconnects everybody. */
  close(): void {
    for (const { socket } of this.#all) socket.terminate();
  }

  #drop(subscriber: Subscriber, reason: "slow" | "silent"): void {
    const { metrics, logger } = this.#ports;
    this.#remove(subscriber);
    subscriber.socket.terminate();
    metrics.dropped.inc({ reason });
    logger.warn(`disconnected a ${reason} Flashblocks subscriber`, { address: subscriber.address });
  }

  #remove(subscriber: Subscriber): void {
    this.#all.delete(subscriber);
    this.#ports.metrics.subscribers.set(this.#all.size);
  }
}

/** Serves the stream as op-conductor does (`op-conductor/rpc/ws`): text frames without compression, and no history. */
export async function createStreamServer(subscribers: Subscribers): Promise<FastifyInstance> {
  const upgraded = new WeakSet<Duplex>();
  const app = createServer({ exposure: "private", connections: { isBusy: (socket) => upgraded.has(socket) } });
  await app.register(fastifyWebsocket, { options: { maxPayload: SUBSCRIBER_BYTES_MAX } });
  app.route({
    method: "GET",
    url: STREAM_PATH,
    preValidation: ({ ip }, reply, done) => {
      if (subscribers.admits(ip)) done();
      else void reply.code(UNAVAILABLE).send(`this stream already has ${String(SUBSCRIBERS_MAX)} subscribers\n`);
    },
    handler: (_request, reply) => reply.code(426).header("upgrade", "websocket").send("this route is a WebSocket\n"),
    wsHandler: (socket, request) => {
      upgraded.add(request.socket);
      subscribers.add(socket, request.ip);
    },
  });
  return app;
}
