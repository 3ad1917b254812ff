import type { Duplex, Readable, Writable } from "node:stream";

import { Quota, type IsPreferred } from "../../../../base/http/quota.ts";
import type { Clock } from "../../../../base/runtime/clock.ts";
import { ProblemError, RETRY_AFTER_MS } from "../errors/problem.ts";

/** Limits on unsent response bytes, per address and in total. A first response is always allowed. */
export const UNSENT_BYTES_PER_ADDRESS_MAX = 32 * 1024 * 1024;
export const UNSENT_BYTES_MAX = 128 * 1024 * 1024;
/** Responses up to this size are not counted, because they fit in the socket's buffers. */
const SMALL_BYTES = 64 * 1024;
/** The minimum read rate. A client that falls more than `sendTimeoutMs` behind this rate is disconnected. */
const BYTES_PER_MS_MIN = 256;

/** Limits on the bytes of large requests still being received, per address and in total. */
export const ARRIVING_BYTES_PER_ADDRESS_MAX = 16 * 1024 * 1024;
export const ARRIVING_BYTES_MAX = 256 * 1024 * 1024;
/** Requests up to this size are not counted, because the connection limit already bounds them. */
const SHORT_REQUEST_BYTES = 256 * 1024;

/** API-14: limits the large requests that are still being received. */
export class ArrivingRequests {
  readonly #bytes: Quota;

  constructor(isPreferred: IsPreferred) {
    this.#bytes = new Quota(ARRIVING_BYTES_MAX, ARRIVING_BYTES_PER_ADDRESS_MAX, isPreferred);
  }

  /** Tracks a request until it is fully received. Throws `ProblemError` if a limit has been reached. */
  add(address: string, length: number, request: Readable, socket: Duplex): void {
    if (length <= SHORT_REQUEST_BYTES) return;
    const release = this.#bytes.take(address, length, () => socket.destroy());
    if (release === undefined)
      throw new ProblemError("rate-limited", "too many large uploads are in progress", {}, RETRY_AFTER_MS);
    whenClosed(request, socket, release);
  }
}

/** API-10: limits how much response data clients may leave unread, and for how long. */
export class UnsentResponses {
  readonly #clock: Clock;
  readonly #sendTimeoutMs: number;
  readonly #bytes: Quota;

  constructor(clock: Clock, sendTimeoutMs: number, isPreferred: IsPreferred) {
    this.#bytes = new Quota(UNSENT_BYTES_MAX, UNSENT_BYTES_PER_ADDRESS_MAX, isPreferred);
    this.#clock = clock;
    this.#sendTimeoutMs = sendTimeoutMs;
  }

  /** Throws `ProblemError` if too much data is unread for this client to get another large response. */
  assertRoom(address: string): void {
    if (this.#bytes.exhausted(address, SMALL_BYTES) !== undefined) throw unread();
  }

  /** Tracks a response until it has been sent, and closes the connection on timeout. Throws like `assertRoom`. */
  add(address: string, length: number, response: Writable, socket: Duplex): void {
    if (length <= SMALL_BYTES) return;
    const release = this.#bytes.take(address, length, () => socket.destroy());
    if (release === undefined) throw unread();
    whenClosed(response, socket, release);
    this.limitTime(length, response, socket);
  }

  /** Closes the connection if the client reads the response too slowly. */
  limitTime(length: number, response: Writable, socket: Duplex): void {
    const cancel = this.#clock.setTimer(this.#sendTimeoutMs + length / BYTES_PER_MS_MIN, () => socket.destroy());
    whenClosed(response, socket, cancel);
  }
}

function unread(): ProblemError {
  return new ProblemError("rate-limited", "too many responses are still unread", {}, RETRY_AFTER_MS);
}

/**
 * Calls `listener` once, when a request or response is done or its connection is gone. The message's own `close` event is not enough:
 * it may have fired already, and Node never emits it for an upload that was rejected early.
 */
export function whenClosed(message: Readable | Writable, socket: Duplex, listener: () => void): void {
  if (message.destroyed || socket.destroyed) {
    listener();
    return;
  }
  let isClosed = false;
  const close = (): void => {
    if (isClosed) return;
    isClosed = true;
    socket.off("close", close);
    listener();
  };
  message.once("close", close);
  // Each pipelined request adds listeners. API-18 bounds their number, so Node's leak warning would only be noise.
  socket.setMaxListeners(0).once("close", close);
}
