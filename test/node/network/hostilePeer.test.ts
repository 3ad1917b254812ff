import "reflect-metadata";
import { connect, type Socket } from "node:net";
import { connect as connectTls, createSecureContext, type TLSSocket } from "node:tls";

import * as x509 from "@peculiar/x509";
import { afterEach, describe, expect, it } from "vitest";

import { freePorts } from "../../../localnet/ports.ts";
import { ed25519KeyOf } from "../../../src/base/crypto/ed25519.ts";
import { hashBytes, keccak256, keccakHash } from "../../../src/base/crypto/hash.ts";
import { createIdentity, type TransportIdentity } from "../../../src/node/network/certificate.ts";
import {
  encodeFragmentHeader,
  encodeFrame,
  encodeGoodbye,
  encodeHello,
  FRAGMENT_BYTES,
  FRAME,
  FRAME_BODY_BYTES_MAX,
  PROTOCOL_VERSION,
} from "../../../src/node/network/frame.ts";
import { parseAddress } from "../../../src/node/network/networkField.ts";
import {
  createTlsTransport,
  ListenError,
  type TlsTransport,
  type TlsTransportOptions,
} from "../../../src/node/network/tlsTransport.ts";
import { peerIdFromKey, type DisconnectReason, type Peer } from "../../../src/node/network/transport.ts";
import { skippingClock, type SkippingClock } from "../../support/skippingClock.ts";
import { until } from "../../support/until.ts";
import { watch } from "./watch.ts";

const GENESIS = keccakHash(Buffer.from("genesis"));
const seedOf = (name: string): Uint8Array => keccak256(Buffer.from(name));
const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

async function join(name: string, options: Partial<TlsTransportOptions> = {}): Promise<TlsTransport> {
  const transport = await createTlsTransport({
    seed: seedOf(name),
    genesis: GENESIS,
    listen: "/ip4/127.0.0.1/tcp/0",
    ...options,
    times: { dialFirstMs: 10, dialMaxMs: 50, ...options.times },
  });
  closers.push(() => transport.close());
  return transport;
}

const named = (transport: TlsTransport): Peer => {
  return { id: transport.self, address: transport.address };
};

const ended = (transport: TlsTransport, reason: DisconnectReason): number => transport.stats().disconnects[reason] ?? 0;

function plain(target: TlsTransport, localAddress = "127.0.0.1"): Socket {
  const { host, port } = parseAddress(target.address ?? "");
  const socket = connect({ port, host, localAddress });
  socket.on("error", () => undefined);
  closers.push(() => socket.destroy());
  return socket;
}

/** Opens a raw TLS connection to a node. */
async function attack(
  target: TlsTransport,
  identity?: TransportIdentity,
  maxVersion: "TLSv1.2" | "TLSv1.3" = "TLSv1.3",
) {
  const { host, port } = parseAddress(target.address ?? "");
  const key = identity === undefined ? {} : { key: identity.privateKey, cert: identity.certificate };
  const socket = connectTls({ host, port, rejectUnauthorized: false, servername: "", maxVersion, ...key });
  closers.push(() => socket.destroy());
  socket.on("error", () => undefined);
  await new Promise<void>((resolve) => {
    socket.once("secureConnect", resolve);
    socket.once("close", () => {
      resolve();
    });
  });
  return socket;
}

const hello = (version = PROTOCOL_VERSION): Uint8Array =>
  encodeHello({ version, genesis: hashBytes(GENESIS), messageBytesMax: 1000 });

/** An attacker that has completed the handshake like an honest node. */
async function intrude(target: TlsTransport, name = "attacker"): Promise<TLSSocket> {
  const socket = await attack(target, await createIdentity(seedOf(name)));
  socket.write(hello());
  return socket;
}

function fragment(total: number, bytes: Uint8Array, isFirst = true): Buffer {
  return Buffer.concat([encodeFragmentHeader({ priority: "bulk", total, isFirst, bytes }), bytes]);
}

/** Skips a second at a time, which is how often a transport checks its connections, until something has happened. */
async function skipUntil(clock: SkippingClock, what: string, holds: () => boolean): Promise<void> {
  await until(what, () => {
    if (holds()) return true;
    clock.skip(1_000);
    return false;
  });
}

/** Hostile committee members. */
const HOSTILE: readonly Peer[] = ["attacker", "flooder", "sloth", "first", "second"].map((name) => ({
  id: peerIdFromKey(ed25519KeyOf(seedOf(name))),
  address: null,
}));
const NEVER_MS = 86_400_000;
const MESSAGE_BYTES_MAX = 16 * FRAGMENT_BYTES;

/** Two honest nodes that must be unaffected. */
async function honestPair(options: Partial<TlsTransportOptions> = {}) {
  const a = await join("a", { messageBytesMax: MESSAGE_BYTES_MAX, ...options });
  const b = await join("b");
  const [atA, atB] = [watch(a), watch(b)];
  // A message can be lost when both sides connect at once, so only one of them dials.
  a.setPeers([named(b), ...HOSTILE]);
  b.setPeers([{ ...named(a), address: null }]);
  await atA.connected(b.self);
  await atB.connected(a.self);
  async function exchange(): Promise<void> {
    const [before, returned] = [atB.messages.length, atA.messages.filter(({ from }) => from === b.self).length];
    for (let i = 0; i < 20; i++) {
      expect(a.send(b.self, Uint8Array.of(i), "vote").accepted).toBe(true);
      expect(b.send(a.self, Uint8Array.of(i), "vote").accepted).toBe(true);
    }
    await atB.until(() => atB.messages.length === before + 20);
    await atA.until(() => atA.messages.filter(({ from }) => from === b.self).length === returned + 20);
  }
  return { a, b, atA, atB, exchange };
}

describe("a hostile peer", () => {
  it("without TLS, or with an old TLS version, is refused", async () => {
    const { a, exchange } = await honestPair();
    for (const garbage of [
      Buffer.from("GET / HTTP/1.1\r\n\r\n"),
      Buffer.alloc(100_000, 0xff),
      Buffer.from([22, 3, 1]),
    ]) {
      const before = ended(a, "handshake-failed");
      const socket = plain(a);
      socket.end(garbage);
      await expect.poll(() => ended(a, "handshake-failed")).toBeGreaterThan(before);
    }
    const before = ended(a, "handshake-failed");
    await attack(a, await createIdentity(seedOf("old")), "TLSv1.2");
    await expect.poll(() => ended(a, "handshake-failed")).toBeGreaterThan(before);
    await exchange();
    expect(a.stats().connected).toBe(1);
  });

  it("NET-1: without a certificate, or with the wrong key type, is refused", async () => {
    const { a, exchange } = await honestPair();
    await attack(a);
    await expect.poll(() => ended(a, "handshake-failed")).toBe(1);
    const algorithm = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
    const keys = await crypto.subtle.generateKey(algorithm, true, ["sign", "verify"]);
    const certificate = await x509.X509CertificateGenerator.createSelfSigned({ keys, signingAlgorithm: algorithm });
    const der = Buffer.from(await crypto.subtle.exportKey("pkcs8", keys.privateKey)).toString("base64");
    const privateKey = `-----BEGIN PRIVATE KEY-----\n${der}\n-----END PRIVATE KEY-----\n`;
    await attack(a, { id: a.self, certificate: certificate.toString("pem"), privateKey });
    await expect.poll(() => ended(a, "handshake-failed")).toBe(2);
    await exchange();
  });

  it("NET-1: a peer with an unlisted key is refused", async () => {
    const { a, exchange } = await honestPair();
    await intrude(a, "stranger");
    await expect.poll(() => ended(a, "unknown-key")).toBe(1);
    await exchange();
  });

  it("NET-1: a peer with the wrong key at a peer's address is detected by the dialling node", async () => {
    const a = await join("a");
    const impostor = await join("impostor");
    const victim = await createIdentity(seedOf("victim"));
    a.setPeers([{ id: victim.id, address: impostor.address }]);
    await expect.poll(() => ended(a, "wrong-key")).toBeGreaterThan(0);
    expect(a.peers()[0]).toMatchObject({ id: victim.id, connected: false, lastDisconnect: "wrong-key" });
  });

  it("NET-9: a peer with a different protocol version is told why it is refused", async () => {
    const { a } = await honestPair();
    const socket = await attack(a, await createIdentity(seedOf("attacker")));
    socket.write(hello(PROTOCOL_VERSION + 1));
    await expect.poll(() => ended(a, "wrong-version")).toBe(1);
  });

  const malformed: readonly (readonly [string, readonly Uint8Array[], DisconnectReason])[] = [
    ["sends a message before its hello", [fragment(1, Uint8Array.of(1))], "malformed"],
    ["sends an invalid hello", [encodeFrame(FRAME.hello, Buffer.from("hello"))], "malformed"],
    ["says hello twice", [hello(), hello()], "malformed"],
    ["sends an unknown frame", [hello(), encodeFrame(9)], "malformed"],
    ["sends a ping with a body", [hello(), encodeFrame(FRAME.ping, Uint8Array.of(1))], "malformed"],
    ["sends a fragment of an unknown lane", [hello(), encodeFrame(FRAME.message, Uint8Array.of(3, 1))], "malformed"],
    ["sends a continuation without a first fragment", [hello(), fragment(0, Uint8Array.of(1), false)], "malformed"],
    ["sends small fragments", [hello(), fragment(100, Uint8Array.of(1))], "malformed"],
    ["sends more than it announced", [hello(), fragment(1, Uint8Array.of(1, 2))], "malformed"],
    [
      "begins a message twice",
      [hello(), ...twice(fragment(2 * FRAGMENT_BYTES, new Uint8Array(FRAGMENT_BYTES)))],
      "malformed",
    ],
    ["announces the largest frame", [hello(), Uint8Array.of(0xff, 0xff, 0xff, 0xff, 1)], "oversize"],
    ["announces a frame one byte too long", [hello(), frameHeader(FRAME_BODY_BYTES_MAX + 1)], "oversize"],
    [
      "announces a message one byte too long",
      [hello(), fragment(MESSAGE_BYTES_MAX + 1, new Uint8Array(FRAGMENT_BYTES))],
      "oversize",
    ],
  ];
  for (const [title, frames, reason] of malformed) {
    it(`NET-2: that ${title} is disconnected (${reason})`, async () => {
      const { a, exchange } = await honestPair();
      const socket = await attack(a, await createIdentity(seedOf("attacker")));
      const closed = new Promise((resolve) => socket.once("close", resolve));
      socket.resume();
      for (const frame of frames) socket.write(frame);
      await expect.poll(() => ended(a, reason)).toBe(1);
      await closed;
      await exchange();
      expect(a.stats().connected).toBe(1);
    });
  }

  it("NET-2: may send a frame and a message of exactly the maximum size", async () => {
    const { a, atA } = await honestPair();
    const socket = await intrude(a);
    const pieces = Array.from({ length: 16 }, (_, i) =>
      fragment(MESSAGE_BYTES_MAX, new Uint8Array(FRAGMENT_BYTES), i === 0),
    );
    for (const piece of pieces) socket.write(piece);
    await atA.until(() => atA.messages.some(({ bytes }) => bytes.length === MESSAGE_BYTES_MAX));
  });

  it("NET-6: a peer that repeatedly sends malformed frames is banned", async () => {
    const { a, exchange } = await honestPair();
    for (let i = 0; i < 2; i++) {
      const socket = await intrude(a);
      await expect.poll(() => a.stats().connected).toBe(2);
      socket.write(encodeFrame(9));
      await expect.poll(() => a.stats().connected).toBe(1);
    }
    await intrude(a);
    await expect.poll(() => ended(a, "banned")).toBe(1);
    await exchange();
  });

  it("NET-4: a peer that floods is paused, without affecting other peers", async () => {
    const { a, atA, exchange } = await honestPair({ framesPerSecondMax: 1_000 });
    const socket = await intrude(a, "flooder");
    await expect.poll(() => a.stats().connected).toBe(2);
    const total = 100_000;
    const flood = Buffer.concat(Array.from({ length: 1000 }, () => fragment(1, Uint8Array.of(1))));
    for (let i = 0; i < total / 1000; i++) socket.write(flood);
    for (let i = 0; i < 5; i++) await exchange();
    // The data from one socket read may get through, but the next read has to wait.
    expect(atA.messages.filter(({ from }) => from === HOSTILE[1]?.id).length).toBeLessThan(total / 2);
  });

  it("NET-3: a peer that does not read costs bounded memory, loses its own messages, and is dropped", async () => {
    const clock = skippingClock();
    const { a, exchange } = await honestPair({
      clock,
      times: { stallMs: 5_000, idleMs: NEVER_MS },
      queue: { bytesMax: 1_000_000 },
    });
    const identity = await createIdentity(seedOf("sloth"));
    const socket = await attack(a, identity);
    socket.pause();
    socket.write(hello());
    await expect.poll(() => a.peers().some(({ id, connected }) => id === identity.id && connected)).toBe(true);
    let most = 0;
    for (let i = 0; i < 30_000; i++) {
      a.send(identity.id, new Uint8Array(1000), "bulk");
      most = Math.max(most, a.stats().queuedBytes);
      if (i % 1000 === 0) await exchange();
    }
    expect(most).toBeLessThanOrEqual(1_000_000);
    expect(a.stats().evicted).toBeGreaterThan(10_000);
    await skipUntil(clock, "the peer is dropped", () => ended(a, "stalled") === 1);
    await exchange();
  });

  it("NET-11: a peer that never finishes its messages uses bounded memory, and the oldest is dropped first", async () => {
    const clock = skippingClock();
    const { a, atA, exchange } = await honestPair({ clock, unfinishedBytesMax: 12 * FRAGMENT_BYTES });
    const begin = async (name: string): Promise<TLSSocket> => {
      const socket = await intrude(a, name);
      for (let i = 0; i < 10; i++) socket.write(fragment(MESSAGE_BYTES_MAX, new Uint8Array(FRAGMENT_BYTES), i === 0));
      socket.resume();
      // Once this whole message has arrived, so have the fragments before it.
      const [before, bytes] = [atA.messages.length, Uint8Array.of(1)];
      socket.write(Buffer.concat([encodeFragmentHeader({ priority: "vote", total: 1, isFirst: true, bytes }), bytes]));
      await atA.until(() => atA.messages.length > before);
      clock.skip(1_000);
      return socket;
    };
    const first = await begin("first");
    // A single one is within the limit.
    expect(a.stats().connected).toBe(2);
    const second = await begin("second");
    await expect.poll(() => first.closed).toBe(true);
    expect([second.closed, ended(a, "unfinished")]).toEqual([false, 1]);
    await exchange();
  });

  it("NET-5: a peer that stops at any step of the handshake is disconnected", async () => {
    const clock = skippingClock();
    const { a, exchange } = await honestPair({ clock });
    /** The honest peer keeps talking, so only the other one can run into a limit. */
    const outlast = (reason: DisconnectReason, count: number): Promise<boolean> =>
      until(`the connection ends as ${reason}`, async () => {
        await exchange();
        clock.skip(2_000);
        return ended(a, reason) === count;
      });
    plain(a);
    await outlast("handshake-timeout", 1);
    await attack(a, await createIdentity(seedOf("sloth")));
    await outlast("handshake-timeout", 2);
    const socket = await intrude(a);
    socket.resume();
    await expect.poll(() => a.stats().connected).toBe(2);
    await outlast("idle", 1);
    await exchange();
    expect(ended(a, "idle")).toBe(1);
  });

  it("NET-5: an honest quiet peer stays, since it answers pings", async () => {
    const clock = skippingClock();
    const { a, b, atB, exchange } = await honestPair({ clock, times: { idleMs: 30_000, pingMs: 500 } });
    for (let second = 1; second <= 45; second++) {
      clock.skip(1_000);
      // This message follows the ping, so the peer has answered by the time it arrives. The peer sends nothing else.
      a.send(b.self, Uint8Array.of(second), "vote");
      await atB.until(() => atB.messages.length === second);
    }
    expect(ended(a, "idle")).toBe(0);
    await exchange();
  });

  it("NET-8: outside the committee cannot lock out a member that is listed by DNS name", async () => {
    const a = await join("a", { caps: { strangersPerSecond: 0 } });
    const c = await join("c");
    // Its address resolves but cannot be dialled, so it has to connect inbound.
    a.setPeers([{ ...named(c), address: "/dns4/localhost/tcp/1" }]);
    await expect.poll(() => a.peers()[0]?.lastDisconnect).toBe("dial-failed");
    plain(a, "127.0.0.2");
    await expect.poll(() => ended(a, "connection-cap")).toBe(1);
    const atC = watch(c);
    c.setPeers([named(a)]);
    await atC.connected(a.self);
  });

  it("NET-8: a peer that forces the port to close affects neither open connections nor members that the node can dial", async () => {
    const { a, b, exchange } = await honestPair({
      caps: { strangersPerSecond: 0, attemptsPerSecond: 0, closedMs: 600_000 },
    });
    plain(a, "127.0.0.2");
    await expect.poll(() => ended(a, "connection-cap")).toBe(1);
    await exchange();
    const c = await join("c");
    const atC = watch(c);
    c.setPeers([named(a)]);
    await expect.poll(() => ended(c, "dial-failed")).toBeGreaterThan(0);
    a.setPeers([named(b), named(c)]);
    await atC.connected(a.self);
    await exchange();
  });

  it("NET-6: a peer is not penalized for reporting our frames as malformed", async () => {
    const { a } = await honestPair();
    for (let i = 1; i <= 3; i++) {
      const socket = await intrude(a);
      await expect.poll(() => a.stats().connected).toBe(2);
      socket.write(encodeGoodbye("malformed"));
      await expect.poll(() => ended(a, "malformed")).toBe(i);
    }
    expect(ended(a, "banned")).toBe(0);
  });

  it("NET-5: a peer that restarts can reconnect immediately", async () => {
    const { a, b } = await honestPair();
    await b.close();
    await expect.poll(() => a.stats().connected).toBe(0);
    const again = await join("b");
    const atAgain = watch(again);
    again.setPeers([named(a)]);
    await atAgain.connected(a.self);
    expect(a.stats().connected).toBe(1);
  });

  it("NET-5: an unavailable peer is redialled until it comes up", async () => {
    const a = await join("a");
    const [port = 0] = await freePorts(1);
    const late = await createIdentity(seedOf("late"));
    const atA = watch(a);
    a.setPeers([{ id: late.id, address: `/ip4/127.0.0.1/tcp/${port}` }]);
    await expect.poll(() => ended(a, "dial-failed")).toBeGreaterThanOrEqual(3);
    const found = await join("late", { listen: `/ip4/127.0.0.1/tcp/${port}` });
    found.setPeers([{ id: a.self, address: null }]);
    await atA.connected(late.id);
  });

  it("listening on a port that is in use reports the error", async () => {
    const a = await join("a");
    await expect(join("b", { listen: a.address })).rejects.toMatchObject({ name: "ListenError", code: "EADDRINUSE" });
    await expect(join("b", { listen: a.address })).rejects.toBeInstanceOf(ListenError);
  });

  it("a peer that sends garbage instead of TLS records loses only its own connection", async () => {
    const { a, exchange } = await honestPair();
    const raw = plain(a);
    const identity = await createIdentity(seedOf("attacker"));
    const context = createSecureContext({ key: identity.privateKey, cert: identity.certificate });
    const socket = connectTls({ socket: raw, secureContext: context, rejectUnauthorized: false, servername: "" });
    socket.on("error", () => undefined);
    socket.write(hello());
    await expect.poll(() => a.stats().connected).toBe(2);
    // Through a second wrapper of the same descriptor: bytes that no TLS stack would send.
    socket.removeAllListeners("data");
    raw.write(Buffer.alloc(1000, 0x41));
    raw.resetAndDestroy();
    await expect.poll(() => a.stats().connected).toBe(1);
    await exchange();
  });
});

function twice<T>(value: T): T[] {
  return [value, value];
}

function frameHeader(length: number): Uint8Array {
  const header = Buffer.alloc(5);
  header.writeUInt32BE(length, 0);
  header.writeUInt8(FRAME.message, 4);
  return header;
}
