import { lstatSync, rmSync } from "node:fs";
import { createServer, connect as connectSocket, type Server, type Socket } from "node:net";
import { connect as connectTls, createServer as createTlsServer, type TLSSocket } from "node:tls";

import { readFrames, writeFrame } from "../../base/runtime/frames.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { certificateId, createIdentity, type TransportIdentity } from "../network/certificate.ts";
import { MESSAGE_BYTES_MAX, type Link, type LinkEvents } from "./remoteMessages.ts";

/**
 * A node connects to its remote signer over a Unix socket, protected by file permissions, or over TLS 1.3. With TLS,
 * both ends share one secret key, and each verifies that the other holds it.
 */
export type SignerAddress =
  { readonly path: string } | { readonly host: string; readonly port: number; readonly identity: TransportIdentity };

const HANDSHAKE_MS = 5_000;
/** The maximum number of pending handshakes. When it is exceeded, the oldest connection is closed. */
export const HANDSHAKES_MAX = 32;
/** The maximum number of connections to a Unix socket. */
const CONNECTIONS_MAX = 32;
/** The maximum number of bytes buffered for a peer that is not reading. */
const UNREAD_BYTES_MAX = 64 * MESSAGE_BYTES_MAX;
/** Only owner and group have access. The node may run as another user in the signer's group. */
const SOCKET_MASK = 0o117;

export class SignerAddressError extends Error {
  override readonly name = "SignerAddressError";
}

/** Parses `/path/of/a/socket` or `host:port`. The secret has 32 bytes. Throws `SignerAddressError`. */
export async function signerAddress(text: string, secret: Uint8Array | undefined): Promise<SignerAddress> {
  if (text.startsWith("/")) return { path: text };
  const url = URL.canParse(`tls://${text}`) ? new URL(`tls://${text}`) : undefined;
  if (url?.host !== text || url.port === "") {
    throw new SignerAddressError(`${text} is neither the path of a Unix socket nor host:port`);
  }
  if (secret === undefined) throw new SignerAddressError(`${text} requires a secret shared by the node and the signer`);
  const host = url.hostname.replace(/^\[|\]$/g, "");
  return { host, port: Number(url.port), identity: await createIdentity(secret) };
}

/** Opens a connection to the signer. Messages can be sent immediately, and any error closes it. */
export function connectToSigner(address: SignerAddress, events: LinkEvents): Link {
  if ("path" in address) return linkOf(connectSocket(address.path), events);
  const { host, port, identity } = address;
  const socket = connectTls({ host, port, servername: "", ...tlsOptions(identity) });
  // Nothing is sent before the key of the other end is verified.
  socket.cork();
  socket.once("secureConnect", () => {
    if (hasSameKey(socket, identity)) socket.uncork();
    else socket.destroy(new SignerAddressError("the signer uses a different secret"));
  });
  return linkOf(socket, events);
}

export interface SignerListener {
  close(): Promise<void>;
}

/** Rejects if the address cannot be used. */
export async function listenForNodes(
  address: SignerAddress,
  accept: (link: Link) => LinkEvents,
  logger: Logger,
): Promise<SignerListener> {
  const sockets = new Set<Socket>();
  const take = (socket: Socket): void => {
    const events: { current?: LinkEvents } = {};
    const link = linkOf(socket, {
      received: (bytes) => events.current?.received(bytes),
      closed: () => events.current?.closed(),
    });
    events.current = accept(link);
  };
  const server =
    "path" in address
      ? Object.assign(createServer(take), { maxConnections: CONNECTIONS_MAX })
      : tlsServer(address.identity, take, logger);
  server.on("connection", (socket) => {
    sockets.add(socket);
    socket.once("close", () => sockets.delete(socket));
  });
  await listen(server, address);
  return {
    close: () =>
      new Promise((resolve) => {
        server.close(() => {
          resolve();
        });
        for (const socket of sockets) socket.destroy();
      }),
  };
}

function tlsServer(identity: TransportIdentity, take: (socket: Socket) => void, logger: Logger): Server {
  const options = { ...tlsOptions(identity), requestCert: true, handshakeTimeout: HANDSHAKE_MS };
  /** Connections with a pending handshake, keyed by remote address, oldest first. */
  const handshakes = new Map<string, Socket>();
  const server = createTlsServer(options, (socket) => {
    handshakes.delete(endOf(socket));
    if (hasSameKey(socket, identity)) take(socket);
    else socket.destroy();
  });
  server.on("connection", (socket: Socket) => {
    const end = endOf(socket);
    const [oldest] = handshakes;
    if (oldest !== undefined && handshakes.size >= HANDSHAKES_MAX) {
      handshakes.delete(oldest[0]);
      oldest[1].destroy();
    }
    handshakes.set(end, socket);
    socket.once("close", () => {
      if (handshakes.get(end) === socket) handshakes.delete(end);
    });
  });
  server.on("tlsClientError", (error, socket) => {
    logger.debug("TLS handshake failed", { error });
    // Node does not close the socket after a handshake timeout.
    socket.destroy();
  });
  return server;
}

function endOf({ remoteAddress, remotePort }: Socket): string {
  return `${String(remoteAddress)} ${String(remotePort)}`;
}

/** The certificates are self-signed. TLS proves possession of the key, and `hasSameKey` compares it with ours. */
function tlsOptions({ privateKey, certificate }: TransportIdentity) {
  return { key: privateKey, cert: certificate, minVersion: "TLSv1.3", rejectUnauthorized: false } as const;
}

function hasSameKey(socket: TLSSocket, { id }: TransportIdentity): boolean {
  const certificate = socket.getPeerX509Certificate();
  return certificate !== undefined && certificateId(certificate) === id;
}

async function listen(server: Server, address: SignerAddress): Promise<void> {
  if ("path" in address && (await isStaleSocket(address.path))) rmSync(address.path);
  await new Promise<void>((resolve, reject) => {
    server.once("error", reject);
    if (!("path" in address)) {
      server.listen(address.port, address.host, resolve);
      return;
    }
    // The umask gives the socket its final permissions at creation, so other users never get a chance to connect.
    const before = process.umask(SOCKET_MASK);
    server.listen(address.path, resolve);
    process.umask(before);
  });
}

/** Returns whether the file is a stale socket left by a process that has exited. */
function isStaleSocket(path: string): Promise<boolean> {
  if (lstatSync(path, { throwIfNoEntry: false })?.isSocket() !== true) return Promise.resolve(false);
  return new Promise((resolve) => {
    const socket = connectSocket(path, () => {
      socket.destroy();
      resolve(false);
    });
    socket.once("error", () => {
      resolve(true);
    });
  });
}

function linkOf(socket: Socket, events: LinkEvents): Link {
  socket.setNoDelay(true);
  readFrames(socket, MESSAGE_BYTES_MAX, events.received);
  let reason: string | undefined;
  socket.on("error", (error) => {
    reason = error.message;
  });
  socket.once("close", () => {
    events.closed(reason);
  });
  return {
    send: (bytes) => {
      if (socket.writableLength > UNREAD_BYTES_MAX) socket.destroy(new Error("the peer has stopped reading"));
      if (!socket.destroyed) writeFrame(socket, bytes);
    },
    close: () => socket.destroy(),
  };
}
