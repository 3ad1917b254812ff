import { endpointName } from "../../src/http/endpointNames.ts";
import type { CancelTimer, Clock } from "../../src/runtime/clock.ts";
import type { Logger } from "../../src/runtime/logger.ts";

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
const RECONNECT_FIRST_MS = 1_000;
const RECONNECT_MAX_MS = 60_000;
/** A connection that is silent for this long is closed. L1 produces a block every twelve seconds. */
const SILENCE_MS = 120_000;
const SUBSCRIBE = JSON.stringify({ jsonrpc: "2.0", id: 1, method: "eth_subscribe", params: ["newHeads"] });

/**
 * Subscribes to new L1 blocks over WebSockets. A notification only wakes the relayer early: it still queries all
 * endpoints and keeps polling. Dropped connections are reopened with backoff.
 */
export function watchHeads(options: HeadHintsOptions): HeadHints {
  const { urls, clock, onHead } = options;
  let hintedAt = Number.NEGATIVE_INFINITY;
  const hint = (): void => {
    const now = clock.monotonicMs();
    if (now - hintedAt < HINT_GAP_MS) return;
    hintedAt = now;
    onHead();
  };
  const connections = urls.map((url, index) => keepConnected(url, endpointName(url, index, urls), options, hint));
  return {
    close: () => {
      for (const close of connections) close();
    },
  };
}

/** Stays connected to a node until the returned function is called. */
function keepConnected(
  url: string,
  endpoint: string,
  { clock, logger }: HeadHintsOptions,
  hint: () => void,
): () => void {
  let [failures, isClosed] = [0, false];
  let socket: WebSocket | undefined;
  let cancel: CancelTimer = () => undefined;

  function connect(): void {
    const opened = new WebSocket(url);
    socket = opened;
    const resetIdleTimer = (): void => {
      cancel();
      cancel = clock.setTimer(SILENCE_MS, () => {
        opened.close();
        lost("silent");
      });
    };
    opened.addEventListener("open", () => {
      opened.send(SUBSCRIBE);
      resetIdleTimer();
    });
    opened.addEventListener("message", ({ data }) => {
      if (socket !== opened || typeof data !== "string" || !data.includes('"eth_subscription"')) return;
      if (failures > 0) logger.info("L1 WebSocket reconnected", { endpoint });
      failures = 0;
      resetIdleTimer();
      hint();
    });
    opened.addEventListener("close", () => {
      if (socket === opened) lost("closed");
    });
  }

  function lost(reason: string): void {
    if (isClosed) return;
    socket = undefined;
    cancel();
    if (failures === 0) logger.warn("L1 WebSocket lost, polling continues", { endpoint, reason });
    cancel = clock.setTimer(Math.min(RECONNECT_MAX_MS, RECONNECT_FIRST_MS * 2 ** Math.min(failures, 10)), connect);
    failures += 1;
  }

  connect();
  return () => {
    isClosed = true;
    cancel();
    socket?.close();
  };
}
