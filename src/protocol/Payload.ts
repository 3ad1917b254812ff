import { decodeAll, DecodeError, type DecodeFault, type Reader } from "../base/codec/reader.ts";
import { Writer } from "../base/codec/writer.ts";
import { HASH_BYTES, hashBytes, hashFromBytes, type Hash } from "../base/crypto/hash.ts";
import * as Merkle from "../base/crypto/merkle.ts";
import type { BlockLimits } from "./ClusterConfig.ts";
import { isOpaque } from "./ethereum/match.ts";
import * as HandoverIndex from "./HandoverIndex.ts";
import type * as NamespaceTable from "./NamespaceTable.ts";
import { NamespaceId } from "./scalars.ts";
import * as Transaction from "./Transaction.ts";

export interface NamespacePayload {
  readonly namespace: NamespaceId;
  readonly envelopes: readonly Uint8Array[];
}

/** The transactions of a block, by namespace. Ids are strictly increasing, and every namespace has a transaction. */
export type Payload = readonly NamespacePayload[];

/** Why a payload makes its block invalid. Depends only on the payload and the cluster config, so all nodes agree. */
export type PayloadFault =
  | DecodeFault
  | Transaction.EnvelopeFault
  | { readonly code: "namespaces-not-increasing"; readonly namespace: bigint; readonly previous: bigint }
  | { readonly code: "empty-namespace"; readonly namespace: bigint }
  | { readonly code: "payload-too-large"; readonly bytes: number; readonly maximum: number }
  | { readonly code: "too-many-transactions" | "too-many-listed"; readonly given: number; readonly maximum: number };

export type PayloadResult =
  { readonly ok: true; readonly payload: Payload } | { readonly ok: false; readonly fault: PayloadFault };

/** An empty payload is encoded as no bytes at all. */
export function encode(payload: Payload): Uint8Array {
  if (payload.length === 0) return new Uint8Array(0);
  const writer = new Writer(encodedLength(payload));
  writer.list(payload, (out, item) => {
    out.u64(item.namespace).list(item.envelopes, (inner, envelope) => inner.bytes(envelope));
  });
  return writer.finish();
}

function encodedLength(payload: Payload): number {
  let length = 4;
  for (const { envelopes } of payload) {
    length += 8 + 4;
    for (const envelope of envelopes) length += 4 + envelope.length;
  }
  return length;
}

/** Decodes and checks the payload of a block. The envelopes are views of `bytes`, not copies. */
export function decode(bytes: Uint8Array, limits: BlockLimits): PayloadResult {
  if (bytes.length === 0) return { ok: true, payload: [] };
  if (bytes.length > limits.payloadBytesMax) {
    const fault = { code: "payload-too-large", bytes: bytes.length, maximum: limits.payloadBytesMax } as const;
    return { ok: false, fault };
  }
  let payload: Payload;
  try {
    payload = decodeAll(bytes, (reader) => readPayload(reader, limits));
  } catch (error) {
    if (error instanceof DecodeError) return { ok: false, fault: error.fault };
    throw error;
  }
  const fault = check(payload, limits);
  return fault === undefined ? { ok: true, payload } : { ok: false, fault };
}

function readPayload(reader: Reader, limits: BlockLimits): Payload {
  const payload = reader.list(limits.namespacesMax, (outer) => ({
    namespace: NamespaceId(outer.u64()),
    envelopes: outer.list(limits.transactionsMax, (inner) => inner.view(limits.transactionBytesMax)),
  }));
  if (payload.length === 0) reader.refuse("an empty payload must be encoded as zero bytes");
  return payload;
}

/** Checks what the encoding does not guarantee. */
function check(payload: Payload, limits: BlockLimits): PayloadFault | undefined {
  let previous: bigint | undefined;
  let transactions = 0;
  for (const { namespace, envelopes } of payload) {
    if (previous !== undefined && namespace <= previous)
      return { code: "namespaces-not-increasing", namespace, previous };
    if (envelopes.length === 0) return { code: "empty-namespace", namespace };
    if (namespace === HandoverIndex.LISTED && envelopes.length > HandoverIndex.LISTED_MAX) {
      return { code: "too-many-listed", given: envelopes.length, maximum: HandoverIndex.LISTED_MAX };
    }
    previous = namespace;
    transactions += envelopes.length;
    for (const envelope of envelopes) {
      const fault = Transaction.faultOf(envelope);
      if (fault !== undefined) return fault;
    }
  }
  if (transactions > limits.transactionsMax) {
    return { code: "too-many-transactions", given: transactions, maximum: limits.transactionsMax };
  }
  return undefined;
}

/** Describes one namespace of a payload without its bytes. */
export interface NamespaceContents {
  readonly namespace: NamespaceId;
  /** The packed hashes of the transactions, which are the leaves of the namespace's tree. */
  readonly leaves: Uint8Array;
  /** The total length of the envelopes. */
  readonly bytes: number;
  /** FIND-4: true if it is known that no envelope contains an Ethereum transaction. */
  readonly isOpaque?: boolean;
}

/** Describes a payload without its bytes. This is enough to index its transactions and to prove them. */
export type Contents = readonly NamespaceContents[];

/** Returns the hash of an envelope if it is already known. */
export type KnownHash = (envelope: Uint8Array) => Hash | undefined;

/** A shorter envelope is hashed faster than it is looked up. */
export const LOOKED_UP_BYTES_MIN = 1_024;

export function contents(payload: Payload, known?: KnownHash): Contents {
  return payload.map(({ namespace, envelopes }) => {
    const bytes = envelopes.reduce((sum, { length }) => sum + length, 0);
    return { namespace, leaves: leavesOf(envelopes, known), bytes, isOpaque: envelopes.every(isOpaque) };
  });
}

export function transactionCount(described: Contents): number {
  return described.reduce((sum, { leaves }) => sum + leaves.length / HASH_BYTES, 0);
}

function leavesOf(envelopes: readonly Uint8Array[], known: KnownHash | undefined): Uint8Array {
  if (known === undefined) return Merkle.leafHashes(envelopes);
  const found = envelopes.map((envelope) => (envelope.length < LOOKED_UP_BYTES_MIN ? undefined : known(envelope)));
  const computed = Merkle.leafHashes(envelopes.filter((_, index) => found[index] === undefined));
  if (computed.length === HASH_BYTES * envelopes.length) return computed;
  const leaves = new Uint8Array(HASH_BYTES * envelopes.length);
  let at = 0;
  for (const [index, hash] of found.entries()) {
    leaves.set(hash === undefined ? computed.subarray(at, (at += HASH_BYTES)) : hashBytes(hash), HASH_BYTES * index);
  }
  return leaves;
}

/** The namespace table that the header commits to. */
export function table(described: Contents): NamespaceTable.NamespaceTable {
  return described.map(({ namespace, leaves }) => ({
    namespace,
    txCount: BigInt(leaves.length / HASH_BYTES),
    txRoot: hashFromBytes(Merkle.packedRoot(Merkle.packedTree(leaves))),
  }));
}

/** Groups transactions by namespace, and keeps their order within each. */
export function fromTransactions(transactions: readonly Transaction.Transaction[]): Payload {
  const groups = new Map<NamespaceId, Uint8Array[]>();
  for (const { namespace, envelope } of transactions) {
    const group = groups.get(namespace);
    if (group === undefined) groups.set(namespace, [envelope]);
    else group.push(envelope);
  }
  return [...groups].sort(([a], [b]) => (a < b ? -1 : 1)).map(([namespace, envelopes]) => ({ namespace, envelopes }));
}
