import { concatBytes } from "../base/codec/hex.ts";
import type { Reader } from "../base/codec/reader.ts";
import type { Writer } from "../base/codec/writer.ts";
import { hashBytes, hashFromBytes, type Hash } from "../base/crypto/hash.ts";
import * as merkle from "../base/crypto/merkle.ts";
import { wordOf } from "../base/crypto/typedData.ts";
import { NamespaceId } from "./scalars.ts";

/** One namespace of a block. */
export interface Entry {
  readonly namespace: NamespaceId;
  /** At least 1. Namespaces without transactions are left out. */
  readonly txCount: bigint;
  /** The Merkle root over the envelopes, in order. */
  readonly txRoot: Hash;
}

/** The namespaces of a block by ascending id. */
export type NamespaceTable = readonly Entry[];

/** abi.encode(uint64 namespace, uint64 txCount, bytes32 txRoot). */
export function leaf(entry: Entry): Uint8Array {
  return concatBytes(wordOf(entry.namespace), wordOf(entry.txCount), hashBytes(entry.txRoot));
}

export function write(writer: Writer, { namespace, txCount, txRoot }: Entry): void {
  writer.u64(namespace).u64(txCount).fixed(hashBytes(txRoot), 32);
}

export function read(reader: Reader): Entry {
  return { namespace: NamespaceId(reader.u64()), txCount: reader.u64(), txRoot: hashFromBytes(reader.fixed(32)) };
}

/** The `namespaces` field of the header. */
export function root(table: NamespaceTable): Hash {
  return hashFromBytes(merkle.sizedRoot(BigInt(table.length), merkle.root(table.map(leaf))));
}

export function txRoot(envelopes: readonly Uint8Array[]): Hash {
  return hashFromBytes(merkle.root(envelopes));
}

export const EMPTY_NAMESPACES: Hash = root([]);
