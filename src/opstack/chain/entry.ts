import { concatBytes } from "../../base/codec/hex.ts";
import { decodeAll, DecodeError, Reader } from "../../base/codec/reader.ts";
import { Writer } from "../../base/codec/writer.ts";
import { ED25519_SIGNATURE_BYTES } from "../../base/crypto/ed25519.ts";
import { hashBytes, hashFromBytes, keccak256, keccakHash, type Hash } from "../../base/crypto/hash.ts";
import type { Random } from "../../base/runtime/random.ts";
import type { NamespaceId } from "../../protocol/scalars.ts";
import { BINARY_BYTES_MAX } from "../payload.ts";
import { CHECKERS_MAX, SETTINGS_BYTES_MAX } from "./settings.ts";

/** Identifies a namespace in a Crema network. Signatures include it, so they are invalid anywhere else. */
export interface Place {
  /** Hash of Crema's genesis. */
  readonly genesis: Hash;
  /** The chain id. */
  readonly namespace: NamespaceId;
}

/** A checker, by its index in the settings, and its signature. */
export interface CheckerSignature {
  readonly checker: number;
  readonly signature: Uint8Array;
}

export interface BlockId {
  readonly number: bigint;
  readonly hash: Hash;
}

/** A block's place in the chain. */
export interface BlockPosition extends BlockId {
  readonly parent: Hash;
  /** Hash of the settings in force. */
  readonly settings: Hash;
}

/** PART-3: how a body is split into parts. */
export interface Layout {
  /** A submitter's parts with a higher round replace its earlier ones. */
  readonly round: bigint;
  /** Of the whole body. */
  readonly length: number;
  /** The length of every part but the last. */
  readonly partBytes: number;
  /** The hash of each part. */
  readonly digests: readonly Hash[];
}

/** The part of an entry that checkers sign. */
export interface BlockStatement extends BlockPosition {
  /** The packed payload. */
  readonly body: Uint8Array;
  /** Present in format 2, where the block is published as parts. */
  readonly layout?: Layout;
}

export interface BlockEntry extends BlockStatement {
  readonly kind: "block";
  /** The submitter's signature comes first. */
  readonly signatures: readonly CheckerSignature[];
}

/** Every part carries the signatures, so parts can arrive in any order. A small block has only one. */
export interface PartEntry extends BlockPosition {
  readonly kind: "part";
  readonly signatures: readonly CheckerSignature[];
  readonly layout: Layout;
  readonly index: number;
  readonly data: Uint8Array;
}

type Heading = BlockPosition & Pick<BlockEntry, "signatures">;

export interface SettingsEntry {
  readonly kind: "settings";
  /** The owner's signature. */
  readonly signature: Uint8Array;
  /** Makes each repetition a distinct transaction. It is unsigned, and random so that an attacker cannot use up the next values. */
  readonly counter: number;
  /** Unparsed JSON. */
  readonly settings: Uint8Array;
}

export type Entry = BlockEntry | PartEntry | SettingsEntry;

/** Maximum number of parts of one block. */
export const PARTS_MAX = 256;

const SETTINGS_KIND = 1;
const BLOCK_KIND = 2;
const PART_KIND = 4;
/** A whole block in format 2. Checkers send it to each other, but it is not an entry of the namespace. */
const REQUEST_KIND = 5;
/** Crema's own limit is lower. */
const BODY_BYTES_MAX = 16 * 1024 * 1024;
const HASH_BYTES = 32;
const COUNTER_BYTES = 4;

const BLOCK_TAG = new TextEncoder().encode("crema op-stack block");
const PARTS_TAG = new TextEncoder().encode("crema op-stack parts");
const SETTINGS_TAG = new TextEncoder().encode("crema op-stack settings");

function placeBytes({ genesis, namespace }: Place): Uint8Array {
  return new Writer().fixed(hashBytes(genesis), HASH_BYTES).u64(namespace).finish();
}

/**
 * The message that checkers sign. It includes the submitter's index in the settings, so that the block cannot be submitted in
 * another checker's name (TURN-1).
 */
export function blockMessage(place: Place, block: BlockStatement | PartEntry, submitter: number): Uint8Array {
  const rest = new Writer()
    .fixed(hashBytes(block.settings), HASH_BYTES)
    .u64(block.number)
    .fixed(hashBytes(block.parent), HASH_BYTES)
    .fixed(hashBytes(block.hash), HASH_BYTES);
  if (block.layout !== undefined) writeCuts(rest.u64(block.layout.round), block.layout);
  else if ("body" in block) rest.fixed(keccak256(block.body), HASH_BYTES);
  const tag = block.layout === undefined ? BLOCK_TAG : PARTS_TAG;
  return concatBytes(tag, placeBytes(place), rest.u8(submitter).finish());
}

export function layoutOf(body: Uint8Array, partBytes: number, round: bigint): Layout {
  const digests = Array.from({ length: Math.ceil(body.length / partBytes) }, (_, index) =>
    keccakHash(body.subarray(index * partBytes, (index + 1) * partBytes)),
  );
  return { round, length: body.length, partBytes, digests };
}

/** Identifies a body and the way it is split. Parts with the same id fit together, whatever their rounds. */
export function bodyId(layout: Layout): Hash {
  return keccakHash(writeCuts(new Writer(), layout).finish());
}

/** How many bytes a part's entry has besides its data. */
export function partOverhead(signatures: number, parts: number): number {
  const heading = 1 + 8 + 3 * HASH_BYTES + 1 + signatures * (1 + ED25519_SIGNATURE_BYTES);
  return heading + 8 + 4 + 4 + parts * HASH_BYTES + 1;
}

export function settingsMessage(place: Place, settings: Uint8Array): Uint8Array {
  return concatBytes(SETTINGS_TAG, placeBytes(place), keccak256(settings));
}

export function encode(entry: Entry): Uint8Array {
  if (entry.kind === "settings") {
    return new Writer()
      .u8(SETTINGS_KIND)
      .fixed(entry.signature, ED25519_SIGNATURE_BYTES)
      .u32(entry.counter)
      .bytes(entry.settings)
      .finish();
  }
  if (entry.kind === "part") {
    const { layout, index, data } = entry;
    const capacity = data.length + partOverhead(entry.signatures.length, layout.digests.length);
    const writer = writeHeading(new Writer(capacity).u8(PART_KIND), entry).u64(layout.round);
    return writeCuts(writer, layout).u8(index).fixed(data, data.length).finish();
  }
  const { layout, body } = entry;
  const writer = writeHeading(new Writer(body.length + 2_048).u8(layout ? REQUEST_KIND : BLOCK_KIND), entry);
  if (layout !== undefined) writer.u64(layout.round).u32(layout.partBytes);
  return writer.bytes(body).finish();
}

function writeHeading(writer: Writer, { number, parent, hash, settings, signatures }: Heading): Writer {
  writer.u64(number);
  for (const each of [parent, hash, settings]) writer.fixed(hashBytes(each), HASH_BYTES);
  writer.u8(signatures.length);
  for (const { checker, signature } of signatures) writer.u8(checker).fixed(signature, ED25519_SIGNATURE_BYTES);
  return writer;
}

function writeCuts(writer: Writer, { length, partBytes, digests }: Layout): Writer {
  writer.u32(length).u32(partBytes);
  for (const digest of digests) writer.fixed(hashBytes(digest), HASH_BYTES);
  return writer;
}

/** Encodes the same settings as a new transaction (CHAIN-6). */
export function repeated(entry: SettingsEntry, random: Pick<Random, "bytes">): Uint8Array {
  return encode({ ...entry, counter: new Reader(random.bytes(COUNTER_BYTES)).u32() });
}

/** Reads a transaction of the namespace. Undefined if it is not an entry. Does not verify signatures. */
export function decode(bytes: Uint8Array): Entry | undefined {
  return decodeWith(bytes, read);
}

/** Reads another checker's request for a signature, which is a whole block in either format. */
export function decodeRequest(bytes: Uint8Array): BlockEntry | undefined {
  const entry = bytes[0] === REQUEST_KIND ? decodeWith(bytes, readRequest) : decode(bytes);
  return entry?.kind === "block" ? entry : undefined;
}

function decodeWith<T>(bytes: Uint8Array, readValue: (reader: Reader) => T): T | undefined {
  try {
    return decodeAll(bytes, readValue);
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}

function read(reader: Reader): Entry {
  const kind = reader.u8();
  if (kind === SETTINGS_KIND) {
    const [signature, counter] = [reader.fixed(ED25519_SIGNATURE_BYTES), reader.u32()];
    return { kind: "settings", signature, counter, settings: reader.bytes(SETTINGS_BYTES_MAX) };
  }
  if (kind === PART_KIND) return readPart(reader);
  if (kind !== BLOCK_KIND) return reader.refuse("the entry kind must be 1, 2 or 4");
  return { kind: "block", ...readHeading(reader), body: reader.view(BODY_BYTES_MAX) };
}

function readPart(reader: Reader): PartEntry {
  const heading = readHeading(reader);
  const [round, length, partBytes] = [reader.u64(), reader.u32(), reader.u32()];
  const digests = Array.from({ length: countParts(reader, length, partBytes) }, () => readHash(reader));
  const index = reader.u8();
  if (index >= digests.length) return reader.refuse("the block has no such part");
  // The data is copied, because a reader may keep it for long.
  const data = reader.fixed(Math.min(partBytes, length - index * partBytes));
  return { kind: "part", ...heading, layout: { round, length, partBytes, digests }, index, data };
}

function readRequest(reader: Reader): BlockEntry {
  reader.u8();
  const heading = readHeading(reader);
  const [round, partBytes, body] = [reader.u64(), reader.u32(), reader.view(BINARY_BYTES_MAX)];
  countParts(reader, body.length, partBytes);
  return { kind: "block", ...heading, body, layout: layoutOf(body, partBytes, round) };
}

function countParts(reader: Reader, length: number, partBytes: number): number {
  if (length > BINARY_BYTES_MAX) return reader.refuse("the body is too long");
  if (partBytes === 0 || partBytes > length) return reader.refuse("a part cannot be empty, or longer than the body");
  const count = Math.ceil(length / partBytes);
  return count > PARTS_MAX ? reader.refuse("too many parts") : count;
}

function readHeading(reader: Reader): Heading {
  const number = reader.u64();
  const [parent, hash, settings] = [readHash(reader), readHash(reader), readHash(reader)];
  const count = reader.u8();
  if (count > CHECKERS_MAX) return reader.refuse("too many signatures");
  const signatures = Array.from({ length: count }, () => ({
    checker: reader.u8(),
    signature: reader.fixed(ED25519_SIGNATURE_BYTES),
  }));
  return { number, parent, hash, settings, signatures };
}

function readHash(reader: Reader): Hash {
  return hashFromBytes(reader.fixed(HASH_BYTES));
}
