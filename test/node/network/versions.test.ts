import { once } from "node:events";
import { connect } from "node:tls";

import { afterEach, describe, expect, it } from "vitest";

import { hashBytes, keccak256, keccakHash } from "../../../src/base/crypto/hash.ts";
import { createIdentity } from "../../../src/node/network/certificate.ts";
import {
  ALPN_PROTOCOL,
  decodeHello,
  encodeFragmentHeader,
  encodeFrame,
  encodeHello,
  FRAME,
  FRAME_HEADER_BYTES,
  PROTOCOL_VERSION,
} from "../../../src/node/network/frame.ts";
import { parseAddress } from "../../../src/node/network/networkField.ts";
import { createTlsTransport, type TlsTransport } from "../../../src/node/network/tlsTransport.ts";
import type { Versions } from "../../../src/node/network/transport.ts";
import { watch } from "./watch.ts";

const GENESIS = keccakHash(Buffer.from("genesis"));
const TODAY: Versions = { software: "0.2.0", protocol: 2, kinds: 8 };
const LATER: Versions = { software: "1.0.0-rc.1+a", protocol: 300, kinds: 10 };

const running: TlsTransport[] = [];
afterEach(async () => {
  await Promise.all(running.splice(0).map((transport) => transport.close()));
});

async function start(versions: Versions | undefined): Promise<TlsTransport> {
  const transport = await createTlsTransport({
    seed: keccak256(Uint8Array.of(running.length)),
    genesis: GENESIS,
    listen: "/ip4/127.0.0.1/tcp/0",
    times: { dialDelayMs: 0 },
    ...(versions && { versions }),
  });
  running.push(transport);
  return transport;
}

const helloBody = (versions: Versions): Uint8Array =>
  encodeHello({ version: PROTOCOL_VERSION, genesis: hashBytes(GENESIS), messageBytesMax: 1_000, versions }).subarray(
    FRAME_HEADER_BYTES,
  );

describe("peers of different versions", () => {
  it.each([
    { name: "the first release", other: undefined, kinds: 7 },
    { name: "the same release", other: TODAY, kinds: 8 },
  ])("NET-12: $name gets only the kinds that it knows, whoever dials", async ({ other, kinds }) => {
    for (const isDialling of [true, false]) {
      const [own, peer] = [await start(LATER), await start(other)];
      const [atOwn, atPeer] = [watch(own), watch(peer)];
      own.setPeers([{ id: peer.self, address: isDialling ? peer.address : null }]);
      peer.setPeers([{ id: own.self, address: isDialling ? null : own.address }]);
      await Promise.all([atOwn.connected(peer.self), atPeer.connected(own.self)]);

      expect(own.peers()[0]?.versions).toEqual(other);
      expect(peer.peers()[0]?.versions).toEqual(other && LATER);
      expect(own.send(peer.self, Uint8Array.of(kinds), "bulk")).toEqual({ accepted: false, reason: "not-understood" });
      own.send(peer.self, Uint8Array.of(kinds - 1), "bulk");
      await atPeer.until(() => atPeer.messages.length > 0);
      expect(atPeer.messages.map(({ bytes }) => [...bytes])).toEqual([[kinds - 1]]);
    }
  });

  it("NET-13: a later release stays connected with a longer hello, new frames and new kinds of messages", async () => {
    const own = await start(TODAY);
    const later = await createIdentity(keccak256(Buffer.from("later")));
    const seen = watch(own);
    own.setPeers([{ id: later.id, address: null }]);
    const { host, port } = parseAddress(own.address ?? "");
    const identity = { key: later.privateKey, cert: later.certificate, rejectUnauthorized: false };
    const socket = connect({ host, port, ...identity, ALPNProtocols: ["crema/4", ALPN_PROTOCOL] }).resume();
    await once(socket, "secureConnect");
    socket.write(encodeFrame(FRAME.hello, Buffer.concat([helloBody(LATER), Buffer.from("more")])));
    socket.write(encodeFrame(77, Buffer.from("new")));
    for (const kind of [8, 9, 9, 7]) {
      const bytes = Uint8Array.of(kind);
      socket.write(Buffer.concat([encodeFragmentHeader({ priority: "bulk", total: 1, isFirst: true, bytes }), bytes]));
    }

    await seen.until(() => seen.messages.length > 0);
    expect(seen.messages.map(({ bytes }) => [...bytes])).toEqual([[7]]);
    expect(own.peers()).toMatchObject([{ connected: true, versions: LATER }]);
    socket.destroy();
  });

  it("refuses a hello whose versions are cut short, unprintable, or sent without ALPN", () => {
    const body = helloBody(TODAY);
    expect(decodeHello(body, true)?.versions).toEqual(TODAY);
    expect(decodeHello(body, false)).toBeUndefined();
    for (let length = 0; length < body.length; length++) {
      expect(decodeHello(body.subarray(0, length), true)).toBeUndefined();
    }
    expect(decodeHello(body.with(-1, 0x1b), true)).toBeUndefined();
  });
});
