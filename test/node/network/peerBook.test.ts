import { describe, expect, it } from "vitest";

import type { Clock } from "../../../src/base/runtime/clock.ts";
import { PeerBook, QUEUED_BYTES_MAX, type Link } from "../../../src/node/network/peerBook.ts";
import type { SendQueue } from "../../../src/node/network/sendQueue.ts";
import { toPeerId, type DisconnectReason, type PeerChange, type PeerId } from "../../../src/node/network/transport.ts";

const LOW = toPeerId("11".repeat(32));
const HIGH = toPeerId("ee".repeat(32));

/** One node's peer book, with a manual clock. */
function node(self: PeerId) {
  const time = { nowMs: 0 };
  const clock: Clock = { monotonicMs: () => time.nowMs, wallMs: () => 0, setTimer: () => () => undefined };
  const book = new PeerBook({ self, clock, queue: { bytesMax: QUEUED_BYTES_MAX } });
  const changes: PeerChange[] = [];
  book.onPeerChange((change) => changes.push(change));
  const other = self === LOW ? HIGH : LOW;
  book.setPeers([{ id: other, address: null }]);

  function link(direction: Link["direction"]) {
    const openedMs = time.nowMs;
    const sent: number[] = [];
    let closed: DisconnectReason | undefined;
    const made = {
      direction,
      peerMessageBytesMax: 100,
      ageMs: () => time.nowMs - openedMs,
      rest: () => undefined,
      sendFrom: (queue: SendQueue) => {
        if (closed !== undefined) return;
        for (let next = queue.take(100); next !== undefined; next = queue.take(100)) sent.push(next.bytes.length);
      },
      close: (reason: DisconnectReason) => {
        if (closed !== undefined) return;
        closed = reason;
        book.closed(other, made, reason);
      },
    };
    return { made, sent, reason: () => closed };
  }
  return { book, time, changes, other, link };
}

describe("peer book", () => {
  for (const self of [LOW, HIGH]) {
    for (const first of ["inbound", "outbound"] as const) {
      const winner = self === LOW ? "outbound" : "inbound";
      const side = self === LOW ? "smaller" : "greater";
      it(`NET-5: after a simultaneous dial, the ${side} id keeps the ${winner} connection (${first} first)`, () => {
        const { book, link, changes, other } = node(self);
        const a = link(first);
        const b = link(first === "inbound" ? "outbound" : "inbound");
        book.open(other, a.made);
        book.open(other, b.made);
        const [kept, lost] = a.made.direction === winner ? [a, b] : [b, a];
        expect([kept.reason(), lost.reason()]).toEqual([undefined, "duplicate"]);
        expect(book.send(other, new Uint8Array(7), "vote")).toEqual({ accepted: true });
        expect([kept.sent, lost.sent]).toEqual([[7], []]);
        // The upper layers see one connect and no disconnect.
        expect(changes.map(({ kind }) => kind)).toEqual(["connected"]);
      });
    }
  }

  it("NET-5: a later connection from either side replaces the older one, which the peer has lost", () => {
    for (const direction of ["inbound", "outbound"] as const) {
      const { book, link, other, time, changes } = node(LOW);
      const old = link("outbound");
      book.open(other, old.made);
      time.nowMs = 10_000;
      const early = link("inbound");
      book.open(other, early.made);
      expect(early.reason()).toBe("duplicate");
      time.nowMs = 10_001;
      const late = link(direction);
      book.open(other, late.made);
      expect([old.reason(), late.reason()]).toEqual(["duplicate", undefined]);
      expect(changes.length).toBe(1);
    }
  });

  it("drops and counts queued messages when the last connection closes", () => {
    const { book, link, other, changes } = node(LOW);
    const stuck = link("outbound");
    stuck.made.sendFrom = () => undefined;
    book.open(other, stuck.made);
    book.send(other, new Uint8Array(7), "bulk");
    expect(book.stats()).toMatchObject({ queuedBytes: 7, evicted: 0 });
    book.setPeers([]);
    expect(stuck.reason()).toBe("removed");
    expect(book.stats()).toMatchObject({ queuedBytes: 0, evicted: 1 });
    expect(changes.map(({ kind }) => kind)).toEqual(["connected", "disconnected"]);
  });

  /** Three connected peers that do not read, and their disconnect reasons. */
  function stuckPeers() {
    const { book } = node(LOW);
    const ids = [2, 3, 4].map((digit) => toPeerId(String(digit).repeat(64)));
    book.setPeers(ids.map((id) => ({ id, address: null })));
    const reasons: Partial<Record<PeerId, DisconnectReason>> = {};
    for (const id of ids) {
      const stuck: Link = {
        direction: "inbound",
        peerMessageBytesMax: QUEUED_BYTES_MAX,
        ageMs: () => 0,
        sendFrom: () => undefined,
        rest: () => undefined,
        close: (reason) => {
          reasons[id] = reason;
          book.closed(id, stuck, reason);
        },
      };
      book.open(id, stuck);
    }
    return { book, reasons, ids: ids as [PeerId, PeerId, PeerId] };
  }

  it("NET-3: stalled peers share a memory limit, and the one with the longest queue is disconnected", () => {
    const { book, reasons, ids } = stuckPeers();
    const [greedy, modest, late] = ids;
    const piece = (): Uint8Array => new Uint8Array(QUEUED_BYTES_MAX / 4);
    for (const to of [greedy, greedy, modest, modest])
      expect(book.send(to, piece(), "bulk")).toEqual({ accepted: true });
    expect(book.send(greedy, piece(), "bulk")).toEqual({ accepted: false, reason: "queue-full" });
    expect(book.send(greedy, Uint8Array.of(1), "vote")).toEqual({ accepted: true });
    expect(book.send(late, piece(), "bulk")).toEqual({ accepted: true });
    expect(reasons).toEqual({ [greedy]: "stalled" });
    expect(book.stats().queuedBytes).toBeLessThanOrEqual(QUEUED_BYTES_MAX);
  });

  it("NET-3: a broadcast is counted once, and disconnects no one", () => {
    const { book, reasons, ids } = stuckPeers();
    const shards = new Uint8Array(QUEUED_BYTES_MAX / 2);
    for (const id of ids) expect(book.send(id, shards, "block")).toEqual({ accepted: true });
    expect(reasons).toEqual({});
    // Its memory is released once it has left the last queue.
    book.setPeers([{ id: ids[0], address: null }]);
    expect(book.send(ids[0], new Uint8Array(QUEUED_BYTES_MAX / 2), "block")).toEqual({ accepted: true });
    expect(book.send(ids[0], Uint8Array.of(1), "block")).toEqual({ accepted: false, reason: "queue-full" });
  });

  it("NET-8: recognizes a peer by its resolved DNS name, and by the address that it last connected from", () => {
    const { book, other } = node(LOW);
    const known = (...hosts: string[]): number[] => hosts.map((host) => book.countAt(host));
    book.setPeers([{ id: other, address: "/dns4/validator.example/tcp/1" }]);
    book.resolved(other, "10.0.0.1");
    book.cameFrom(other, "10.0.0.2");
    expect(known("10.0.0.1", "10.0.0.2", "10.0.0.3")).toEqual([1, 1, 0]);
    book.cameFrom(other, "10.0.0.3");
    book.setPeers([{ id: other, address: "/dns4/validator.example/tcp/1" }]);
    expect(known("10.0.0.1", "10.0.0.2", "10.0.0.3")).toEqual([1, 0, 1]);
    book.setPeers([{ id: other, address: "/ip4/10.0.0.4/tcp/1" }]);
    expect(known("10.0.0.1", "10.0.0.3", "10.0.0.4")).toEqual([0, 1, 1]);
    book.setPeers([]);
    expect(known("10.0.0.3", "10.0.0.4")).toEqual([0, 0]);
  });

  it("NET-6: transport offences are penalized like those reported by the upper layers", () => {
    const { book, link, other } = node(LOW);
    for (const reason of ["malformed", "oversize"] as const) {
      const bad = link("outbound");
      book.open(other, bad.made);
      bad.made.close(reason);
    }
    expect(book.isBanned(other)).toBe(true);
    expect(book.refusal(other)).toBe("banned");
  });

  it("ignores messages from a rejected connection", () => {
    const { book, link, other } = node(LOW);
    let received = 0;
    book.onMessage(() => received++);
    const kept = link("outbound");
    book.open(other, kept.made);
    book.received(other, link("inbound").made, new Uint8Array(1));
    expect(received).toBe(0);
    book.received(other, kept.made, new Uint8Array(1));
    expect(received).toBe(1);
  });
});
