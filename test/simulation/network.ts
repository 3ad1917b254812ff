import type { Random } from "../../src/base/runtime/random.ts";
import { KINDS } from "../../src/node/mesh/message.ts";
import {
  FIRST_RELEASE,
  type MessageHandler,
  type Offence,
  type Peer,
  type PeerChangeHandler,
  type PeerId,
  type SendResult,
  type Transport,
  type Versions,
} from "../../src/node/network/transport.ts";
import type { ProcessClock, Scheduler } from "./virtualTime.ts";

/** The network conditions, which the fault plan changes during a run. */
export interface LinkConditions {
  readonly delayMinMs: number;
  readonly delayMaxMs: number;
  /** Probabilities per message, from 0 to 1. */
  readonly loss: number;
  readonly duplication: number;
}

export const CALM: LinkConditions = { delayMinMs: 2, delayMaxMs: 30, loss: 0, duplication: 0 };

export interface NetworkCounts {
  sent: number;
  lost: number;
  duplicated: number;
  cut: number;
}

interface Endpoint {
  readonly self: PeerId;
  /** The process's side of a partition. */
  readonly side: string;
  readonly clock: ProcessClock;
  /** Undefined for the first release. */
  readonly versions: Versions | undefined;
  peers: readonly Peer[];
  handler: MessageHandler | undefined;
  onChange: PeerChangeHandler | undefined;
}

/** A penalty that a node has issued. A checker verifies that honest nodes are never penalized. */
export interface Complaint {
  readonly by: PeerId;
  readonly against: PeerId;
  readonly offence: Offence;
}

/**
 * Connects processes, and delays, reorders, drops, duplicates and blocks their messages as the seed dictates. It is
 * harsher than the `Transport` contract, because it never guarantees order.
 */
export class Network {
  readonly counts: NetworkCounts = { sent: 0, lost: 0, duplicated: 0, cut: 0 };
  readonly complaints: Complaint[] = [];
  conditions: LinkConditions = CALM;
  /** Directed cuts by "from>to". */
  readonly cuts = new Set<string>();
  /** While this is set, messages stay on their own side. This separates twins, which share an identity. */
  isSplit = false;
  /** Called with every sent message, whether or not it is delivered. */
  onSent: ((bytes: Uint8Array) => void) | undefined;
  /** Extra delay of a slow node, both ways. */
  readonly slowMs = new Map<PeerId, number>();
  /** Extra delay of one direction of one link, by "from>to". */
  readonly slowLinks = new Map<string, number>();
  readonly #scheduler: Scheduler;
  readonly #random: Random;
  /** Concurrent processes with the same key are twins. */
  readonly #endpoints = new Map<PeerId, Endpoint[]>();

  constructor(scheduler: Scheduler, random: Random) {
    this.#scheduler = scheduler;
    this.#random = random;
  }

  join(self: PeerId, clock: ProcessClock, side = "", versions?: Versions): Transport {
    const endpoint: Endpoint = { self, side, clock, versions, peers: [], handler: undefined, onChange: undefined };
    const others = (this.#endpoints.get(self) ?? []).filter((other) => other.clock.isAlive);
    this.#endpoints.set(self, [...others, endpoint]);
    return {
      self,
      setPeers: (peers) => {
        const before = new Set(endpoint.peers.map((peer) => peer.id));
        endpoint.peers = peers.filter((peer) => peer.id !== self);
        for (const { id } of endpoint.peers) if (!before.has(id)) this.#meet(endpoint, id);
      },
      send: (to, bytes) => this.#send(endpoint, to, bytes),
      onMessage: (handler) => {
        endpoint.handler = handler;
      },
      onPeerChange: (handler) => {
        endpoint.onChange = handler;
      },
      rest: () => undefined,
      penalize: (against, offence) => {
        if (this.complaints.length < 100_000) this.complaints.push({ by: self, against, offence });
      },
      peers: () =>
        this.#connectedTo(endpoint).map((id) => {
          const theirs = this.#alive(id)[0]?.versions;
          return { id, address: null, connected: true, lastDisconnect: null, ...(theirs && { versions: theirs }) };
        }),
      close: () => Promise.resolve(),
    };
  }

  /**
   * An HTTP request, subject to the same delays and partitions as messages. Resolves to undefined if there is no
   * response.
   */
  call<T>(
    from: PeerId,
    to: PeerId,
    { clock, signal }: { readonly clock: ProcessClock; readonly signal: AbortSignal },
    work: () => Promise<T> | undefined,
  ): Promise<T | undefined> {
    return new Promise((resolve) => {
      const answer = (value: T | undefined): void => {
        this.#scheduler.after(this.#delayMs(to, from), () => {
          if (clock.isAlive && !this.cuts.has(`${to}>${from}`)) resolve(value);
        });
      };
      signal.addEventListener("abort", () => {
        resolve(undefined);
      });
      this.#scheduler.after(this.#delayMs(from, to), () => {
        if (!this.cuts.has(`${from}>${to}`)) void (work() ?? Promise.resolve(undefined)).then(answer);
      });
    });
  }

  #alive(id: PeerId): Endpoint[] {
    return (this.#endpoints.get(id) ?? []).filter((endpoint) => endpoint.clock.isAlive);
  }

  /** Two processes are connected if both are running and either lists the other as a peer. */
  #connectedTo(endpoint: Endpoint): PeerId[] {
    const ids = new Set(endpoint.peers.map((peer) => peer.id));
    for (const [id, others] of this.#endpoints) {
      if (others.some((other) => other.clock.isAlive && other.peers.some((peer) => peer.id === endpoint.self)))
        ids.add(id);
    }
    ids.delete(endpoint.self);
    return [...ids].filter((id) => this.#alive(id).length > 0);
  }

  #meet(endpoint: Endpoint, id: PeerId): void {
    this.#scheduler.after(this.#delayMs(endpoint.self, id), () => {
      if (!endpoint.clock.isAlive) return;
      for (const other of this.#alive(id)) {
        other.onChange?.({ kind: "connected", id: endpoint.self });
        endpoint.onChange?.({ kind: "connected", id });
      }
    });
  }

  #delayMs(from: PeerId, to: PeerId): number {
    const { delayMinMs, delayMaxMs } = this.conditions;
    const slow = (this.slowMs.get(from) ?? 0) + (this.slowMs.get(to) ?? 0);
    const link = this.slowLinks.get(`${from}>${to}`) ?? 0;
    return delayMinMs + this.#random.fraction() * (delayMaxMs - delayMinMs) + slow + link;
  }

  #send(endpoint: Endpoint, to: PeerId, bytes: Uint8Array): SendResult {
    if (!endpoint.clock.isAlive) return { accepted: false, reason: "closed" };
    // Like the real transport, so that the sender can fall back on an older form.
    if (!this.#alive(to).every((theirs) => understands(theirs, bytes)))
      return { accepted: false, reason: "not-understood" };
    this.counts.sent += 1;
    this.onSent?.(bytes);
    const { loss, duplication } = this.conditions;
    if (this.#random.fraction() < loss) {
      this.counts.lost += 1;
      return { accepted: true };
    }
    const copies = this.#random.fraction() < duplication ? 2 : 1;
    this.counts.duplicated += copies - 1;
    for (let copy = 0; copy < copies; copy++) {
      this.#scheduler.after(this.#delayMs(endpoint.self, to), () => {
        this.#deliver(endpoint, to, bytes);
      });
    }
    return { accepted: true };
  }

  #deliver(from: Endpoint, to: PeerId, bytes: Uint8Array): void {
    if (this.cuts.has(`${from.self}>${to}`)) {
      this.counts.cut += 1;
      return;
    }
    for (const endpoint of this.#alive(to)) {
      // The peer may have restarted with an older release since.
      if (!understands(endpoint, bytes)) continue;
      if (!this.isSplit || endpoint.side === from.side) endpoint.handler?.(from.self, bytes.slice());
    }
  }
}

/** The first release lacks the newer kinds of message. Garbage of an unknown kind reaches everyone. */
function understands({ versions }: Endpoint, [kind = 0]: Uint8Array): boolean {
  return versions !== undefined || kind < FIRST_RELEASE.kinds || kind >= KINDS;
}
