import { connect, type Socket, type TcpNetConnectOpts } from "node:net";
import { connect as connectTls, type ConnectionOptions } from "node:tls";

import { concatBytes } from "../../../src/base/codec/hex.ts";
import { ED25519_SEED_BYTES } from "../../../src/base/crypto/ed25519.ts";
import { hashBytes, keccakHash, type Hash } from "../../../src/base/crypto/hash.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { systemClock } from "../../../src/base/runtime/clock.ts";
import { systemRandom } from "../../../src/base/runtime/random.ts";
import { encode, type Message } from "../../../src/node/mesh/message.ts";
import { createIdentity, type TransportIdentity } from "../../../src/node/network/certificate.ts";
import { encodeFragmentHeader, encodeHello, PROTOCOL_VERSION } from "../../../src/node/network/frame.ts";
import { parseAddress, type Endpoint } from "../../../src/node/network/networkField.ts";
import * as Header from "../../../src/protocol/Header.ts";
import { CommitteeId, Epoch, Height, View } from "../../../src/protocol/scalars.ts";
import * as Vote from "../../../src/protocol/Vote.ts";
import { steadily, strangersAddress, type Attack, type Target } from "./attack.ts";

/** How long a stranger keeps a connection open. */
const STAY_MS = 1_000;
const IDENTITIES = 32;
const ignore = (): void => undefined;

function endpoints({ nodes }: Target): readonly Endpoint[] {
  return nodes.map(({ address }) => parseAddress(address ?? ""));
}

function leaveSoon(socket: Socket): void {
  const cancel = systemClock.setTimer(STAY_MS, () => socket.destroy());
  socket.on("error", ignore).once("close", cancel);
}

export const connections: Attack = {
  by: "stranger",
  run: (target, signal) => {
    const last = endpoints(target).slice(-1);
    return steadily(3_000, signal, (number) => {
      for (const { host, port } of last) leaveSoon(connect({ host, port, localAddress: strangersAddress(number) }));
    });
  },
};

/** A key that no node knows. */
function strangersIdentity(): Promise<TransportIdentity> {
  return createIdentity(systemRandom.bytes(ED25519_SEED_BYTES));
}

interface Stranger {
  readonly number: number;
  readonly identity: TransportIdentity;
  readonly genesis: Hash;
}

/** Connects, and sends as much as the node accepts. */
function intrude(
  { host, port }: Endpoint,
  { number, identity, genesis }: Stranger,
  messages: readonly Message[],
): void {
  const { privateKey: key, certificate: cert } = identity;
  const options: ConnectionOptions & TcpNetConnectOpts = {
    host,
    port,
    localAddress: strangersAddress(number),
    key,
    cert,
    minVersion: "TLSv1.3",
    rejectUnauthorized: false,
    servername: "",
  };
  const socket = connectTls(options).resume();
  leaveSoon(socket);
  socket.write(encodeHello({ version: PROTOCOL_VERSION, genesis: hashBytes(genesis), messageBytesMax: 1_000_000 }));
  for (const bytes of messages.map(encode)) {
    const header = encodeFragmentHeader({ priority: "vote", total: bytes.length, isFirst: true, bytes });
    socket.write(concatBytes(header, bytes));
  }
}

export const handshakes: Attack = {
  by: "stranger",
  run: async (target, signal) => {
    const { genesis } = target;
    const last = endpoints(target).slice(-1);
    // Generating a key costs the attacker more than a handshake costs the node.
    const identities = await Promise.all(Array.from({ length: IDENTITIES }, strangersIdentity));
    await steadily(200, signal, (number) => {
      const identity = expectPresent(identities[number % IDENTITIES], "a key");
      for (const node of last) intrude(node, { number, identity, genesis }, []);
    });
  },
};

/** Well-formed messages with out-of-range numbers, which must not crash the receiver. */
function extremeMessages(value: bigint): readonly Message[] {
  const [epoch, view, height, committee] = [Epoch(value), View(value), Height(value), CommitteeId(value)];
  const hash = keccakHash(Uint8Array.of(1));
  const header: Header.Header = {
    height,
    epoch,
    viewNumber: view,
    committee,
    timestamp: value,
    parent: hash,
    history: hash,
    payload: hash,
    namespaces: hash,
    l1Number: value,
    l1Hash: hash,
    nextCommittee: committee,
    proposer: 0xffff,
  };
  const vote = Vote.finalize(epoch, view, Header.hash(header));
  const certificate = { vote, absent: Uint8Array.of(0), signature: new Uint8Array(96) };
  return [
    { type: "certificate", certificate, header },
    { type: "certificate", certificate: { ...certificate, vote: Vote.nullify(epoch, view) } },
    { type: "question", question: { kind: "view", epoch, view } },
    { type: "question", question: { kind: "headers", block: hash, count: 0xffff_ffff } },
    { type: "question", question: { kind: "blocks", from: height, count: 0xffff_ffff } },
  ];
}
const EXTREMES = [0n, 1n, 2n ** 64n - 1n].map(extremeMessages);

export const messages: Attack = {
  by: "stranger",
  run: (target, signal) => {
    const nodes = endpoints(target);
    const attack = async (number: number): Promise<void> => {
      const identity = await strangersIdentity();
      const extremes = EXTREMES[number % EXTREMES.length] ?? [];
      for (const node of nodes) intrude(node, { number, identity, genesis: target.genesis }, extremes);
    };
    return steadily(20, signal, (number) => void attack(number));
  },
};
