import { SEATS_MAX } from "../../protocol/Committee.ts";

declare const peerIdBrand: unique symbol;
/** An ed25519 transport key as 64 lower-case hexadecimal digits, without 0x. */
export type PeerId = string & { readonly [peerIdBrand]: "PeerId" };

const PEER_ID = /^[0-9a-f]{64}$/;

export class PeerIdError extends Error {
  override readonly name = "PeerIdError";
}

export function isPeerId(text: string): text is PeerId {
  return PEER_ID.test(text);
}

/** Throws `PeerIdError`. */
export function toPeerId(text: string): PeerId {
  if (!isPeerId(text)) throw new PeerIdError(`not an ed25519 key in lower-case hexadecimal: ${text.slice(0, 80)}`);
  return text;
}

export function peerIdFromKey(transportKey: Uint8Array): PeerId {
  return toPeerId(Buffer.from(transportKey).toString("hex"));
}

/** A node connects to the members of three committees. */
export const PEERS_MAX = 3 * SEATS_MAX;
/** The maximum message size, unless the options set a lower one. */
export const MESSAGE_BYTES_MAX = 40 * 1024 * 1024;
/** The maximum number of bytes queued for one peer. */
export const SEND_QUEUE_BYTES_MAX = 48 * 1024 * 1024;
/** The maximum number of messages queued for one peer. */
export const SEND_QUEUE_MESSAGES_MAX = 8192;

export interface Peer {
  readonly id: PeerId;
  /** Multiaddr text. Null if this node cannot connect to the peer, which may still connect to this node. */
  readonly address: string | null;
}

/** Messages of a higher priority are sent first. If there is no room for them, lower ones are dropped. */
export type Priority = "vote" | "block" | "bulk";
export const PRIORITIES: readonly Priority[] = ["vote", "block", "bulk"];

/** Why a message was not accepted. */
export type DropReason = "unknown-peer" | "not-connected" | "not-understood" | "too-large" | "queue-full" | "closed";

/** An accepted message is only queued locally. It is lost if the connection closes. */
export type SendResult = { readonly accepted: true } | { readonly accepted: false; readonly reason: DropReason };

/** Must return quickly, and must not throw. */
export type MessageHandler = (from: PeerId, bytes: Uint8Array) => void;

/** Why a connection ended or was refused. */
export type DisconnectReason =
  | "removed" // no longer in setPeers
  | "closed-by-us" // close()
  | "closed-by-peer"
  | "goodbye" // the peer is shutting down
  | "duplicate" // a second connection to the same peer
  | "wrong-genesis"
  | "wrong-version"
  | "wrong-key" // another peer answered at this address
  | "unknown-key" // not in setPeers
  | "banned"
  | "malformed" // sent an invalid frame
  | "oversize" // sent a frame or message that is too long
  | "handshake-timeout"
  | "handshake-failed"
  | "idle" // sent nothing, not even answers to pings
  | "stalled" // does not read
  | "unfinished" // its partial messages exceed the memory limit
  | "connection-cap" // too many connections from outside the committee, or from one member's address
  | "dial-failed"
  | "socket-error";

export type PeerChange =
  | { readonly kind: "connected"; readonly id: PeerId }
  | { readonly kind: "disconnected"; readonly id: PeerId; readonly reason: DisconnectReason };

export type PeerChangeHandler = (change: PeerChange) => void;

/** What a peer did wrong. `peerScore.ts` defines the penalties. */
export type Offence =
  | "unhandled-message" // our code threw an error
  | "malformed-message"
  | "invalid-signature"
  | "invalid-message"
  | "unrequested"
  | "slow-answer";

/** What a node says about itself when it connects. */
export interface Versions {
  readonly software: string;
  /** The newest protocol version that it can run. */
  readonly protocol: number;
  /** It understands the messages whose first byte is below this number. */
  readonly kinds: number;
}

/** The first release says nothing about itself, and is the only one that does not. */
export const FIRST_RELEASE: Versions = { software: "0.1.0", protocol: 1, kinds: 7 };

export interface PeerStatus {
  readonly id: PeerId;
  readonly address: string | null;
  readonly connected: boolean;
  readonly lastDisconnect: DisconnectReason | null;
  /** Absent while the peer is not connected, and for the first release. */
  readonly versions?: Versions;
}

/** `setPeers` was called with an invalid set, and the previous one still applies. */
export class PeerSetError extends Error {
  override readonly name = "PeerSetError";
}

/**
 * Sends messages to other members over authenticated connections. Messages of one priority arrive in order, and never twice. Any message
 * can be lost without notice.
 */
export interface Transport {
  readonly self: PeerId;
  /** Replaces the set of peers, and refuses connections from all others. `self` is ignored. Throws `PeerSetError`. */
  setPeers(peers: readonly Peer[]): void;
  send(to: PeerId, bytes: Uint8Array, priority: Priority): SendResult;
  /** Replaces the handler. Without one, messages are dropped. */
  onMessage(handler: MessageHandler): void;
  /** Replaces the handler. */
  onPeerChange(handler: PeerChangeHandler): void;
  /** Stops reading from a peer for a moment, so that TCP slows it down. */
  rest(peer: PeerId): void;
  /** Adds penalty points. A peer with too many is disconnected and banned for a while. */
  penalize(peer: PeerId, offence: Offence): void;
  peers(): readonly PeerStatus[];
  /** Closes all connections. Resolves when no socket or timer is left. */
  close(): Promise<void>;
}
