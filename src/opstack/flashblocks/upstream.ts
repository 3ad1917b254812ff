import { WebSocket } from "ws";

import { requestTo, withoutSecrets } from "../../base/http/httpAddress.ts";
import { sleep, type Clock } from "../../base/runtime/clock.ts";
import { codeOf, messageOf } from "../../base/runtime/errors.ts";
import { backoffMs, type Backoff } from "../../base/runtime/retry.ts";
import { isAborted } from "../../base/runtime/timeLimit.ts";
import { MESSAGE_BYTES_MAX } from "./subblock.ts";

export const RECONNECT: Backoff = { firstMs: 100, maxMs: 2_000 };
/** A connection is replaced if nothing arrives for this long, not even the response to a ping. */
export const SILENCE_MS = 10_000;

export interface UpstreamPorts {
  /** May contain credentials. */
  readonly url: string;
  readonly clock: Clock;
  readonly opened: () => void;
  /** Called when the other end responds to a ping. */
  readonly answered: () => void;
  readonly received: (message: Buffer) => void;
  /** Called when a connection ends or cannot be made. The reason contains no secrets. */
  readonly lost: (reason: string) => void;
}

/** Stays connected to the sequencer's stream until the signal aborts. */
export async function followUpstream(ports: UpstreamPorts, signal: AbortSignal): Promise<void> {
  let failures = 0;
  const received = (message: Buffer): void => {
    failures = 0;
    ports.received(message);
  };
  while (!isAborted(signal)) {
    const reason = await connect({ ...ports, received }, signal);
    if (isAborted(signal)) return;
    ports.lost(withoutSecrets(reason, ports.url));
    failures += 1;
    await sleep(ports.clock, backoffMs(RECONNECT, failures), signal);
  }
}

/** Resolves to the reason why the connection ended. */
function connect(ports: UpstreamPorts, signal: AbortSignal): Promise<string> {
  const { url: address, clock, opened, answered, received } = ports;
  const { url, headers } = requestTo(address);
  const socket = new WebSocket(url, { headers, maxPayload: MESSAGE_BYTES_MAX, perMessageDeflate: false });
  return new Promise((resolve) => {
    let cancel = (): void => undefined;
    const end = (reason: string): void => {
      cancel();
      signal.removeEventListener("abort", stop);
      socket.removeAllListeners("message").removeAllListeners("pong").terminate();
      resolve(reason);
    };
    const stop = (): void => end("the sidecar is stopping");
    const heard = (): void => {
      cancel();
      cancel = clock.setTimer(SILENCE_MS / 2, () => {
        if (socket.readyState === WebSocket.OPEN) socket.ping();
        cancel = clock.setTimer(SILENCE_MS / 2, () => end(`no response for ${String(SILENCE_MS / 1_000)} s`));
      });
    };
    heard();
    signal.addEventListener("abort", stop, { once: true });
    socket.on("open", opened);
    socket.on("pong", () => {
      heard();
      answered();
    });
    socket.on("message", (data) => {
      heard();
      if (Buffer.isBuffer(data)) received(data);
    });
    // If a name has several addresses, the error has a code but no message.
    socket.on("error", (error) => end(messageOf(error) || (codeOf(error) ?? error.name)));
    socket.on("close", () => end("it closed the connection"));
  });
}
