import { endpointName } from "../../src/base/http/endpointNames.ts";
import type { CancelTimer, Clock } from "../../src/base/runtime/clock.ts";
import type { Logger } from "../../src/base/runtime/logger.ts";
import { backoffMs, type Backoff } from "../../src/base/runtime/retry.ts";

export interface HeadHintsOptions {
  /** `ws://` or `wss://` addresses of L1 nodes. */
  readonly urls: readonly string[];
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called when a node announces a block, at most once every `HINT_GAP_MS`. */
  readonly onHead: () => void;
}

export interface HeadHints {
  close(): void;
}

/** Several nodes announce the same block, and a node may send any number of messages. */
export const HINT_GAP_MS = 100;
const RECONNECT: Backoff = { firstMs: 1_000, maxMs: 60_000 };
/** A connection that is silent for this long is closed. L1 produces a block every twelve seconds. */
const SILENCE_MS = 120_000;
const SUBSCRIBE = JSON.stringify({ jsonrpc: "2.0", id: 1, method: "eth_subscribe", params: ["newHeads"] });

/**
 * Subscribes to new L1 blocks over WebSockets. A notification only wakes the relayer early: it still queries all
 * endpoints and keeps polling. Dropped connections are reopened with backoff.
 */
export function watchHeads(options: HeadHintsOptions): HeadHints {
  const { urls, clock, logger, onHead } = options;
  let hintedAt = Number.NEGATIVE_INFINITY;
  const hint = (): void => {
    const now = clock.monotonicMs();
    if (now - hintedAt < HINT_GAP_MS) return;
    hintedAt = now;
    onHead();
  };
  const subscriptions = urls.map(
    (url, index) => new Subscription(url, endpointName(url, index, urls), { clock, logger, onHead: hint }),
  );
  return {
    close: () => {
      for (const subscription of subscriptions) subscription.close();
    },
  };
}

/** Stays connected to one node until it is closed. */
class Subscription {
  readonly #url: string;
  /** Its name in logs, which has no secrets. */
  readonly #endpoint: string;
  readonly #options: Omit<HeadHintsOptions, "urls">;
  #socket: WebSocket | undefined;
  #failures = 0;
  #isClosed = false;
  /** Cancels the only timer, which waits for silence while there is a socket, and for the next attempt otherwise. */
  #cancel: CancelTimer = () => undefined;

  constructor(url: string, endpoint: string, options: Omit<HeadHintsOptions, "urls">) {
    this.#url = url;
    this.#endpoint = endpoint;
    this.#options = options;
    this.#connect();
  }

  close(): void {
    this.#isClosed = true;
    this.#cancel();
    this.#socket?.close();
  }

  #connect(): void {
    const { logger, onHead } = this.#options;
    const socket = new WebSocket(this.#url);
    this.#socket = socket;
    socket.addEventListener("open", () => {
      socket.send(SUBSCRIBE);
      this.#watchForSilence(socket);
    });
    socket.addEventListener("message", ({ data }) => {
      if (this.#socket !== socket || typeof data !== "string" || !data.includes('"eth_subscription"')) return;
      if (this.#failures > 0) logger.info("L1 WebSocket reconnected", { endpoint: this.#endpoint });
      this.#failures = 0;
      this.#watchForSilence(socket);
      onHead();
    });
    socket.addEventListener("close", () => {
      if (this.#socket === socket) this.#lost("closed");
    });
  }

  #watchForSilence(socket: WebSocket): void {
    this.#cancel();
    this.#cancel = this.#options.clock.setTimer(SILENCE_MS, () => {
      socket.close();
      this.#lost("silent");
    });
  }

  #lost(reason: string): void {
    if (this.#isClosed) return;
    const { clock, logger } = this.#options;
    this.#socket = undefined;
    this.#cancel();
    if (this.#failures === 0) logger.warn("L1 WebSocket lost, polling continues", { endpoint: this.#endpoint, reason });
    this.#failures += 1;
    this.#cancel = clock.setTimer(backoffMs(RECONNECT, this.#failures), () => this.#connect());
  }
}
