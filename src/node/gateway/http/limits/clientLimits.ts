import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";

import { addressGroup } from "../../../../base/http/addressGroup.ts";
import { limitRate } from "../../../../base/http/rateLimit.ts";
import type { Clock } from "../../../../base/runtime/clock.ts";
import { ProblemError } from "../errors/problem.ts";
import { limitBodies } from "./bodyLimit.ts";
import { Lessees } from "./lessees.ts";
import type { ApiOptions } from "./options.ts";
import { PayloadQueue } from "./payloadQueue.ts";
import { Subscribers } from "./subscribers.ts";
import { ArrivingRequests, UnsentResponses, whenClosed } from "./transfers.ts";
import { Turns } from "./turns.ts";

/** The client that sent a request. */
export interface Caller {
  /** The group of addresses that share the limits. */
  readonly address: string;
  /** Calls `listener` when the connection closes or the response has been sent. */
  onLeave(listener: () => void): void;
  /** API-16: called when the node has accepted a transaction that this lease's submitter signed. */
  usedLease(lease: bigint): void;
  /** API-9: queues the part of a handler that reads a payload, for a route that also waits for something else. */
  readPayload<T>(read: () => Promise<T>): Promise<T>;
}

export interface ResponseBody {
  readonly status: number;
  readonly type: string;
  readonly content: string | Buffer;
}

/** Everything that keeps one client from using up the gateway. All of it prefers the addresses that use a lease. */
export class ClientLimits {
  readonly options: ApiOptions;
  readonly lessees: Lessees;
  readonly subscribers: Subscribers;
  readonly unsent: UnsentResponses;
  readonly #bodyBytesMax: () => number;
  readonly #arriving: ArrivingRequests;
  readonly #turns: Turns;
  readonly #payloadQueue: PayloadQueue;

  constructor(options: ApiOptions, bodyBytesMax: () => number, clock: Clock) {
    this.options = options;
    this.#bodyBytesMax = bodyBytesMax;
    this.lessees = new Lessees(clock);
    const { isPreferred } = this.lessees;
    this.subscribers = new Subscribers(options, clock, isPreferred);
    this.unsent = new UnsentResponses(clock, options.sendTimeoutMs, isPreferred);
    this.#arriving = new ArrivingRequests(isPreferred);
    this.#turns = new Turns(clock, isPreferred);
    this.#payloadQueue = new PayloadQueue(isPreferred);
  }

  /** Makes each request wait for its turn before its body is read, and limits the rate of the routes added afterwards. */
  async guard(app: FastifyInstance): Promise<void> {
    const { requestsPerWindow: maximum, rateWindowMs, rateClientsMax } = this.options;
    await limitRate(app, {
      requestsMax: maximum,
      windowMs: rateWindowMs,
      addressesMax: rateClientsMax,
      refusal: (retryAfterMs) =>
        new ProblemError("rate-limited", "too many requests from this address", { maximum }, retryAfterMs),
    });
    app.addHook("onRequest", (request, _reply, done) => this.#admit(request, done));
    limitBodies(app, this.#bodyBytesMax);
  }

  #admit({ headers, ip, raw }: FastifyRequest, start: () => void): void {
    // A chunked body does not state its length, so it counts as the longest.
    const unstated = headers["transfer-encoding"] === undefined ? 0 : this.#bodyBytesMax();
    const bytes = Math.min(Number(headers["content-length"] ?? unstated), this.#bodyBytesMax());
    const address = addressGroup(ip);
    this.#arriving.add(address, bytes, raw, raw.socket);
    this.#turns.take(address, bytes, () => {
      if (!raw.socket.destroyed) start();
    });
  }

  /** API-15: calls `start` in the address's turn, for a message that is not an HTTP request. Throws like `Turns.take`. */
  takeTurn(address: string, bytes: number, start: () => void): void {
    this.#turns.take(address, bytes, start);
  }

  /** API-9: queues work that reads a payload. Throws `ProblemError` if the queue is full. */
  readPayload<T>(address: string, read: () => Promise<T>): Promise<T> {
    return this.#payloadQueue.take(address, read);
  }

  callerOf({ request, raw }: FastifyReply): Caller {
    const address = addressGroup(request.ip);
    return {
      address,
      usedLease: (lease) => this.lessees.used(address, lease),
      readPayload: (read) => {
        this.unsent.assertRoom(address);
        return this.#payloadQueue.take(address, read);
      },
      onLeave: (listener) => whenClosed(raw, request.socket, listener),
    };
  }

  /** Builds and sends a response, subject to the limits on payload reads (API-9) and unsent responses (API-10). */
  async respond(reply: FastifyReply, readsPayloads: boolean, make: () => Promise<ResponseBody>): Promise<FastifyReply> {
    const { ip, socket } = reply.request;
    const address = addressGroup(ip);
    if (readsPayloads) this.unsent.assertRoom(address);
    const { status, type, content } = await (readsPayloads ? this.#payloadQueue.take(address, make) : make());
    this.unsent.add(address, content.length, reply.raw, socket);
    return reply.code(status).type(type).send(content);
  }
}
