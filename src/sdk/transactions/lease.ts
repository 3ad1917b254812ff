import { ed25519 } from "@noble/curves/ed25519.js";

import { keccakHash, type Hash } from "../../base/crypto/hash.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import { keepNewest } from "../../base/runtime/keepNewest.ts";
import type { NamespaceId } from "../../protocol/scalars.ts";
import * as Transaction from "../../protocol/Transaction.ts";

/** A lease from L1, for submissions to its namespace. */
export interface ClientLease {
  /** The id that `Leases.lease` returned. */
  readonly id: bigint;
  readonly namespace: NamespaceId;
  /** Signs with the submitter's Ed25519 key, and returns the 64-byte signature. */
  sign(message: Uint8Array): Uint8Array | Promise<Uint8Array>;
}

/** Nodes accept up to a minute. The difference is a margin for clock skew. */
const EXPIRY_MS = 50_000;

/** Creates a lease that signs with a local private key, given as a 32-byte seed (RFC 8032). */
export function leaseWithKey(id: bigint, namespace: NamespaceId, seed: Uint8Array): ClientLease {
  return { id, namespace, sign: (message) => ed25519.sign(message, seed) };
}

/** The public key that `Leases.lease` and `Leases.setSubmitter` need. */
export function submitterOf(seed: Uint8Array): Uint8Array {
  return ed25519.getPublicKey(seed);
}

/** Maximum number of cached signatures. A retry is idempotent only if it reuses the same signature. */
const REMEMBERED_MAX = 4_096;

/** Signs a submission with the namespace's lease key. Undefined if there is no lease. */
export type UseLease = (namespace: NamespaceId, data: Uint8Array) => Promise<Transaction.LeaseUse | undefined>;

export function createLeaseUser(leases: readonly ClientLease[], genesis: Hash, clock: Clock): UseLease {
  const known = new Map<string, Promise<Transaction.LeaseUse>>();

  async function sign(lease: ClientLease, data: Uint8Array): Promise<Transaction.LeaseUse> {
    const use = { lease: lease.id, expiryMs: BigInt(Math.floor(clock.wallMs()) + EXPIRY_MS) };
    const message = Transaction.leaseMessage(genesis, lease.namespace, data, use);
    return { ...use, signature: await lease.sign(message) };
  }

  return async (namespace, data) => {
    const lease = leases.find((each) => each.namespace === namespace);
    if (lease === undefined) return undefined;
    const key = `${String(namespace)}/${keccakHash(data)}`;
    const use = known.get(key) ?? sign(lease, data);
    known.set(key, use);
    keepNewest(known, REMEMBERED_MAX);
    try {
      return await use;
    } catch (error) {
      known.delete(key);
      throw error;
    }
  };
}
