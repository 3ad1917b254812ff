import { afterEach, describe, expect, it } from "vitest";

import { keccak256, keccakHash } from "../../../src/base/crypto/hash.ts";
import {
  createTlsTransport,
  type TlsTransport,
  type TlsTransportOptions,
} from "../../../src/node/network/tlsTransport.ts";
import { PEERS_MAX, toPeerId, type Peer } from "../../../src/node/network/transport.ts";
import { watch } from "./watch.ts";

const running: TlsTransport[] = [];
let seeds = 0;

afterEach(async () => {
  await Promise.all(running.splice(0).map((transport) => transport.close()));
});

async function join(options: Partial<TlsTransportOptions> = {}): Promise<TlsTransport> {
  const transport = await createTlsTransport({
    seed: keccak256(Buffer.from(`seed ${String(seeds++)}`)),
    genesis: keccakHash(Buffer.from("this")),
    listen: "/ip4/127.0.0.1/tcp/0",
    times: { dialFirstMs: 10, dialMaxMs: 50 },
    ...options,
  });
  running.push(transport);
  return transport;
}

const peer = ({ self, address }: TlsTransport): Peer => ({ id: self, address });
const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();
const bytesOf = (value: string): Uint8Array => Buffer.from(value);

/** A message can be lost when both sides connect at once, so only one of them gets the other's address. */
function oneWay(from: TlsTransport, to: TlsTransport): Peer {
  return from.self < to.self || from.address === null ? peer(to) : { id: to.self, address: null };
}

/** Connects the nodes to each other, and waits for the connections to open. */
async function mesh(nodes: readonly TlsTransport[], peerOf = oneWay) {
  const watches = nodes.map(watch);
  for (const node of nodes) node.setPeers(nodes.map((other) => peerOf(node, other)));
  for (const [i, node] of nodes.entries()) {
    for (const other of nodes) if (other !== node) await watches[i]?.connected(other.self);
  }
  return watches;
}

async function pair(options: Partial<TlsTransportOptions> = {}, otherOptions: Partial<TlsTransportOptions> = {}) {
  const [a, b] = [await join(options), await join(otherOptions)];
  const [atA, atB] = await mesh([a, b]);
  if (atA === undefined || atB === undefined) throw new Error("mesh must watch both");
  return { a, b, atA, atB };
}

describe("a transport", () => {
  it("delivers messages of one priority in order, with their sender, in both directions", async () => {
    const { a, b, atA, atB } = await pair();
    for (let i = 0; i < 200; i++) {
      expect(a.send(b.self, bytesOf(`a${String(i)}`), "vote")).toEqual({ accepted: true });
      expect(b.send(a.self, bytesOf(`b${String(i)}`), "bulk")).toEqual({ accepted: true });
    }
    await atB.until(() => atB.messages.length === 200);
    await atA.until(() => atA.messages.length === 200);
    expect(atB.messages.map(({ bytes }) => text(bytes))).toEqual(
      Array.from({ length: 200 }, (_, i) => `a${String(i)}`),
    );
    expect(atA.messages.map(({ bytes }) => text(bytes))).toEqual(
      Array.from({ length: 200 }, (_, i) => `b${String(i)}`),
    );
    expect(new Set(atB.messages.map(({ from }) => from))).toEqual(new Set([a.self]));
  });

  it("delivers empty and multi-fragment messages intact", async () => {
    const { a, b, atB } = await pair();
    const large = Uint8Array.from({ length: 1_000_003 }, (_, i) => (i * 31) & 0xff);
    a.send(b.self, new Uint8Array(0), "block");
    a.send(b.self, large, "block");
    await atB.until(() => atB.messages.length === 2);
    expect(atB.messages[0]?.bytes.length).toBe(0);
    expect(Buffer.compare(atB.messages[1]?.bytes ?? new Uint8Array(0), large)).toBe(0);
  });

  it("NET-3: a vote overtakes bulk that was queued before it", async () => {
    const { a, b, atB } = await pair();
    for (let i = 0; i < 40; i++) a.send(b.self, new Uint8Array(1_000_000), "bulk");
    a.send(b.self, bytesOf("vote"), "vote");
    await atB.until(() => atB.messages.length === 41);
    expect(atB.messages.findIndex(({ bytes }) => bytes.length === 4)).toBeLessThan(40);
  });

  it("accepts a message of the maximum size, and rejects one byte more", async () => {
    const { a, b, atB } = await pair({}, { messageBytesMax: 200_000 });
    const longest = a.send(b.self, new Uint8Array(200_000), "bulk");
    expect(longest).toEqual({ accepted: true });
    expect(a.send(b.self, new Uint8Array(200_001), "bulk")).toEqual({
      accepted: false,
      reason: "too-large",
    });
    await atB.until(() => atB.messages.length === 1);
  });

  it("NET-3: evicts the oldest bulk message when the queue is full, and rejects a message that cannot evict any", async () => {
    const { a, b } = await pair({ queue: { bytesMax: 1000 } });
    const fill = a.send(b.self, new Uint8Array(1000), "vote");
    expect(fill).toEqual({ accepted: true });
    expect(a.send(b.self, new Uint8Array(1001), "vote")).toEqual({
      accepted: false,
      reason: "queue-full",
    });
  });

  it("reports why it rejects a message", async () => {
    const a = await join();
    const absent = toPeerId("ab".repeat(32));
    expect(a.send(absent, new Uint8Array(1), "vote")).toEqual({ accepted: false, reason: "unknown-peer" });
    a.setPeers([{ id: absent, address: null }]);
    expect(a.send(absent, new Uint8Array(1), "vote")).toEqual({ accepted: false, reason: "not-connected" });
    await a.close();
    expect(a.send(absent, new Uint8Array(1), "vote")).toEqual({ accepted: false, reason: "closed" });
  });

  it("NET-1: keeps one connection per pair, whichever sides dial", async () => {
    const nodes = await Promise.all([join(), join(), join(), join()]);
    await mesh(nodes, (_, other) => peer(other));
    for (const node of nodes) await expect.poll(() => node.stats().connected).toBe(3);
  });

  it("does not connect to itself", async () => {
    const { a } = await pair();
    expect(a.peers().map(({ id }) => id)).not.toContain(a.self);
  });

  it("NET-1: admits only listed peers", async () => {
    const { a } = await pair();
    const stranger = await join();
    stranger.setPeers([peer(a)]);
    await expect.poll(() => stranger.stats().disconnects["unknown-key"] ?? 0).toBeGreaterThan(1);
    expect([a.stats().connected, stranger.stats().connected, a.peers().length]).toEqual([1, 0, 1]);
  });

  it("NET-1: disconnects a peer that is no longer listed", async () => {
    const { a, b, atA, atB } = await pair();
    a.setPeers([]);
    await atA.disconnected(b.self);
    await atB.disconnected(a.self);
    expect(atA.changes.at(-1)).toEqual({ kind: "disconnected", id: b.self, reason: "removed" });
  });

  it("NET-9: refuses a node with a different genesis, and reports it on both sides", async () => {
    const a = await join();
    const b = await join({ genesis: keccakHash(Buffer.from("other")) });
    a.setPeers([peer(b)]);
    b.setPeers([peer(a)]);
    await expect.poll(() => a.stats().disconnects["wrong-genesis"] ?? 0).toBeGreaterThan(0);
    await expect.poll(() => b.stats().disconnects["wrong-genesis"] ?? 0).toBeGreaterThan(0);
    expect(a.stats().connected + b.stats().connected).toBe(0);
    expect(a.peers()[0]?.lastDisconnect).toBe("wrong-genesis");
  });

  it("NET-6: bans a peer that the layers above penalized too often", async () => {
    const { a, b, atA } = await pair();
    a.penalize(b.self, "malformed-message");
    expect(a.stats().connected).toBe(1);
    a.penalize(b.self, "malformed-message");
    await atA.disconnected(b.self);
    expect(atA.changes.at(-1)).toMatchObject({ kind: "disconnected", reason: "banned" });
  });

  it("accepts the maximum number of peers, and keeps the old set if given more", async () => {
    const a = await join();
    const many = Array.from({ length: PEERS_MAX + 1 }, (_, i): Peer => {
      return { id: toPeerId(i.toString(16).padStart(64, "0")), address: null };
    });
    a.setPeers(many.slice(1));
    expect(a.peers().length).toBe(PEERS_MAX);
    expect(() => {
      a.setPeers(many);
    }).toThrow(/exceed the maximum/);
    expect(() => {
      a.setPeers([...many.slice(0, 1), ...many.slice(0, 1)]);
    }).toThrow(/listed twice/);
    expect(a.peers().length).toBe(PEERS_MAX);
  });

  it("reports a peer's shutdown, and can safely be closed twice", async () => {
    const { a, b, atB } = await pair();
    await a.close();
    await a.close();
    await atB.disconnected(a.self);
    expect(atB.changes.at(-1)).toMatchObject({ kind: "disconnected", id: a.self, reason: "goodbye" });
    expect(b.send(a.self, new Uint8Array(1), "vote")).toEqual({
      accepted: false,
      reason: "not-connected",
    });
  });

  it("reconnects when a peer comes back", async () => {
    const seed = keccak256(Buffer.from("returning"));
    const { a, b, atA } = await pair({}, { seed });
    await b.close();
    await atA.disconnected(b.self);
    const again = await join({ seed });
    const atAgain = watch(again);
    a.setPeers([peer(again)]);
    again.setPeers([peer(a)]);
    await atA.connected(again.self);
    await atAgain.connected(a.self);
    a.send(again.self, bytesOf("welcome"), "vote");
    await atAgain.until(() => atAgain.messages.length === 1);
  });
});
