import { decodeAll, DecodeError, type DecodeFault, type Reader } from "../../base/codec/reader.ts";
import { slabCopy } from "../../base/codec/slab.ts";
import { Writer } from "../../base/codec/writer.ts";
import { compressedSignature, looksLikePoint, POINT_BYTES } from "../../base/crypto/bls.ts";
import { HASH_BYTES, hashBytes, hashFromBytes, type Hash } from "../../base/crypto/hash.ts";
import { unreachable } from "../../base/runtime/assert.ts";
import * as Batch from "../../protocol/Batch.ts";
import * as Certificate from "../../protocol/Certificate.ts";
import type { BlockLimits } from "../../protocol/ClusterConfig.ts";
import { SHARD_PROOF_LENGTH_MAX, type Shard, type ShardSet } from "../../protocol/dispersal/dispersal.ts";
import { SHARDS_MAX } from "../../protocol/dispersal/shardLayout.ts";
import * as Header from "../../protocol/Header.ts";
import * as Proposal from "../../protocol/Proposal.ts";
import * as Resume from "../../protocol/Resume.ts";
import { CommitteeId, NamespaceId, type Epoch } from "../../protocol/scalars.ts";
import { SEALS_MAX } from "../../protocol/sealing/limits.ts";
import * as Opening from "../../protocol/sealing/Opening.ts";
import type * as Roster from "../../protocol/sealing/Roster.ts";
import type { Transaction } from "../../protocol/Transaction.ts";
import * as Upgrade from "../../protocol/Upgrade.ts";
import * as Vote from "../../protocol/Vote.ts";
import {
  encodeAnswer,
  encodeQuestion,
  readAnswer,
  readQuestion,
  type Answer,
  type Question,
} from "../chain/question.ts";
import { readSealingKeys, writeSealingKeys } from "../chain/sealingKeys.ts";
import type { Priority } from "../network/transport.ts";

/** A message between committee members. WIRE-2: this file bounds every list and byte string. */
export type Message =
  | EpochMessage
  | { readonly type: "transactions"; readonly transactions: readonly Transaction[] }
  | { readonly type: "batch"; readonly batch: Batch.Batch }
  | { readonly type: "resumes"; readonly votes: readonly Resume.SignedResume[] }
  | { readonly type: "question"; readonly question: Question }
  | AnswerMessage
  | SealingMessage
  | { readonly type: "upgrades"; readonly signatures: readonly Upgrade.SignedUpgrade[] };

/** The messages of consensus, which belong to one epoch. */
export type EpochMessage = ProposalMessage | VoteMessage | CertificateMessage;

/** The data attached to a proposal: the whole payload, the recipient's shards, or nothing. */
export type Body =
  | { readonly kind: "none" }
  | { readonly kind: "whole"; readonly payload: Uint8Array }
  | { readonly kind: "shards"; readonly shards: ShardSet };

export interface ProposalMessage {
  readonly type: "proposal";
  readonly proposal: Proposal.Proposal;
  readonly body: Body;
}

export interface VoteMessage {
  readonly type: "vote";
  readonly signed: Vote.SignedVote;
  /** A `notarize` of a dispersed block carries the author's shards. */
  readonly shards?: ShardSet;
}

export interface CertificateMessage {
  readonly type: "certificate";
  readonly certificate: Certificate.Certificate;
  readonly header?: Header.Header;
}

export interface AnswerMessage {
  readonly type: "answer";
  /** The request id, from `numberOf`. */
  readonly number: number;
  readonly answer: Answer;
}

export type SealingMessage =
  | { readonly type: "sealing-keys"; readonly committee: CommitteeId; readonly entries: readonly Roster.Entry[] }
  | ReleasesMessage;

/** A member's shares or complaints for the seals in one namespace of a final block. */
export interface ReleasesMessage {
  readonly type: "releases";
  readonly block: Hash;
  readonly namespace: NamespaceId;
  readonly releases: readonly Opening.Release[];
}

/** The limits on one `transactions` message, by count and by size. */
export const TRANSACTIONS_MAX = 1024;
export const TRANSACTIONS_BYTES_MAX = 768 * 1024;

const TYPES = [
  "proposal",
  "vote",
  "certificate",
  "transactions",
  "resumes",
  "question",
  "answer",
  "upgrades",
  "expanded-vote",
  "batch",
  "sealing-keys",
  "releases",
] as const satisfies readonly (Message["type"] | "expanded-vote")[];

/** This release understands the messages whose first byte is below this number. New types go at the end. */
export const KINDS = TYPES.length;
/** A peer that understands this many kinds also knows the request for sealing keys. */
export const SEALING_KINDS = TYPES.indexOf("releases") + 1;

const BODIES = ["none", "whole", "shards"] as const satisfies readonly Body["kind"][];

export function epochOf(message: EpochMessage): Epoch {
  switch (message.type) {
    case "proposal":
      return message.proposal.epoch;
    case "vote":
      return message.signed.vote.epoch;
    case "certificate":
      return message.certificate.vote.epoch;
  }
}

/** Votes and certificates are sent first, then proposals, shards, requests and responses, and everything else last. */
export function priorityOf(message: Message): Priority {
  switch (message.type) {
    case "certificate":
      return "vote";
    case "vote":
      return message.shards === undefined ? "vote" : "block";
    case "proposal":
    case "question":
    case "answer":
    case "releases":
      return "block";
    case "transactions":
    case "batch":
    case "resumes":
    case "upgrades":
    case "sealing-keys":
      return "bulk";
  }
}

export function encode(message: Message): Uint8Array {
  const isExpanded = message.type === "vote" && message.signed.point !== undefined;
  const writer = new Writer(SMALL_BYTES + bulkOf(message)).oneOf(TYPES, isExpanded ? "expanded-vote" : message.type);
  switch (message.type) {
    case "proposal":
      Proposal.write(writer, message.proposal);
      writeBody(writer, message.body);
      break;
    case "vote":
      writeVote(writer, message.signed);
      writer.optional(message.shards, writeShardSet);
      break;
    case "certificate":
      Certificate.write(writer, message.certificate);
      writer.optional(message.header, Header.write);
      break;
    case "transactions":
      writer.list(message.transactions, writeTransaction);
      break;
    case "batch":
      Batch.write(writer, message.batch);
      break;
    case "resumes":
      writer.list(message.votes, Resume.writeSigned);
      break;
    case "upgrades":
      writer.list(message.signatures, Upgrade.writeSigned);
      break;
    case "sealing-keys":
      writeSealingKeys(writer.u64(message.committee), message.entries);
      break;
    case "releases":
      writer.fixed(hashBytes(message.block), HASH_BYTES).u64(message.namespace).list(message.releases, Opening.write);
      break;
    case "question": {
      const bytes = encodeQuestion(message.question);
      writer.fixed(bytes, bytes.length);
      break;
    }
    case "answer": {
      const bytes = encodeAnswer(message.answer);
      writer.u32(message.number).fixed(bytes, bytes.length);
      break;
    }
    default:
      return unreachable(message, "message");
  }
  return writer.finish();
}

/** Leaves room for everything in a message other than the payload, and for the largest response with headers. */
const MESSAGE_OVERHEAD_BYTES = 2 * 1024 * 1024;

/** WIRE-2: the largest message contains a whole payload, or one seat's shards of it. */
export function messageBytesMax({ payloadBytesMax }: BlockLimits): number {
  return payloadBytesMax + MESSAGE_OVERHEAD_BYTES;
}

/** Most messages fit in this many bytes, excluding their bulk data. */
const SMALL_BYTES = 512;

/** Estimates the size of a message's bulk data, so that the writer does not have to reallocate. */
function bulkOf(message: Message): number {
  if (message.type === "vote") return message.shards === undefined ? 0 : bytesOf(message.shards);
  if (message.type === "batch") return Batch.encodedLength(message.batch);
  if (message.type === "transactions") {
    return message.transactions.reduce((sum, { envelope }) => sum + TRANSACTION_ROOM_BYTES + envelope.length, 0);
  }
  if (message.type !== "proposal" || message.body.kind === "none") return 0;
  const { body } = message;
  return body.kind === "whole" ? body.payload.length : bytesOf(body.shards);
}

const TRANSACTION_ROOM_BYTES = 16;
const SHARD_ROOM_BYTES = 512;

function bytesOf({ shards }: ShardSet): number {
  return shards.reduce((sum, { bytes }) => sum + SHARD_ROOM_BYTES + bytes.length, 0);
}

function writeVote(writer: Writer, signed: Vote.SignedVote): void {
  if (signed.point === undefined) Vote.writeSigned(writer, signed);
  else {
    Vote.write(writer, signed.vote);
    writer.u16(signed.signer).fixed(signed.point, POINT_BYTES);
  }
}

/** VOTE-6: the compressed signature is derived here, so a sender cannot make the two forms name different points. */
function readExpandedVote(reader: Reader): Vote.SignedVote {
  const [vote, signer, point] = [Vote.read(reader), reader.u16(), reader.fixed(POINT_BYTES)];
  if (!looksLikePoint(point)) reader.refuse("an uncompressed signature must have no flags");
  return { vote, signer, signature: compressedSignature(point), point };
}

/** The form of a message for a peer that does not know its kind, or undefined if there is none. */
export function olderForm(message: Message): Message | undefined {
  if (message.type === "batch") {
    const { namespace, envelopes } = message.batch;
    return { type: "transactions", transactions: envelopes.map((envelope) => ({ namespace, envelope })) };
  }
  if (message.type !== "vote" || message.signed.point === undefined) return undefined;
  const { vote, signer, signature } = message.signed;
  return { ...message, signed: { vote, signer, signature } };
}

function writeBody(writer: Writer, body: Body): void {
  writer.oneOf(BODIES, body.kind);
  if (body.kind === "whole") writer.bytes(body.payload);
  if (body.kind === "shards") writeShardSet(writer, body.shards);
}

function writeShardSet(writer: Writer, set: ShardSet): void {
  writer.u32(set.payloadLengthBytes).list(set.shards, (out, shard) => {
    out.u8(shard.index).bytes(shard.bytes);
    out.list(shard.proof, (inner, node) => inner.fixed(node, 32));
  });
}

function writeTransaction(writer: Writer, transaction: Transaction): void {
  writer.u64(transaction.namespace).bytes(transaction.envelope);
}

export type Decoded =
  { readonly ok: true; readonly message: Message } | { readonly ok: false; readonly fault: DecodeFault };

/** The type of an encoded message. The rest of the bytes may be malformed. */
export function typeOf(bytes: Uint8Array): Message["type"] | undefined {
  const type = TYPES[bytes[0] ?? TYPES.length];
  return type === "expanded-vote" ? "vote" : type;
}

/** Reads the request id from an encoded response. */
export function answeredNumber(bytes: Uint8Array): number {
  return bytes.length < 5 ? 0 : new DataView(bytes.buffer, bytes.byteOffset).getUint32(1);
}

/** WIRE-1: all bytes from peers are decoded here. Malformed input returns a fault instead of throwing. */
export function decode(bytes: Uint8Array, limits: BlockLimits): Decoded {
  try {
    return { ok: true, message: decodeAll(bytes, (reader) => readMessage(reader, limits)) };
  } catch (error) {
    if (error instanceof DecodeError) return { ok: false, fault: error.fault };
    throw error;
  }
}

function readMessage(reader: Reader, limits: BlockLimits): Message {
  const type = reader.oneOf(TYPES);
  switch (type) {
    case "proposal":
      return { type, proposal: Proposal.read(reader), body: readBody(reader, limits) };
    case "vote":
    case "expanded-vote": {
      const signed = type === "vote" ? Vote.readSigned(reader) : readExpandedVote(reader);
      const shards = reader.optional((inner) => readShardSet(inner, limits));
      return { type: "vote", signed, ...(shards && { shards }) };
    }
    case "certificate": {
      const certificate = Certificate.read(reader);
      const header = reader.optional(Header.read);
      return { type, certificate, ...(header && { header }) };
    }
    case "transactions":
      return { type, transactions: reader.list(TRANSACTIONS_MAX, (inner) => readTransaction(inner, limits)) };
    case "batch":
      return { type, batch: Batch.read(reader) };
    case "resumes":
      return { type, votes: reader.list(Resume.SIGNED_MAX, Resume.readSigned) };
    case "upgrades":
      return { type, signatures: reader.list(Upgrade.SIGNED_MAX, Upgrade.readSigned) };
    case "sealing-keys":
      return { type, committee: CommitteeId(reader.u64()), entries: readSealingKeys(reader) };
    case "releases": {
      const [block, namespace] = [hashFromBytes(reader.fixed(HASH_BYTES)), NamespaceId(reader.u64())];
      return { type, block, namespace, releases: reader.list(SEALS_MAX, Opening.read) };
    }
    case "question":
      return { type, question: readQuestion(reader, limits) };
    case "answer":
      return { type, number: reader.u32(), answer: readAnswer(reader, limits) };
  }
}

function readBody(reader: Reader, limits: BlockLimits): Body {
  const kind = reader.oneOf(BODIES);
  if (kind === "none") return { kind };
  if (kind === "whole") return { kind, payload: reader.view(limits.payloadBytesMax) };
  return { kind, shards: readShardSet(reader, limits) };
}

function readShardSet(reader: Reader, limits: BlockLimits): ShardSet {
  const payloadLengthBytes = reader.u32();
  if (payloadLengthBytes > limits.payloadBytesMax) reader.refuse("the payload length exceeds the block limit");
  return { payloadLengthBytes, shards: reader.list(SHARDS_MAX, (inner) => readShard(inner, payloadLengthBytes)) };
}

function readShard(reader: Reader, payloadLengthBytes: number): Shard {
  return {
    index: reader.u8(),
    // No copy is needed, because the message has little else in it.
    bytes: reader.view(Math.max(payloadLengthBytes, 1)),
    proof: reader.list(SHARD_PROOF_LENGTH_MAX, (inner) => inner.fixed(32)),
  };
}

function readTransaction(reader: Reader, limits: BlockLimits): Transaction {
  return { namespace: NamespaceId(reader.u64()), envelope: slabCopy(reader.view(limits.transactionBytesMax)) };
}
