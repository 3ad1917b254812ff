import type { IncomingMessage, Server } from "node:http";
import type { Duplex } from "node:stream";

/** How many requests of one connection may be unanswered. Browsers and the SDK send one at a time. */
export const PIPELINED_MAX = 4;
/** A body may arrive in this many pieces, and in one more for every `PIECE_BYTES`. */
export const PIECES_MAX = 256;
const PIECE_BYTES = 128;
/** Tells llhttp to treat the rest of what was read as another protocol. */
const UPGRADE = 2;

/**
 * API-18: closes connections that pipeline too many requests, or send a body in tiny pieces. Node parses everything that
 * it has read at once, before any rate limit applies, and each request or piece takes time and memory.
 * Call this after adding the server's `request` listeners. Parsing cannot be stopped inside a body, so tiny pieces still
 * cost up to one read's worth of time. `onTinyPieces` lets the caller keep their sender away.
 */
export function limitParsing(server: Server, onTinyPieces?: (socket: Duplex) => void): void {
  const unanswered = new WeakMap<Duplex, number>();
  const count = (socket: Duplex, change: number): number => {
    const sum = (unanswered.get(socket) ?? 0) + change;
    unanswered.set(socket, sum);
    return sum;
  };
  const listeners = server.listeners("request");
  server.removeAllListeners("request").on("request", (request, response) => {
    const { socket } = request;
    if (count(socket, 1) > PIPELINED_MAX) {
      socket.destroy();
      stopParsing(socket);
      return;
    }
    limitPieces(request, onTinyPieces);
    response.once("close", () => {
      count(socket, -1);
      // Node would discard the rest of the body, however long it is, and its pieces could no longer be counted.
      if (!request.complete && request.headers["transfer-encoding"] !== undefined) socket.destroy();
    });
    for (const listener of listeners) Reflect.apply(listener, server, [request, response]);
  });
  // Node would answer these requests itself, so they would not be counted.
  Object.assign(server, { requireHostHeader: false });
  server.on("checkExpectation", (request, response) => server.emit("request", request, response));
}

function limitPieces(request: IncomingMessage, onTinyPieces?: (socket: Duplex) => void): void {
  const push = request.push.bind(request);
  let left = PIECES_MAX;
  request.push = (piece: Uint8Array | null): boolean => {
    left += (piece?.length ?? 0) / PIECE_BYTES - 1;
    if (left >= 0) return push(piece);
    if (!request.socket.destroyed) onTinyPieces?.(request.socket);
    request.socket.destroy();
    return false;
  };
}

/**
 * Node keeps parsing what it has already read from a destroyed socket, and has no public way to stop. If a later version
 * drops this hook, the remaining requests are still ignored, only more slowly.
 */
function stopParsing(socket: Duplex): void {
  if ("parser" in socket && socket.parser instanceof Object)
    Object.assign(socket.parser, { onIncoming: () => UPGRADE });
}
