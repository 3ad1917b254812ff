import { concatBytes } from "../../base/codec/hex.ts";
import { decodeAll, DecodeError, Reader } from "../../base/codec/reader.ts";
import { Writer } from "../../base/codec/writer.ts";
import { ED25519_SIGNATURE_BYTES } from "../../base/crypto/ed25519.ts";
import { hashBytes, hashFromBytes, keccak256, type Hash } from "../../base/crypto/hash.ts";
import type { Random } from "../../base/runtime/random.ts";
import type { NamespaceId } from "../../protocol/scalars.ts";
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

/** The part of an entry that checkers sign. */
export interface BlockStatement extends BlockId {
  readonly parent: Hash;
  /** Hash of the settings in force. */
  readonly settings: Hash;
  /** The packed payload. */
  readonly body: Uint8Array;
}

export interface BlockEntry extends BlockStatement {
  readonly kind: "block";
  /** The submitter's signature comes first. */
  readonly signatures: readonly CheckerSignature[];
}

export interface SettingsEntry {
  readonly kind: "settings";
  /** The owner's signature. */
  readonly signature: Uint8Array;
  /** Makes each repetition a distinct transaction. It is unsigned, and random so that an attacker cannot use up the next values. */
  readonly counter: number;
  /** Unparsed JSON. */
  readonly settings: Uint8Array;
}

export type Entry = BlockEntry | SettingsEntry;

const SETTINGS_KIND = 1;
const BLOCK_KIND = 2;
/** Crema's own limit is lower. */
const BODY_BYTES_MAX = 16 * 1024 * 1024;
const HASH_BYTES = 32;
const COUNTER_BYTES = 4;

const BLOCK_TAG = new TextEncoder().encode("crema op-stack block");
const SETTINGS_TAG = new TextEncoder().encode("crema op-stack settings");

function placeBytes({ genesis, namespace }: Place): Uint8Array {
  return new Writer().fixed(hashBytes(genesis), HASH_BYTES).u64(namespace).finish();
}

/**
 * The message that checkers sign. It includes the submitter's index in the settings, so that the block cannot be submitted in
 * another checker's name (TURN-1).
 */
export function blockMessage(
  place: Place,
  { settings, number, parent, hash, body }: BlockStatement,
  submitter: number,
): Uint8Array {
  const rest = new Writer()
    .fixed(hashBytes(settings), HASH_BYTES)
    .u64(number)
    .fixed(hashBytes(parent), HASH_BYTES)
    .fixed(hashBytes(hash), HASH_BYTES)
    .fixed(keccak256(body), HASH_BYTES)
    .u8(submitter);
  return concatBytes(BLOCK_TAG, placeBytes(place), rest.finish());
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
  const writer = new Writer(entry.body.length + 1_024)
    .u8(BLOCK_KIND)
    .u64(entry.number)
    .fixed(hashBytes(entry.parent), HASH_BYTES)
    .fixed(hashBytes(entry.hash), HASH_BYTES)
    .fixed(hashBytes(entry.settings), HASH_BYTES)
    .u8(entry.signatures.length);
  for (const { checker, signature } of entry.signatures) writer.u8(checker).fixed(signature, ED25519_SIGNATURE_BYTES);
  return writer.bytes(entry.body).finish();
}

/** Encodes the same settings as a new transaction (CHAIN-6). */
export function repeated(entry: SettingsEntry, random: Pick<Random, "bytes">): Uint8Array {
  return encode({ ...entry, counter: new Reader(random.bytes(COUNTER_BYTES)).u32() });
}

/** Reads a transaction of the namespace. Undefined if it is not an entry. Does not verify signatures. */
export function decode(bytes: Uint8Array): Entry | undefined {
  try {
    return decodeAll(bytes, read);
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
  if (kind !== BLOCK_KIND) return reader.refuse("the entry kind must be 1 or 2");
  const number = reader.u64();
  const [parent, hash, settings] = [readHash(reader), readHash(reader), readHash(reader)];
  const count = reader.u8();
  if (count > CHECKERS_MAX) return reader.refuse("too many signatures");
  const signatures = Array.from({ length: count }, () => ({
    checker: reader.u8(),
    signature: reader.fixed(ED25519_SIGNATURE_BYTES),
  }));
  return { kind: "block", number, parent, hash, settings, signatures, body: reader.view(BODY_BYTES_MAX) };
}

function readHash(reader: Reader): Hash {
  return hashFromBytes(reader.fixed(HASH_BYTES));
}
