import type { TLSSocket } from "node:tls";

import { equalBytes } from "../../base/codec/hex.ts";
import type { CancelTimer, Clock } from "../../base/runtime/clock.ts";
import { certificateId } from "./certificate.ts";
import {
  ALPN_PROTOCOL,
  decodeGoodbye,
  decodeHello,
  encodeFragmentHeader,
  encodeFrame,
  encodeGoodbye,
  encodeHello,
  FRAGMENT_BYTES,
  FRAME,
  FrameParser,
  MessageAssembler,
  PROTOCOL_VERSION,
  type Frame,
  type Unfinished,
} from "./frame.ts";
import type { SendQueue } from "./sendQueue.ts";
import type { DisconnectReason, PeerId, Versions } from "./transport.ts";

export interface ConnectionTimes {
  readonly handshakeMs: number;
  readonly pingMs: number;
  readonly idleMs: number;
  readonly stallMs: number;
}

export interface ConnectionOptions {
  readonly socket: TLSSocket;
  readonly direction: "inbound" | "outbound";
  readonly clock: Clock;
  readonly genesis: Uint8Array;
  /** Undefined if this side does not offer ALPN. */
  readonly versions: Versions | undefined;
  readonly times: ConnectionTimes;
  /** The longest message that the peer may send. */
  readonly messageBytesMax: number;
  /** NET-4: the maximum number of frames read per second. */
  readonly framesPerSecondMax: number;
  /** Returns the reason to reject a peer with this key, or undefined to accept it. */
  readonly refusal: (id: PeerId) => DisconnectReason | undefined;
  /** Called after the handshake. `sendFrom` must not be called earlier. */
  readonly onOpen: (connection: Connection, id: PeerId) => void;
  readonly onMessage: (connection: Connection, id: PeerId, bytes: Uint8Array) => void;
  /**
   * Always the last callback. `id` is undefined if the peer never authenticated. `isFromPeer` means that the peer sent
   * the reason.
   */
  readonly onClose: (
    connection: Connection,
    id: PeerId | undefined,
    reason: DisconnectReason,
    isFromPeer: boolean,
  ) => void;
}

/** The limit on bytes buffered in the socket, where more urgent messages can no longer overtake them. */
const SOCKET_BYTES_MAX = 4 * FRAGMENT_BYTES;
/** Up to this length, copying a fragment behind its header is cheaper than writing the two separately. */
const JOINED_BYTES_MAX = 2_048;
/** How long `rest` stops reading. */
const REST_MS = 20;
/** How long a connection stops reading from a peer that has sent too many frames. */
const FLOOD_REST_MS = 1_000;
/** How long a closing socket may take to send its goodbye. */
const GOODBYE_MS = 500;

type State = "handshake" | "hello" | "open" | "closed";

/** A TLS connection to a peer. */
export class Connection {
  readonly direction: "inbound" | "outbound";
  #id: PeerId | undefined;
  readonly #options: ConnectionOptions;
  readonly #socket: TLSSocket;
  readonly #clock: Clock;
  readonly #parser = new FrameParser();
  readonly #assembler = new MessageAssembler();
  #state: State = "handshake";
  #isConnected: boolean;
  #peerMessageBytesMax = 0;
  #peerVersions: Versions | undefined;
  #frames = 0;
  #openedMs: number | undefined;
  #receivedMs: number;
  #progressMs: number;
  #pingedMs: number;
  #isResting = false;
  #queue: SendQueue | undefined;
  readonly #onWritten = (): void => {
    this.#progressMs = this.#clock.monotonicMs();
    this.#pump();
  };
  #cancelHandshake: CancelTimer | undefined;
  #cancelRest: CancelTimer | undefined;

  constructor(options: ConnectionOptions) {
    this.#options = options;
    this.#socket = options.socket;
    this.#clock = options.clock;
    this.direction = options.direction;
    this.#isConnected = options.direction === "inbound";
    const now = this.#clock.monotonicMs();
    this.#receivedMs = now;
    this.#progressMs = now;
    this.#pingedMs = now;
    this.#cancelHandshake = this.#clock.setTimer(options.times.handshakeMs, () => {
      this.close("handshake-timeout");
    });
    this.#socket.setNoDelay(true);
    this.#socket.once(options.direction === "inbound" ? "secure" : "secureConnect", () => {
      this.#onSecure();
    });
    this.#socket.on("data", (chunk: Buffer) => {
      this.#onData(chunk);
    });
    this.#socket.once("connect", () => {
      this.#isConnected = true;
    });
    this.#socket.on("error", () => {
      this.close(this.#state === "handshake" ? this.#handshakeFault() : "socket-error");
    });
    this.#socket.on("close", () => {
      this.close(this.#state === "handshake" ? this.#handshakeFault() : "closed-by-peer");
    });
  }

  /** The longest message that the peer accepts. */
  get peerMessageBytesMax(): number {
    return this.#peerMessageBytesMax;
  }

  /** Undefined if the peer runs the first release. */
  get peerVersions(): Versions | undefined {
    return this.#peerVersions;
  }

  /** Milliseconds since the handshake, or 0 before it. */
  ageMs(): number {
    return this.#openedMs === undefined ? 0 : this.#clock.monotonicMs() - this.#openedMs;
  }

  /** The partially received messages. */
  unfinished(): Unfinished {
    return this.#assembler.unfinished();
  }

  /** Sends the queued messages. Call it again after queuing more. */
  sendFrom(queue: SendQueue): void {
    this.#queue = queue;
    this.#pump();
  }

  /** Called once a second. Pings the peer, and disconnects if it has stopped responding or reading. */
  tick(): void {
    this.#frames = 0;
    if (this.#state !== "open") return;
    const now = this.#clock.monotonicMs();
    const { times } = this.#options;
    // The peer cannot be blamed for silence while this node has paused reading.
    if (this.#isResting) this.#receivedMs = now;
    if (!this.#socket.writableNeedDrain) this.#progressMs = now;
    if (now - this.#receivedMs > times.idleMs) this.close("idle");
    else if (now - this.#progressMs > times.stallMs) this.close("stalled");
    else if (now - this.#pingedMs >= times.pingMs && !this.#socket.writableNeedDrain) {
      this.#pingedMs = now;
      this.#socket.write(encodeFrame(FRAME.ping));
    }
  }

  /** Closes the connection, and sends the reason to the peer if possible. */
  close(reason: DisconnectReason): void {
    if (this.#state === "closed") return;
    const isSecure = this.#state !== "handshake";
    this.#state = "closed";
    this.#cancelHandshake?.();
    this.#cancelRest?.();
    const socket = this.#socket;
    if (isSecure && socket.writable && !socket.writableNeedDrain && reason !== "closed-by-peer") {
      const cancel = this.#clock.setTimer(GOODBYE_MS, () => socket.destroy());
      socket.once("close", cancel);
      // A paused socket would never see the peer close its side.
      socket.resume();
      socket.end(encodeGoodbye(reason === "closed-by-us" ? "goodbye" : reason));
    } else {
      socket.destroy();
    }
    this.#options.onClose(this, this.#id, reason, false);
  }

  /** Resolves when the socket is closed. */
  gone(): Promise<void> {
    if (this.#socket.closed) return Promise.resolve();
    return new Promise((resolve) => this.#socket.once("close", resolve));
  }

  #onSecure(): void {
    if (this.#state !== "handshake") return;
    const certificate = this.#socket.getPeerX509Certificate();
    const id = certificate === undefined ? undefined : certificateId(certificate);
    if (id === undefined) {
      this.close("handshake-failed");
      return;
    }
    this.#state = "hello";
    const { genesis, messageBytesMax, refusal } = this.#options;
    const reason = refusal(id);
    if (reason !== undefined) {
      this.close(reason);
      return;
    }
    this.#id = id;
    this.#socket.write(
      encodeHello({ version: PROTOCOL_VERSION, genesis, messageBytesMax, versions: this.#agreedVersions() }),
    );
  }

  /** This node's versions, if the two sides have agreed to exchange them. */
  #agreedVersions(): Versions | undefined {
    return this.#socket.alpnProtocol === ALPN_PROTOCOL ? this.#options.versions : undefined;
  }

  #onData(chunk: Buffer): void {
    if (this.#state === "closed") return;
    this.#receivedMs = this.#clock.monotonicMs();
    let frames = 0;
    const fault = this.#parser.push(chunk, (frame) => {
      frames++;
      this.#onFrame(frame);
      return this.#isListening();
    });
    // Every chunk costs at least one frame, even if it does not complete one.
    this.#frames += Math.max(1, frames);
    if (fault !== undefined) this.close(fault);
    else if (this.#frames > this.#options.framesPerSecondMax) this.#pause(FLOOD_REST_MS);
  }

  #handshakeFault(): DisconnectReason {
    return this.#isConnected ? "handshake-failed" : "dial-failed";
  }

  #isListening(): boolean {
    return this.#state !== "closed";
  }

  /** Stops reading for a moment. */
  rest(): void {
    this.#pause(REST_MS);
  }

  #pause(waitMs: number): void {
    if (this.#state === "closed" || this.#isResting) return;
    this.#isResting = true;
    this.#socket.pause();
    this.#cancelRest = this.#clock.setTimer(waitMs, () => {
      this.#isResting = false;
      this.#socket.resume();
    });
  }

  #onFrame(frame: Frame): void {
    // NET-13: a later release may have added this type.
    if (frame.type > FRAME.goodbye && this.#peerVersions !== undefined) return;
    if (this.#state === "hello") this.#onHello(frame);
    else if (this.#state !== "open") this.close("malformed");
    else if (frame.type === FRAME.message) this.#onFragment(frame.body);
    else if (frame.type === FRAME.goodbye) this.#onGoodbye(frame.body);
    else if (frame.body.length > 0 || (frame.type !== FRAME.ping && frame.type !== FRAME.pong)) this.close("malformed");
    // A peer that sends pings and does not read must not fill the socket with pongs.
    else if (frame.type === FRAME.ping && !this.#socket.writableNeedDrain) this.#socket.write(encodeFrame(FRAME.pong));
  }

  #onHello(frame: Frame): void {
    if (frame.type === FRAME.goodbye) {
      this.#onGoodbye(frame.body);
      return;
    }
    const hello =
      frame.type === FRAME.hello ? decodeHello(frame.body, this.#agreedVersions() !== undefined) : undefined;
    if (hello === undefined) this.close("malformed");
    else if (hello.version !== PROTOCOL_VERSION) this.close("wrong-version");
    else if (!equalBytes(hello.genesis, this.#options.genesis)) this.close("wrong-genesis");
    else {
      this.#state = "open";
      this.#cancelHandshake?.();
      this.#peerMessageBytesMax = hello.messageBytesMax;
      this.#peerVersions = hello.versions;
      this.#openedMs = this.#clock.monotonicMs();
      if (this.#id !== undefined) this.#options.onOpen(this, this.#id);
    }
  }

  #onFragment(body: Uint8Array): void {
    const assembled = this.#assembler.push(body, this.#options.messageBytesMax, this.#receivedMs);
    if (assembled.kind === "more" || this.#id === undefined) return;
    if (assembled.kind !== "message") this.close(assembled.kind);
    else if (!this.#isOfLaterKind(assembled.bytes)) this.#options.onMessage(this, this.#id, assembled.bytes);
  }

  /** NET-13: such a message would count as malformed, and two of them get a peer banned. */
  #isOfLaterKind([kind = 0]: Uint8Array): boolean {
    return this.#peerVersions !== undefined && kind >= (this.#options.versions?.kinds ?? Infinity);
  }

  #onGoodbye(body: Uint8Array): void {
    this.#state = "closed";
    this.#cancelHandshake?.();
    this.#cancelRest?.();
    this.#socket.destroy();
    this.#options.onClose(this, this.#id, decodeGoodbye(body), true);
  }

  #pump(): void {
    const queue = this.#queue;
    if (queue === undefined || this.#state !== "open") return;
    while (this.#socket.writableLength < SOCKET_BYTES_MAX) {
      const fragment = queue.take(FRAGMENT_BYTES);
      if (fragment === undefined) return;
      if (fragment.bytes.length <= JOINED_BYTES_MAX) {
        this.#socket.write(Buffer.concat([encodeFragmentHeader(fragment), fragment.bytes]), this.#onWritten);
        continue;
      }
      this.#socket.cork();
      this.#socket.write(encodeFragmentHeader(fragment));
      this.#socket.write(fragment.bytes, this.#onWritten);
      this.#socket.uncork();
    }
  }
}
