import { concatBytes } from "../base/codec/hex.ts";
import { Writer } from "../base/codec/writer.ts";
import { hashBytes, hashFromBytes, keccakHash, type Hash } from "../base/crypto/hash.ts";
import { leafHash } from "../base/crypto/merkle.ts";
import { type NamespaceId } from "./scalars.ts";

/**
 * A transaction is data in a namespace, which Crema orders and does not interpret. A block contains its envelope: `0x00` and the data,
 * or, if it uses a lease, `0x01 ‖ uint64 lease ‖ uint64 expiry ‖ signature` and the data.
 */
export interface Transaction {
  readonly namespace: NamespaceId;
  readonly envelope: Uint8Array;
}

export interface LeaseUse {
  readonly lease: bigint;
  /** When the authorization expires, in milliseconds since the Unix epoch. */
  readonly expiryMs: bigint;
  /** The ed25519 signature of `leaseMessage` by the submitter that the lease names, 64 bytes. */
  readonly signature: Uint8Array;
}

export type EnvelopeFault =
  | { readonly code: "empty-envelope" }
  | { readonly code: "unknown-envelope"; readonly tag: number }
  | { readonly code: "truncated-envelope"; readonly bytes: number };

const PLAIN = 0x00;
const LEASED = 0x01;
const PLAIN_PREFIX = Uint8Array.of(PLAIN);
const SIGNATURE_BYTES = 64;
export const LEASED_OVERHEAD_BYTES = 1 + 8 + 8 + SIGNATURE_BYTES;
/** The domain separator of lease messages, which makes the signature invalid for any other purpose. */
const LEASE_PREFIX = new TextEncoder().encode("Crema lease 1");
export const PLAIN_OVERHEAD_BYTES = 1;

/**
 * PAYLOAD-7: identifies a transaction within its namespace. It is also the transaction's leaf hash in the namespace's
 * Merkle tree, so nobody has to hash an envelope twice.
 */
export function hash({ envelope }: Pick<Transaction, "envelope">): Hash {
  return hashFromBytes(leafHash(envelope));
}

export function plain(namespace: NamespaceId, data: Uint8Array): Transaction {
  return { namespace, envelope: concatBytes(PLAIN_PREFIX, data) };
}

export function usesLease(envelope: Uint8Array): boolean {
  return envelope[0] === LEASED;
}

/** Where the data of a valid envelope starts. */
export function dataOffset(envelope: Uint8Array): number {
  return usesLease(envelope) ? LEASED_OVERHEAD_BYTES : PLAIN_OVERHEAD_BYTES;
}

/** LEASE-15: fills the place of the signature if the transaction is signed with its batch. No key can make this signature. */
export const SIGNED_IN_BATCH: Uint8Array = new Uint8Array(SIGNATURE_BYTES).fill(0xff);

/** Whether the envelope names a lease, and relies on the signature of its batch. */
export function isSignedInBatch(envelope: Uint8Array): boolean {
  if (envelope[0] !== LEASED) return false;
  for (let at = LEASED_OVERHEAD_BYTES - SIGNATURE_BYTES; at < LEASED_OVERHEAD_BYTES; at++) {
    if (envelope[at] !== 0xff) return false;
  }
  return true;
}

export function leased(namespace: NamespaceId, data: Uint8Array, use: LeaseUse): Transaction {
  const envelope = new Writer(LEASED_OVERHEAD_BYTES + data.length)
    .u8(LEASED)
    .u64(use.lease)
    .u64(use.expiryMs)
    .fixed(use.signature, SIGNATURE_BYTES)
    .fixed(data, data.length)
    .finish();
  return { namespace, envelope };
}

/** The message that the submitter of a lease signs. The signature is valid only for this chain, this namespace and this data. */
export function leaseMessage(
  genesis: Hash,
  namespace: NamespaceId,
  data: Uint8Array,
  { lease, expiryMs }: Omit<LeaseUse, "signature">,
): Uint8Array {
  return new Writer()
    .fixed(LEASE_PREFIX, LEASE_PREFIX.length)
    .fixed(hashBytes(genesis), 32)
    .u64(lease)
    .u64(namespace)
    .u64(expiryMs)
    .fixed(hashBytes(keccakHash(data)), 32)
    .finish();
}

export type EnvelopeResult =
  | { readonly ok: true; readonly data: Uint8Array; readonly use?: LeaseUse }
  | { readonly ok: false; readonly fault: EnvelopeFault };

/** Why an untrusted envelope cannot be read. Unlike `open`, this allocates nothing for a good one. */
export function faultOf(envelope: Uint8Array): EnvelopeFault | undefined {
  const tag = envelope[0];
  if (tag === undefined) return { code: "empty-envelope" };
  if (tag === PLAIN) return undefined;
  if (tag !== LEASED) return { code: "unknown-envelope", tag };
  return envelope.length < LEASED_OVERHEAD_BYTES ? { code: "truncated-envelope", bytes: envelope.length } : undefined;
}

/** Reads an untrusted envelope. The results are views of it, not copies. */
export function open(envelope: Uint8Array): EnvelopeResult {
  const fault = faultOf(envelope);
  if (fault !== undefined) return { ok: false, fault };
  if (envelope[0] === PLAIN) return { ok: true, data: envelope.subarray(PLAIN_OVERHEAD_BYTES) };
  const view = new DataView(envelope.buffer, envelope.byteOffset, envelope.length);
  const use = {
    lease: view.getBigUint64(1),
    expiryMs: view.getBigUint64(9),
    signature: envelope.subarray(17, LEASED_OVERHEAD_BYTES),
  };
  return { ok: true, data: envelope.subarray(LEASED_OVERHEAD_BYTES), use };
}

/** MEM-2: a transaction is identified by its namespace and envelope. */
export function keyOf(namespace: NamespaceId, hash: Hash): string {
  return `${String(namespace)}/${hash}`;
}
