import type { Clock } from "../../base/runtime/clock.ts";
import { Notifier } from "../../base/runtime/notifier.ts";
import { timeLimit } from "../../base/runtime/timeLimit.ts";
import type { Height } from "../../protocol/scalars.ts";
import { streamAddress } from "../transport/endpoints.ts";

/** The part of `WebSocket` that the SDK uses. */
export interface StreamSocket {
  addEventListener(type: "message" | "close" | "error", listener: () => void): void;
  close(): void;
}

export type OpenStream = (url: string) => StreamSocket;

export interface BlockWaiterOptions {
  readonly endpoints: readonly string[];
  /** Undefined if there are no WebSockets, so the client has to poll. */
  readonly openStream: OpenStream | undefined;
  readonly clock: Clock;
  /** Polling interval when no stream is available. */
  readonly pollMs: number;
}

/**
 * Waits for new blocks. The stream is only a hint that a block exists. The block itself is fetched and verified as usual, so a
 * false announcement costs at most a wasted request.
 */
export interface BlockWaiter {
  /** Resolves when there may be a block at `height`: the stream announced it, or `pollMs` passed. */
  wait(height: Height, signal?: AbortSignal): Promise<void>;
  close(): void;
}

/** Returns a factory for waiters that share one stream. */
export function createBlockWaiters(options: BlockWaiterOptions): () => BlockWaiter {
  const stream = new SharedStream(options);
  return () => new StreamWaiter(stream);
}

/** A stream from one endpoint at a time. It is opened on demand, and closed when its last user leaves. */
class SharedStream {
  readonly #options: BlockWaiterOptions;
  readonly #users = new Set<BlockWaiter>();
  readonly #announcements = new Notifier();
  #socket: StreamSocket | undefined;
  #turn = 0;
  #announced = -1n;

  constructor(options: BlockWaiterOptions) {
    this.#options = options;
  }

  /** The latest announced height. The stream announces every height in order, starting with the one it was opened at. */
  get announced(): bigint {
    return this.#announced;
  }

  join(user: BlockWaiter): void {
    this.#users.add(user);
  }

  leave(user: BlockWaiter): void {
    this.#users.delete(user);
    if (this.#users.size === 0) this.drop();
  }

  /** Connects to the next endpoint, unless the stream is open already. */
  open(height: Height): void {
    if (this.#socket !== undefined) return;
    const { endpoints, openStream } = this.#options;
    const endpoint = endpoints[this.#turn++ % endpoints.length];
    this.#announced = height - 1n;
    if (openStream === undefined || endpoint === undefined) return;
    try {
      this.#listenTo(openStream(streamAddress(endpoint, height)));
    } catch {
      this.#socket = undefined;
    }
  }

  drop(): void {
    const dropped = this.#socket;
    this.#socket = undefined;
    dropped?.close();
  }

  /** Checks `isDone` after each announcement, for at most `pollMs`. */
  async until(isDone: () => boolean, signal: AbortSignal | undefined): Promise<void> {
    const limit = timeLimit(this.#options.clock, this.#options.pollMs, signal);
    while (!isDone() && !limit.signal.aborted) await this.#announcements.wait({ signal: limit.signal });
    limit.end();
  }

  #listenTo(socket: StreamSocket): void {
    this.#socket = socket;
    socket.addEventListener("message", () => {
      if (this.#socket !== socket) return;
      this.#announced += 1n;
      this.#announcements.notify();
    });
    for (const end of ["close", "error"] as const) {
      socket.addEventListener(end, () => {
        if (this.#socket === socket) this.#socket = undefined;
      });
    }
  }
}

/** Remembers how the stream has served one reader, to notice when it lies or hangs. */
class StreamWaiter implements BlockWaiter {
  readonly #stream: SharedStream;
  /** The last height that was announced while this waiter waited for it. */
  #believed: Height | undefined;
  /** The height of the previous wait, if that wait timed out without an announcement. */
  #missed: Height | undefined;

  constructor(stream: SharedStream) {
    this.#stream = stream;
    stream.join(this);
  }

  async wait(height: Height, signal?: AbortSignal): Promise<void> {
    const stream = this.#stream;
    // The missed block exists, but is still not announced: the stream hangs, or its endpoint is behind.
    if (this.#missed !== undefined && this.#missed < height && stream.announced < this.#missed) stream.drop();
    stream.open(height);
    // The stream announced this height before, but there was no block.
    const isFalse = this.#believed === height;
    const isAnnounced = (): boolean => !isFalse && stream.announced >= height;
    if (!isAnnounced()) await stream.until(isAnnounced, signal);
    if (isAnnounced()) this.#believed = height;
    this.#missed = isAnnounced() ? undefined : height;
  }

  close(): void {
    this.#stream.leave(this);
  }
}
