import type { Hash } from "../../base/crypto/hash.ts";
import { expectPresent } from "../../base/runtime/assert.ts";
import type { BlockLimits } from "../../protocol/ClusterConfig.ts";
import * as HandoverIndex from "../../protocol/HandoverIndex.ts";
import { keyAt, keysOf, type Key } from "../../protocol/lookup/key.ts";
import * as NamespaceTable from "../../protocol/NamespaceTable.ts";
import * as Payload from "../../protocol/Payload.ts";
import * as Transaction from "../../protocol/Transaction.ts";
import type { LeasedTransaction } from "./leases.ts";
import { withRecords } from "./sealingRecords.ts";

/** A valid payload with all its derived data, so that it is hashed only once. */
export interface OpenedPayload {
  readonly bytes: Uint8Array;
  readonly namespaces: Payload.Contents;
  /** The mempool keys of all transactions. */
  readonly keys: readonly Key[];
  /** The transactions that name a lease, as views of `bytes`. */
  readonly leased: readonly LeasedTransaction[];
  /** The hashes that the block adds to the index of the next handover. */
  readonly listed: readonly Hash[];
  /** The namespaces that contain a record of sealing, as views of `bytes`. */
  readonly sealing: Payload.Payload;
}

/**
 * DA-6: a payload is valid if its encoding is canonical and within the limits, and if its namespace table matches the header. This depends
 * only on payload, header and cluster config. Undefined if the payload is invalid.
 */
export function openPayload(
  bytes: Uint8Array,
  namespaces: Hash,
  limits: BlockLimits,
  hashOf?: Payload.KnownHash,
): OpenedPayload | undefined {
  const decoded = Payload.decode(bytes, limits);
  if (!decoded.ok) return undefined;
  const opened = withHashes(bytes, decoded.payload, hashOf);
  return NamespaceTable.root(Payload.table(opened.namespaces)) === namespaces ? opened : undefined;
}

/** Opens a payload that this node has built itself. */
export function withHashes(bytes: Uint8Array, payload: Payload.Payload, hashOf?: Payload.KnownHash): OpenedPayload {
  const namespaces = Payload.contents(payload, hashOf);
  const leased: LeasedTransaction[] = [];
  const keys: Key[] = [];
  for (const [at, { namespace, envelopes }] of payload.entries()) {
    const own = keysOf(namespace, expectPresent(namespaces[at], "the contents of a namespace").leaves);
    envelopes.forEach((envelope, index) => {
      const key = keyAt(own, index);
      keys.push(key);
      if (Transaction.usesLease(envelope)) leased.push({ namespace, envelope, key });
    });
  }
  return { bytes, namespaces, keys, leased, listed: HandoverIndex.listed(payload), sealing: withRecords(payload) };
}
