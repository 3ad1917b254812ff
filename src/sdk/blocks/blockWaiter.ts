import type { Height } from "../../protocol/scalars.ts";
import type { Clock } from "../../runtime/clock.ts";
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
  const { clock, endpoints, openStream, pollMs } = options;
  const waiters = new Set<BlockWaiter>();
  const listeners = new Set<() => void>();
  let socket: StreamSocket | undefined;
  let next = 0;
  /** The latest announced height. The stream announces every height in order, starting with the one it was opened at. */
  let announced = -1n;

  function drop(): void {
    const dropped = socket;
    socket = undefined;
    dropped?.close();
  }

  function open(height: Height): void {
    const endpoint = endpoints[next % endpoints.length];
    next += 1;
    announced = height - 1n;
    if (openStream === undefined || endpoint === undefined) return;
    try {
      const opened = openStream(streamAddress(endpoint, height));
      socket = opened;
      opened.addEventListener("message", () => {
        if (socket !== opened) return;
        announced += 1n;
        for (const listener of listeners) listener();
      });
      for (const end of ["close", "error"] as const) {
        opened.addEventListener(end, () => {
          if (socket === opened) socket = undefined;
        });
      }
    } catch {
      socket = undefined;
    }
  }

  return () => {
    /** The last height that was announced while this waiter waited for it. */
    let believed: Height | undefined;
    /** The height of the previous wait, if that wait timed out without an announcement. */
    let missed: Height | undefined;

    const waiter: BlockWaiter = {
      wait: async (height, signal) => {
        // The missed block exists, but is still not announced: the stream hangs, or its endpoint is behind.
        if (missed !== undefined && missed < height && announced < missed) drop();
        if (socket === undefined) open(height);
        // The stream announced this height before, but there was no block.
        const isFalse = believed === height;
        const isAnnounced = (): boolean => !isFalse && announced >= height;
        if (!isAnnounced()) {
          await new Promise<void>((resolve) => {
            const done = (): void => {
              cancel();
              listeners.delete(listen);
              signal?.removeEventListener("abort", done);
              resolve();
            };
            const listen = (): void => {
              if (isAnnounced()) done();
            };
            const cancel = clock.setTimer(pollMs, done);
            listeners.add(listen);
            signal?.addEventListener("abort", done);
            if (signal?.aborted === true) done();
          });
        }
        if (isAnnounced()) believed = height;
        missed = isAnnounced() ? undefined : height;
      },
      close: () => {
        waiters.delete(waiter);
        if (waiters.size === 0) drop();
      },
    };
    waiters.add(waiter);
    return waiter;
  };
}
