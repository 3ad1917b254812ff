import { addressGroup } from "../../base/http/addressGroup.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import { parseAddress } from "./networkField.ts";
import { isBanned, NO_SCORE, penalize, type PeerScore, type TransportOffence } from "./peerScore.ts";
import { SendQueue, QueuedBytes, type SendQueueOptions } from "./sendQueue.ts";
import {
  FIRST_RELEASE,
  PEERS_MAX,
  PeerSetError,
  type DisconnectReason,
  type DropReason,
  type MessageHandler,
  type Offence,
  type Peer,
  type PeerChangeHandler,
  type PeerId,
  type PeerStatus,
  type Priority,
  type SendResult,
  type Versions,
} from "./transport.ts";

export interface Link {
  readonly direction: "inbound" | "outbound";
  /** The longest message that the peer accepts. */
  readonly peerMessageBytesMax: number;
  /** Undefined if the peer runs the first release. */
  readonly peerVersions?: Versions | undefined;
  ageMs(): number;
  sendFrom(queue: SendQueue): void;
  /** Stops reading for a moment. */
  rest(): void;
  /** Closes the connection, which calls `PeerBook.closed`. */
  close(reason: DisconnectReason): void;
}

export interface PeerStats {
  readonly connected: number;
  readonly queuedBytes: number;
  /** Accepted messages that were later dropped, to make room for more urgent ones or because the connection closed. */
  readonly evicted: number;
  /** Connections that ended or were refused, by reason. */
  readonly disconnects: Readonly<Partial<Record<DisconnectReason, number>>>;
}

export interface PeerBookOptions {
  readonly self: PeerId;
  readonly clock: Clock;
  readonly queue: SendQueueOptions;
  /** Whether the first byte of a message is its kind, which the peer must know. */
  readonly hasKinds?: boolean;
}

interface Entry {
  peer: Peer;
  /** The group of `peer.address`, or its DNS name until that is resolved. */
  listedAt: string | undefined;
  /** The group of the address from which the peer last connected. */
  cameFrom: string | undefined;
  readonly queue: SendQueue;
  link: Link | undefined;
  lastDisconnect: DisconnectReason | undefined;
  score: PeerScore;
}

/** The limit on queued bytes across all peers. Votes are exempt. */
export const QUEUED_BYTES_MAX = 256 * 1024 * 1024;
/**
 * Two connections within this window mean that both sides dialled at once, so both must keep the same one. A later
 * second connection means that the peer has lost the first.
 */
const SIMULTANEOUS_MS = 10_000;

/** The peers, their connections and their queues. NET-1: only keys in `setPeers` get a connection, and only one each. */
export class PeerBook {
  readonly #options: PeerBookOptions;
  readonly #entries = new Map<PeerId, Entry>();
  readonly #waiting = new QueuedBytes();
  readonly #disconnects: Partial<Record<DisconnectReason, number>> = {};
  #evicted = 0;
  #isClosed = false;
  #onMessage: MessageHandler = () => undefined;
  #onPeerChange: PeerChangeHandler = () => undefined;

  constructor(options: PeerBookOptions) {
    this.#options = options;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  onMessage(handler: MessageHandler): void {
    this.#onMessage = handler;
  }

  onPeerChange(handler: PeerChangeHandler): void {
    this.#onPeerChange = handler;
  }

  /** The peers that have an address, but no connection. */
  unconnected(): Peer[] {
    return [...this.#entries.values()].flatMap(({ peer, link }) =>
      peer.address !== null && link === undefined ? [peer] : [],
    );
  }

  find(id: PeerId): Peer | undefined {
    return this.#entries.get(id)?.peer;
  }

  isConnected(id: PeerId): boolean {
    return this.#entries.get(id)?.link !== undefined;
  }

  setPeers(peers: readonly Peer[]): void {
    const others = peers.filter((peer) => peer.id !== this.#options.self);
    assertPeers(others);
    const named = new Set(others.map((peer) => peer.id));
    for (const [id, entry] of [...this.#entries]) {
      if (named.has(id)) continue;
      entry.link?.close("removed");
      this.#evicted += entry.queue.evicted;
      this.#entries.delete(id);
    }
    for (const peer of others) {
      const entry = this.#entries.get(peer.id) ?? this.#enter(peer);
      if (entry.peer.address !== peer.address) entry.listedAt = hostOf(peer);
      entry.peer = peer;
    }
  }

  /** Called when the DNS name of a peer is resolved. */
  resolved(id: PeerId, host: string): void {
    const entry = this.#entries.get(id);
    if (entry !== undefined) entry.listedAt = addressGroup(host);
  }

  /** Called when a peer has authenticated on a connection from `host`. */
  cameFrom(id: PeerId, host: string): void {
    const entry = this.#entries.get(id);
    if (entry !== undefined) entry.cameFrom = addressGroup(host);
  }

  /** How many peers have this address, or last connected from it. */
  countAt(address: string): number {
    let count = 0;
    for (const { listedAt, cameFrom } of this.#entries.values()) {
      if (listedAt === address || cameFrom === address) count++;
    }
    return count;
  }

  send(to: PeerId, bytes: Uint8Array, priority: Priority): SendResult {
    const entry = this.#entries.get(to);
    const reason = this.#dropReason(entry, bytes, priority);
    if (reason !== undefined) return { accepted: false, reason };
    entry?.link?.sendFrom(entry.queue);
    return { accepted: true };
  }

  /** Returns the reason to reject a peer with this key, or undefined to accept it. */
  refusal(id: PeerId): DisconnectReason | undefined {
    if (this.#isClosed) return "goodbye";
    if (!this.#entries.has(id)) return "unknown-key";
    return this.isBanned(id) ? "banned" : undefined;
  }

  isBanned(id: PeerId): boolean {
    const entry = this.#entries.get(id);
    return entry !== undefined && isBanned(entry.score, this.#options.clock.monotonicMs());
  }

  /** Called after the handshake. Keeps either this link or an existing one. */
  open(id: PeerId, link: Link): void {
    const entry = this.#entries.get(id);
    const refusal = this.refusal(id);
    if (entry === undefined || refusal !== undefined) {
      link.close(refusal ?? "unknown-key");
      return;
    }
    const known = entry.link;
    if (known !== undefined && !this.#isPreferred(id, link, known)) {
      link.close("duplicate");
      return;
    }
    entry.link = link;
    entry.queue.rewind();
    if (known === undefined) this.#onPeerChange({ kind: "connected", id });
    else known.close("duplicate");
    if (entry.link === link) link.sendFrom(entry.queue);
  }

  /**
   * Called when any link closes. `id` is undefined if the peer never authenticated. A reason that the peer sent
   * (`isFromPeer`) is a complaint about this node, so the peer is not penalized for it.
   */
  closed(id: PeerId | undefined, link: Link | undefined, reason: DisconnectReason, isFromPeer = false): void {
    this.#disconnects[reason] = (this.#disconnects[reason] ?? 0) + 1;
    const entry = id === undefined ? undefined : this.#entries.get(id);
    if (id === undefined || entry === undefined) return;
    if (entry.link !== link || link === undefined) {
      if (entry.link === undefined) entry.lastDisconnect = reason;
      return;
    }
    entry.link = undefined;
    entry.lastDisconnect = reason;
    entry.queue.clear();
    if (!isFromPeer && reason === "malformed") this.#punish(entry, "malformed-frame");
    if (!isFromPeer && reason === "oversize") this.#punish(entry, "oversize");
    this.#onPeerChange({ kind: "disconnected", id, reason });
  }

  received(id: PeerId, link: Link, bytes: Uint8Array): void {
    if (this.#entries.get(id)?.link === link) this.#onMessage(id, bytes);
  }

  rest(id: PeerId): void {
    this.#entries.get(id)?.link?.rest();
  }

  penalize(id: PeerId, offence: Offence): void {
    const entry = this.#entries.get(id);
    if (entry === undefined) return;
    this.#punish(entry, offence);
    if (this.isBanned(id)) entry.link?.close("banned");
  }

  peers(): PeerStatus[] {
    return [...this.#entries.values()].map(({ peer, link, lastDisconnect = null }) => {
      const versions = link?.peerVersions;
      return {
        id: peer.id,
        address: peer.address,
        connected: link !== undefined,
        lastDisconnect,
        ...(versions && { versions }),
      };
    });
  }

  stats(): PeerStats {
    const entries = [...this.#entries.values()];
    return {
      connected: entries.filter((entry) => entry.link !== undefined).length,
      queuedBytes: entries.reduce((sum, entry) => sum + entry.queue.bytes, 0),
      evicted: entries.reduce((sum, entry) => sum + entry.queue.evicted, this.#evicted),
      disconnects: { ...this.#disconnects },
    };
  }

  /** Closes all connections, and refuses new ones. */
  close(): void {
    this.#isClosed = true;
    for (const entry of [...this.#entries.values()]) entry.link?.close("closed-by-us");
  }

  #dropReason(entry: Entry | undefined, bytes: Uint8Array, priority: Priority): DropReason | undefined {
    if (this.#isClosed) return "closed";
    if (entry === undefined) return "unknown-peer";
    if (entry.link === undefined) return "not-connected";
    // NET-12: the first release bans a peer for two messages that it does not know.
    const { kinds } = entry.link.peerVersions ?? FIRST_RELEASE;
    if (this.#options.hasKinds === true && (bytes[0] ?? 0) >= kinds) return "not-understood";
    if (bytes.length > entry.link.peerMessageBytesMax) return "too-large";
    if (priority !== "vote" && !this.#makeRoom(entry, bytes)) return "queue-full";
    return entry.queue.push(bytes, priority) ? undefined : "queue-full";
  }

  /**
   * NET-3: when the shared limit is reached, the peer with the longest queue is disconnected. If that peer is the
   * recipient, the message is dropped instead.
   */
  #makeRoom(entry: Entry, message: Uint8Array): boolean {
    if (this.#waiting.bytesWith(message) <= QUEUED_BYTES_MAX) return true;
    let fullest = entry;
    for (const each of this.#entries.values()) if (each.queue.bytes > fullest.queue.bytes) fullest = each;
    if (fullest !== entry) fullest.link?.close("stalled");
    return fullest !== entry;
  }

  #enter(peer: Peer): Entry {
    const entry: Entry = {
      peer,
      listedAt: hostOf(peer),
      cameFrom: undefined,
      queue: new SendQueue({ ...this.#options.queue, waiting: this.#waiting }),
      link: undefined,
      lastDisconnect: undefined,
      score: NO_SCORE,
    };
    this.#entries.set(peer.id, entry);
    return entry;
  }

  /**
   * NET-5: after a simultaneous dial, both sides keep the connection that the smaller id opened. Otherwise, the newer
   * connection wins.
   */
  #isPreferred(id: PeerId, link: Link, known: Link): boolean {
    if (known.ageMs() > SIMULTANEOUS_MS || link.direction === known.direction) return true;
    return link.direction === (this.#options.self < id ? "outbound" : "inbound");
  }

  #punish(entry: Entry, offence: Offence | TransportOffence): void {
    entry.score = penalize(entry.score, offence, this.#options.clock.monotonicMs());
  }
}

function hostOf({ address }: Peer): string | undefined {
  return address === null ? undefined : addressGroup(parseAddress(address).host);
}

function assertPeers(peers: readonly Peer[]): void {
  if (peers.length > PEERS_MAX) {
    throw new PeerSetError(`${String(peers.length)} peers exceed the maximum of ${String(PEERS_MAX)}`);
  }
  const ids = new Set<PeerId>();
  for (const { id, address } of peers) {
    if (ids.has(id)) throw new PeerSetError(`${id} is listed twice`);
    ids.add(id);
    if (address === null) continue;
    try {
      parseAddress(address);
    } catch (error) {
      throw new PeerSetError(`${id}: ${messageOf(error)}`);
    }
  }
}
