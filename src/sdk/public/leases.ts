import { uint64, type BytesLike, type IntegerLike } from "../../base/codec/arguments.ts";
import { bytes32, namespaceId } from "../arguments/values.ts";
import * as Leases from "../transactions/lease.ts";

/** Creates a lease that signs with a local private key, given as a 32-byte seed (RFC 8032). */
export function leaseWithKey(id: IntegerLike, namespace: IntegerLike, seed: BytesLike): Leases.ClientLease {
  return Leases.leaseWithKey(uint64(id, "id"), namespaceId(namespace, "namespace"), bytes32(seed, "seed"));
}

/** The public key that `Leases.lease` and `Leases.setSubmitter` need. */
export function submitterOf(seed: BytesLike): Uint8Array {
  return Leases.submitterOf(bytes32(seed, "seed"));
}
