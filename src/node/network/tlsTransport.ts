import type { Socket, TcpNetConnectOpts } from "node:net";
import {
  connect as connectTls,
  createSecureContext,
  TLSSocket,
  type ConnectionOptions,
  type SecureContext,
} from "node:tls";

import { hashBytes, type Hash } from "../../base/crypto/hash.ts";
import { systemClock, type CancelTimer, type Clock } from "../../base/runtime/clock.ts";
import { codeOf } from "../../base/runtime/errors.ts";
import { silentLogger, type Logger } from "../../base/runtime/logger.ts";
import { systemRandom, type Random } from "../../base/runtime/random.ts";
import { backoffMs } from "../../base/runtime/retry.ts";
import { createIdentity, type TransportIdentity } from "./certificate.ts";
import { Connection, type ConnectionTimes } from "./connection.ts";
import { ALPN_PROTOCOL } from "./frame.ts";
import { formatAddress, parseAddress } from "./networkField.ts";
import { PeerBook, type PeerStats } from "./peerBook.ts";
import { Port, PORT_CAPS, type PortCaps } from "./port.ts";
import type { SendQueueOptions } from "./sendQueue.ts";
import {
  MESSAGE_BYTES_MAX,
  type DisconnectReason,
  type Peer,
  type PeerId,
  type Transport,
  type Versions,
} from "./transport.ts";

export interface TlsTransportOptions {
  /** The seed of the transport key, 32 bytes. */
  readonly seed: Uint8Array;
  /** Peers with a different genesis are refused. */
  readonly genesis: Hash;
  /** The multiaddr to listen on, or null for outbound connections only. */
  readonly listen: string | null;
  /** What this node tells its peers. Without it, the node behaves like the first release. */
  readonly versions?: Versions;
  readonly clock?: Clock;
  readonly random?: Random;
  readonly logger?: Logger;
  /** The longest message that a peer may send. */
  readonly messageBytesMax?: number;
  /** NET-4: the maximum number of frames read from one peer per second. */
  readonly framesPerSecondMax?: number;
  readonly queue?: SendQueueOptions;
  readonly times?: Partial<TlsTransportTimes>;
  readonly caps?: Partial<PortCaps>;
  /** NET-11: the limit on bytes in partially received messages, across all peers. */
  readonly unfinishedBytesMax?: number;
}

export interface TlsTransportTimes extends ConnectionTimes {
  readonly dialFirstMs: number;
  readonly dialMaxMs: number;
  /** How long the side with the greater key waits before dialling. The other side has usually connected by then. */
  readonly dialDelayMs: number;
}

const TIMES: TlsTransportTimes = {
  handshakeMs: 5_000,
  pingMs: 5_000,
  idleMs: 20_000,
  stallMs: 20_000,
  dialFirstMs: 200,
  dialMaxMs: 15_000,
  dialDelayMs: 250,
};

/**
 * This is far more than an honest member sends. Without a limit, one peer could keep the thread busy with pings alone.
 */
const FRAMES_PER_SECOND_MAX = 20_000;
const UNFINISHED_BYTES_MAX = 256 * 1024 * 1024;

const TICK_MS = 1_000;
/** A connection that lasts this long resets the dial backoff. */
const STABLE_MS = 5_000;

export class ListenError extends Error {
  override readonly name = "ListenError";
  readonly address: string;
  /** `EADDRINUSE`, `EACCES`, `EADDRNOTAVAIL`, ... */
  readonly code: string;

  constructor(address: string, cause: unknown) {
    const code = codeOf(cause) ?? "unknown";
    super(`cannot listen at ${address}: ${code}`, { cause });
    this.address = address;
    this.code = code;
  }
}

export interface TlsTransport extends Transport {
  /** The multiaddr on which this node listens, with the actual port. */
  readonly address: string | null;
  stats(): PeerStats;
}

interface Dial {
  attempts: number;
  cancel: CancelTimer | undefined;
  connection: Connection | undefined;
}

/** Opens a transport over TLS 1.3. Throws `ListenError`. */
export async function createTlsTransport(options: TlsTransportOptions): Promise<TlsTransport> {
  const identity = await createIdentity(options.seed);
  const node = new TlsNode(identity, options);
  if (options.listen !== null) await node.listen(options.listen);
  return node;
}

class TlsNode implements TlsTransport {
  readonly self: PeerId;
  readonly #genesis: Uint8Array;
  readonly #versions: Versions | undefined;
  readonly #alpn: Pick<ConnectionOptions, "ALPNProtocols">;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #logger: Logger;
  readonly #times: TlsTransportTimes;
  readonly #messageBytesMax: number;
  readonly #framesPerSecondMax: number;
  readonly #unfinishedBytesMax: number;
  readonly #book: PeerBook;
  readonly #context: SecureContext;
  readonly #dials = new Map<PeerId, Dial>();
  readonly #connections = new Set<Connection>();
  readonly #port: Port;
  #address: string | null = null;
  #cancelTick: CancelTimer;

  constructor(identity: TransportIdentity, options: TlsTransportOptions) {
    this.self = identity.id;
    this.#genesis = hashBytes(options.genesis);
    this.#versions = options.versions;
    const hasKinds = options.versions !== undefined;
    this.#alpn = hasKinds ? { ALPNProtocols: [ALPN_PROTOCOL] } : {};
    this.#clock = options.clock ?? systemClock;
    this.#random = options.random ?? systemRandom;
    this.#logger = options.logger ?? silentLogger;
    this.#times = { ...TIMES, ...options.times };
    this.#messageBytesMax = options.messageBytesMax ?? MESSAGE_BYTES_MAX;
    this.#framesPerSecondMax = options.framesPerSecondMax ?? FRAMES_PER_SECOND_MAX;
    this.#unfinishedBytesMax = options.unfinishedBytesMax ?? UNFINISHED_BYTES_MAX;
    this.#book = new PeerBook({ self: identity.id, clock: this.#clock, queue: options.queue ?? {}, hasKinds });
    this.#port = new Port({
      clock: this.#clock,
      logger: this.#logger,
      caps: { ...PORT_CAPS, ...options.caps },
      membersAt: (address) => this.#book.countAt(address),
      onConnection: (socket) => {
        this.#accept(socket);
      },
      onRefused: () => {
        this.#book.closed(undefined, undefined, "connection-cap");
      },
    });
    this.#context = createSecureContext({
      key: identity.privateKey,
      cert: identity.certificate,
      minVersion: "TLSv1.3",
      sigalgs: "ed25519",
    });
    this.#cancelTick = this.#clock.setTimer(TICK_MS, () => {
      this.#tick();
    });
  }

  get address(): string | null {
    return this.#address;
  }

  setPeers(peers: readonly Peer[]): void {
    this.#book.setPeers(peers);
    for (const [id, dial] of this.#dials) {
      if (this.#book.find(id) === undefined) {
        this.#dials.delete(id);
        dial.cancel?.();
        dial.connection?.close("removed");
      }
    }
    for (const peer of this.#book.unconnected()) this.#scheduleDial(peer.id);
  }

  send: Transport["send"] = (to, bytes, priority) => this.#book.send(to, bytes, priority);
  onMessage: Transport["onMessage"] = (handler) => {
    this.#book.onMessage(handler);
  };
  onPeerChange: Transport["onPeerChange"] = (handler) => {
    this.#book.onPeerChange(handler);
  };
  rest: Transport["rest"] = (peer) => {
    this.#book.rest(peer);
  };
  penalize: Transport["penalize"] = (peer, offence) => {
    this.#book.penalize(peer, offence);
  };
  peers: Transport["peers"] = () => this.#book.peers();
  stats: TlsTransport["stats"] = () => this.#book.stats();

  async listen(address: string): Promise<void> {
    const endpoint = parseAddress(address);
    try {
      const port = await this.#port.open(endpoint.host, endpoint.port);
      this.#address = formatAddress({ ...endpoint, port });
    } catch (error) {
      this.#cancelTick();
      throw new ListenError(address, error);
    }
  }

  async close(): Promise<void> {
    const isStopped = this.#port.close();
    this.#cancelTick();
    for (const dial of this.#dials.values()) dial.cancel?.();
    this.#dials.clear();
    const connections = [...this.#connections];
    this.#book.close();
    for (const connection of connections) connection.close("closed-by-us");
    await Promise.all(connections.map((connection) => connection.gone()));
    await isStopped;
  }

  #accept(socket: Socket): void {
    const secure = new TLSSocket(socket, {
      ...this.#alpn,
      isServer: true,
      secureContext: this.#context,
      requestCert: true,
      rejectUnauthorized: false,
    });
    this.#connect(secure, "inbound", undefined);
  }

  #connect(socket: TLSSocket, direction: "inbound" | "outbound", expected: PeerId | undefined): Connection {
    const connection = new Connection({
      socket,
      direction,
      clock: this.#clock,
      genesis: this.#genesis,
      versions: this.#versions,
      times: this.#times,
      messageBytesMax: this.#messageBytesMax,
      framesPerSecondMax: this.#framesPerSecondMax,
      refusal: (id) => (expected !== undefined && id !== expected ? "wrong-key" : this.#book.refusal(id)),
      onOpen: (opened, id) => {
        if (direction === "inbound") this.#book.cameFrom(id, socket.remoteAddress ?? "");
        this.#book.open(id, opened);
      },
      onMessage: (from, id, bytes) => {
        this.#book.received(id, from, bytes);
      },
      onClose: (closed, id, reason, isFromPeer) => {
        void closed.gone().then(() => this.#connections.delete(closed));
        this.#onClose(closed, id ?? expected, reason, isFromPeer);
      },
    });
    this.#connections.add(connection);
    return connection;
  }

  #onClose(connection: Connection, id: PeerId | undefined, reason: DisconnectReason, isFromPeer: boolean): void {
    const dial = id === undefined ? undefined : this.#dials.get(id);
    if (dial?.connection === connection) dial.connection = undefined;
    if (dial !== undefined && connection.ageMs() >= STABLE_MS) dial.attempts = 0;
    this.#logger.debug("connection ended", { peer: id, reason, direction: connection.direction });
    this.#book.closed(id, connection, reason, isFromPeer);
    if (id !== undefined) this.#scheduleDial(id);
  }

  #scheduleDial(id: PeerId): void {
    const peer = this.#book.find(id);
    if (this.#book.isClosed || peer === undefined || peer.address === null || this.#book.isConnected(id)) return;
    const dial = this.#dials.get(id) ?? { attempts: 0, cancel: undefined, connection: undefined };
    this.#dials.set(id, dial);
    if (dial.cancel !== undefined || dial.connection !== undefined) return;
    const { dialFirstMs, dialMaxMs, dialDelayMs } = this.#times;
    const pauseMs = backoffMs({ firstMs: dialFirstMs, maxMs: dialMaxMs }, dial.attempts);
    // Jitter keeps the nodes from all dialling at once after a network-wide restart.
    const waitMs = dial.attempts === 0 ? 0 : pauseMs * (0.5 + this.#random.fraction() / 2);
    dial.cancel = this.#clock.setTimer(waitMs + (this.self < id ? 0 : dialDelayMs), () => {
      dial.cancel = undefined;
      this.#dial(id, dial);
    });
  }

  #dial(id: PeerId, dial: Dial): void {
    const peer = this.#book.find(id);
    if (this.#book.isClosed || peer === undefined || peer.address === null || this.#book.isConnected(id)) return;
    dial.attempts++;
    if (this.#book.isBanned(id)) {
      this.#scheduleDial(id);
      return;
    }
    const { kind, host, port } = parseAddress(peer.address);
    const target: ConnectionOptions & TcpNetConnectOpts = {
      ...this.#alpn,
      host,
      port,
      family: kind === "ip6" ? 6 : 4,
      secureContext: this.#context,
      minVersion: "TLSv1.3",
      // The certificates are self-signed. `Connection` compares the key.
      rejectUnauthorized: false,
      servername: "",
    };
    const socket = connectTls(target);
    socket.once("lookup", (error: Error | null, resolved: string) => {
      if (error === null) this.#book.resolved(id, resolved);
    });
    dial.connection = this.#connect(socket, "outbound", id);
  }

  /** NET-11: many peers together could exhaust memory, even if each stays within its own limit. */
  #dropUnfinished(): void {
    const held = [...this.#connections]
      .map((connection) => ({ connection, ...connection.unfinished() }))
      .filter(({ bytes }) => bytes > 0);
    let bytes = held.reduce((sum, each) => sum + each.bytes, 0);
    for (const each of held.sort((a, b) => a.sinceMs - b.sinceMs)) {
      if (bytes <= this.#unfinishedBytesMax) return;
      each.connection.close("unfinished");
      bytes -= each.bytes;
    }
  }

  #tick(): void {
    for (const connection of this.#connections) connection.tick();
    this.#dropUnfinished();
    for (const peer of this.#book.unconnected()) this.#scheduleDial(peer.id);
    this.#cancelTick = this.#clock.setTimer(TICK_MS, () => {
      this.#tick();
    });
  }
}
