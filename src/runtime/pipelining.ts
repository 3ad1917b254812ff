import type { RequestListener, Server } from "node:http";
import type { Duplex } from "node:stream";

/** How many requests of one connection may be unanswered. Browsers and the SDK send one at a time. */
export const PIPELINED_MAX = 4;
/** Tells llhttp to treat the rest of what was read as another protocol. */
const UPGRADE = 2;

/**
 * API-11: closes connections that pipeline too many requests. Node parses everything that it has read at once, so one
 * packet could otherwise start thousands of requests, whose responses then stay in memory until the client reads them.
 * Call this after adding the server's `request` listeners.
 */
export function limitPipelining(server: Server): void {
  const unanswered = new WeakMap<Duplex, number>();
  const count = (socket: Duplex, change: number): number => {
    const sum = (unanswered.get(socket) ?? 0) + change;
    unanswered.set(socket, sum);
    return sum;
  };
  const listeners = server.listeners("request") as RequestListener[];
  server.removeAllListeners("request").on("request", (request, response) => {
    const { socket } = request;
    if (count(socket, 1) > PIPELINED_MAX) {
      socket.destroy();
      stopParsing(socket);
      return;
    }
    response.once("close", () => count(socket, -1));
    for (const listener of listeners) listener(request, response);
  });
}

/**
 * Node keeps parsing what it has already read from a destroyed socket, and has no public way to stop. If a later version
 * drops this hook, the remaining requests are still ignored, only more slowly.
 */
function stopParsing(socket: Duplex): void {
  const { parser } = socket as { readonly parser?: { onIncoming: unknown } | null };
  if (parser) parser.onIncoming = (): number => UPGRADE;
}
