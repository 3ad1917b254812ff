import type { Reader } from "../base/codec/reader.ts";
import { Writer } from "../base/codec/writer.ts";
import { HASH_BYTES, hashBytes, keccak256, type Hash } from "../base/crypto/hash.ts";
import { NamespaceId } from "./scalars.ts";

/**
 * Transactions of one namespace that travel together. A batch is not atomic, and leaves no trace in a block: each of its transactions
 * is accepted, ordered and proven on its own.
 */
export interface Batch {
  readonly namespace: NamespaceId;
  readonly envelopes: readonly Uint8Array[];
  readonly signed?: BatchSignature;
}

/** LEASE-15: one signature for the envelopes of a lease that have none of their own. It also proves any part of the batch. */
export interface BatchSignature {
  readonly lease: bigint;
  /** The packed hashes of the transactions that were signed. */
  readonly hashes: Uint8Array;
  /** The Ed25519 signature of `leaseMessage` by the submitter that the lease names, 64 bytes. */
  readonly signature: Uint8Array;
}

/** The reason that a node without a seat gives for an envelope that is signed in its batch. It has not kept the envelope. */
export const NEEDS_OWN_SIGNATURE =
  "this node is not in the committee, and relays only transactions with their own lease signature";

export const TRANSACTIONS_MAX = 1_024;
/** The limit on the total length of the envelopes. A longer transaction is submitted on its own. */
export const BYTES_MAX = 512 * 1024;
/** LEASE-15: longer data needs its own signature, because only that lets it overdraw a lease (LEASE-9). */
export const SIGNED_DATA_BYTES_MAX = 2_048;

const SIGNATURE_BYTES = 64;
/** No message of a single transaction starts like this, so neither kind of signature can stand for the other. */
const LEASE_PREFIX = new TextEncoder().encode("Crema lease batch 1");

/** The message that the submitter of a lease signs. Each hash covers its transaction's expiry and data. */
export function leaseMessage(
  genesis: Hash,
  namespace: NamespaceId,
  { lease, hashes }: Omit<BatchSignature, "signature">,
): Uint8Array {
  return new Writer()
    .fixed(LEASE_PREFIX, LEASE_PREFIX.length)
    .fixed(hashBytes(genesis), HASH_BYTES)
    .u64(lease)
    .u64(namespace)
    .fixed(keccak256(hashes), HASH_BYTES)
    .finish();
}

/** The transactions at these positions, with the signature of the whole batch. */
export function part(batch: Batch, positions: readonly number[]): Batch {
  return { ...batch, envelopes: positions.flatMap((position) => batch.envelopes[position] ?? []) };
}

/** The total length of the envelopes. */
export function bytesOf({ envelopes }: Pick<Batch, "envelopes">): number {
  return envelopes.reduce((sum, { length }) => sum + length, 0);
}

export function encodedLength(batch: Batch): number {
  const signed = batch.signed === undefined ? 0 : 8 + 4 + batch.signed.hashes.length + SIGNATURE_BYTES;
  return 8 + 4 + 4 * batch.envelopes.length + bytesOf(batch) + 1 + signed;
}

export function write(writer: Writer, { namespace, envelopes, signed }: Batch): void {
  writer.u64(namespace).list(envelopes, (out, envelope) => out.bytes(envelope));
  writer.optional(signed, (out, { lease, hashes, signature }) => {
    out.u64(lease).bytes(hashes).fixed(signature, SIGNATURE_BYTES);
  });
}

/** The envelopes and hashes are views of the reader's bytes, not copies. */
export function read(reader: Reader): Batch {
  const namespace = NamespaceId(reader.u64());
  const envelopes = reader.list(TRANSACTIONS_MAX, (inner) => inner.view(BYTES_MAX));
  if (bytesOf({ envelopes }) > BYTES_MAX) reader.refuse(`a batch may have at most ${String(BYTES_MAX)} bytes`);
  const signed = reader.optional(readSignature);
  return { namespace, envelopes, ...(signed && { signed }) };
}

function readSignature(reader: Reader): BatchSignature {
  const [lease, hashes] = [reader.u64(), reader.view(TRANSACTIONS_MAX * HASH_BYTES)];
  if (hashes.length % HASH_BYTES !== 0) reader.refuse("a batch's signature must list whole hashes");
  return { lease, hashes, signature: reader.fixed(SIGNATURE_BYTES) };
}
