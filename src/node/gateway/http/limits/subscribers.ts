import type { Server } from "node:http";
import type { Duplex } from "node:stream";

import { Quota, type IsPreferred } from "../../../../base/http/quota.ts";
import type { Clock } from "../../../../base/runtime/clock.ts";
import { PerSecond } from "../../../../base/runtime/perSecond.ts";
import { ProblemError, RETRY_AFTER_MS } from "../errors/problem.ts";
import type { ApiOptions } from "./options.ts";

/** A subscriber has nothing to send except pings and a close frame. This is the limit for each second. */
export const SUBSCRIBER_BYTES_MAX = 1_024;

/** API-6: limits how many WebSockets subscribe to the stream, and what they may send. */
export class Subscribers {
  readonly #clock: Clock;
  readonly #upgradeTimeoutMs: number;
  readonly #places: Quota;
  readonly #sockets = new WeakSet<Duplex>();

  constructor(options: ApiOptions, clock: Clock, isPreferred: IsPreferred) {
    this.#clock = clock;
    this.#upgradeTimeoutMs = options.requestTimeoutMs;
    this.#places = new Quota(options.subscribersMax, options.subscribersPerAddressMax, isPreferred);
  }

  has(socket: Duplex): boolean {
    return this.#sockets.has(socket);
  }

  /** Node removes its timeouts and its error handler from an upgraded socket, even if the upgrade then fails. */
  watchUpgrades(server: Server): void {
    server.on("upgrade", (_request, socket) => {
      const cancel = this.#clock.setTimer(this.#upgradeTimeoutMs, () => {
        if (!this.has(socket)) socket.destroy();
      });
      socket.on("error", () => undefined).once("close", cancel);
    });
  }

  /** Throws `ProblemError` if there is no place for this address. */
  assertRoom(address: string): void {
    const maximum = this.#places.exhausted(address, 1);
    if (maximum === undefined) return;
    throw new ProblemError(
      "too-many-subscribers",
      "the subscriber limit has been reached",
      { maximum },
      RETRY_AFTER_MS,
    );
  }

  /** Returns a function that frees the place, or undefined if the last one was taken during the handshake. */
  add(address: string, socket: Duplex, evict: () => void): (() => void) | undefined {
    this.#limitInput(socket);
    return this.addSubmitter(address, socket, evict);
  }

  /** Like `add`, for a stream of batches, which limits its own input. */
  addSubmitter(address: string, socket: Duplex, evict: () => void): (() => void) | undefined {
    const leave = this.#places.take(address, 1, evict);
    if (leave !== undefined) this.#sockets.add(socket);
    return leave;
  }

  /** API-18: disconnects a subscriber that sends too much, before its frames are parsed. */
  #limitInput(socket: Duplex): void {
    const parsers = socket.listeners("data");
    const bytes = new PerSecond(this.#clock);
    socket.removeAllListeners("data").on("data", (chunk: Uint8Array) => {
      if (bytes.add(chunk.length) > SUBSCRIBER_BYTES_MAX) socket.destroy();
      else for (const parse of parsers) Reflect.apply(parse, socket, [chunk]);
    });
  }
}
