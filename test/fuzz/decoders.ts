import { codec, type Codec } from "../../src/base/codec/codec.ts";
import { DecodeError } from "../../src/base/codec/reader.ts";
import * as Records from "../../src/node/chain/records.ts";
import { voteLogEntry, type VoteLogEntry } from "../../src/node/engine/voteLogEntry.ts";
import * as GatewayRequest from "../../src/node/gateway/channelRequest.ts";
import * as Message from "../../src/node/mesh/message.ts";
import { decodeHello, encodeHello, FRAME_HEADER_BYTES, PROTOCOL_VERSION } from "../../src/node/network/frame.ts";
import { decodeNetworkField, encodeNetworkField, NetworkFieldError } from "../../src/node/network/networkField.ts";
import * as OpStackEntry from "../../src/opstack/chain/entry.ts";
import * as Header from "../../src/protocol/Header.ts";
import * as History from "../../src/protocol/History.ts";
import * as Payload from "../../src/protocol/Payload.ts";
import { CommitteeId, Height, NamespaceId, ValidatorId, View } from "../../src/protocol/scalars.ts";
import * as Transaction from "../../src/protocol/Transaction.ts";
import * as Vote from "../../src/protocol/Vote.ts";
import {
  block,
  certificate,
  epoch,
  header,
  limits,
  MESSAGES,
  proposal,
  signature,
  transaction,
  view,
} from "../node/mesh/everyMessage.ts";

/** One decoder of untrusted or stored bytes. */
export interface Decoder {
  readonly name: string;
  /** Valid encodings that seed the mutations. */
  readonly samples: readonly Uint8Array[];
  /** Decodes and re-encodes the bytes. Returns undefined if the decoder rejects them in its documented way. */
  readonly reencode: (bytes: Uint8Array) => Uint8Array | undefined;
}

const transactions = [
  Transaction.plain(NamespaceId(4n), Uint8Array.of(1, 2, 3)),
  Transaction.plain(NamespaceId(5n), Uint8Array.of(4)),
  Transaction.plain(NamespaceId(9n), new Uint8Array(40)),
];
const payload = Payload.fromTransactions(transactions);

const LOGGED: readonly VoteLogEntry["record"][] = [
  { type: "fork" },
  { type: "vote", vote: certificate.vote },
  { type: "certificate", certificate },
  { type: "proposal", proposal },
  { type: "proposed", epoch, view, parentView: View(1n), header },
  { type: "header", header },
  { type: "verdict", epoch, block, verdict: "valid" },
];

const GATEWAY_REQUESTS: readonly GatewayRequest.ChannelRequest[] = [
  { type: "settings" },
  { type: "poll", from: Height(7n), evidence: 3 },
  { type: "submit", transaction, sender: "192.0.2.1" },
  { type: "committee", id: CommitteeId(2n) },
  { type: "restore-payload", height: Height(7n) },
  { type: "record-proof", height: Height(10n) },
  { type: "metrics" },
  { type: "listening", url: "http://127.0.0.1:8080" },
  { type: "not-listening", reason: "EADDRINUSE" },
];

const OP_STACK_ENTRIES: readonly OpStackEntry.Entry[] = [
  { kind: "settings", signature: new Uint8Array(64).fill(5), counter: 7, settings: new Uint8Array(30).fill(6) },
  {
    kind: "block",
    number: 9n,
    parent: block,
    hash: block,
    settings: block,
    body: new Uint8Array(40).fill(8),
    signatures: [1, 0].map((checker) => ({ checker, signature: new Uint8Array(64).fill(checker) })),
  },
  {
    kind: "part",
    number: 9n,
    parent: block,
    hash: block,
    settings: block,
    signatures: [{ checker: 1, signature: new Uint8Array(64).fill(1) }],
    layout: OpStackEntry.layoutOf(new Uint8Array(40).fill(8), 16, 3n),
    index: 2,
    data: new Uint8Array(8).fill(8),
  },
];

/** A decoder that throws `DecodeError`, and nothing else. */
function strict<T>(name: string, values: readonly T[], { encode, decode }: Codec<T>): Decoder {
  return {
    name,
    samples: values.map(encode),
    reencode: (bytes) => {
      try {
        return encode(decode(bytes));
      } catch (error) {
        if (error instanceof DecodeError) return undefined;
        throw error;
      }
    },
  };
}

export const member = {
  validator: ValidatorId(1n),
  key: new Uint8Array(96).fill(3),
  weight: 65_535n,
  transportKey: new Uint8Array(32).fill(4),
  address: "/ip4/127.0.0.1/tcp/7000",
};
export const committee = {
  id: CommitteeId(1n),
  members: [member],
  randomness: block,
  createdNumber: 5n,
  createdAt: 6n,
};
const statement = (about: Vote.Vote) => ({
  message: about,
  signers: { kind: "key" as const, validator: ValidatorId(2n) },
  signature,
});

export const DECODERS: readonly Decoder[] = [
  {
    name: "message",
    samples: MESSAGES.map(Message.encode),
    reencode: (bytes) => {
      const decoded = Message.decode(bytes, limits);
      return decoded.ok ? Message.encode(decoded.message) : undefined;
    },
  },
  {
    name: "payload",
    samples: [Payload.encode(payload), Payload.encode([])],
    reencode: (bytes) => {
      const decoded = Payload.decode(bytes, limits);
      return decoded.ok ? Payload.encode(decoded.payload) : undefined;
    },
  },
  {
    name: "envelope",
    samples: transactions.map(({ envelope }) => envelope),
    // A valid envelope is kept verbatim, because its raw bytes are hashed and ordered.
    reencode: (bytes) => (Transaction.open(bytes).ok ? bytes : undefined),
  },
  strict(
    "gateway request",
    GATEWAY_REQUESTS.map((request, number) => ({ number, request })),
    {
      encode: GatewayRequest.encodeRequest,
      decode: (bytes) => GatewayRequest.decodeRequest(bytes, limits.transactionBytesMax),
    },
  ),
  strict("header", [header], codec(Header.write, Header.read)),
  strict(
    "vote log record",
    LOGGED.map((record) => ({ resumed: epoch, epoch, record })),
    voteLogEntry,
  ),
  strict("tip", [{ header, certificate, history: History.append(History.EMPTY, block) }], Records.tip),
  strict("stored block", [{ header, place: { file: 1, offset: 2, length: 17 } }], Records.block),
  strict("history", [History.append(History.EMPTY, block)], Records.history),
  strict(
    "fork",
    [
      { mine: certificate, theirs: certificate },
      { mine: undefined, theirs: certificate },
    ],
    Records.fork,
  ),
  strict("applied resume", [{ epoch, block, committee: CommitteeId(2n), height: Height(7n) }], Records.resume),
  strict("certificate", [certificate], Records.certificate),
  strict("position", [{ file: 7, offset: 3 }], Records.position),
  strict("height", [Height(7n)], Records.height),
  strict("committee", [committee], Records.committee),
  strict(
    "evidence",
    [{ first: statement(certificate.vote), second: statement(Vote.nullify(epoch, view)) }],
    Records.evidence,
  ),
  {
    name: "entry of an OP Stack chain",
    samples: OP_STACK_ENTRIES.map(OpStackEntry.encode),
    reencode: (bytes) => {
      const entry = OpStackEntry.decode(bytes);
      return entry && OpStackEntry.encode(entry);
    },
  },
  {
    name: "hello",
    samples: [
      encodeHello({ version: PROTOCOL_VERSION, genesis: new Uint8Array(32), messageBytesMax: 1_000_000 }).subarray(
        FRAME_HEADER_BYTES,
      ),
    ],
    reencode: (bytes) => {
      const hello = decodeHello(bytes);
      return hello === undefined ? undefined : encodeHello(hello).subarray(FRAME_HEADER_BYTES);
    },
  },
  {
    name: "network field",
    samples: ["/ip4/10.0.0.1/tcp/7000", "/dns4/node.example.org/tcp/7000", "/ip6/::1/tcp/7000"].map((address) =>
      encodeNetworkField({ transportKey: new Uint8Array(32).fill(9), signature: new Uint8Array(64).fill(8), address }),
    ),
    reencode: (bytes) => {
      try {
        return encodeNetworkField(decodeNetworkField(bytes));
      } catch (error) {
        if (error instanceof NetworkFieldError) return undefined;
        throw error;
      }
    },
  },
];
