import { ed25519 } from "@noble/curves/ed25519.js";

import { keccakHash, type Hash } from "../../base/crypto/hash.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import { keepNewest } from "../../base/runtime/keepNewest.ts";
import { aborted, timeLimit } from "../../base/runtime/timeLimit.ts";
import type { NamespaceId } from "../../protocol/scalars.ts";
import * as Transaction from "../../protocol/Transaction.ts";
import { LeaseTracker, type ClientLease, type LeaseEnding, type LeaseSource } from "./leaseTracker.ts";

export type { ClientLease };

/** Nodes accept up to a minute. The difference is a margin for clock skew. */
const EXPIRY_MS = 50_000;

/** Creates a lease that signs with a local private key, given as a 32-byte seed (RFC 8032). */
export function leaseWithKey(id: bigint, namespace: NamespaceId, seed: Uint8Array): ClientLease {
  return { id, namespace, submitter: submitterOf(seed), sign: (message) => ed25519.sign(message, seed) };
}

/** The public key that `Leases.lease` and `Leases.setSubmitter` need. */
export function submitterOf(seed: Uint8Array): Uint8Array {
  return ed25519.getPublicKey(seed);
}

/** Maximum number of cached signatures. A retry is idempotent only if it reuses the same signature. */
const REMEMBERED_MAX = 4_096;

/** Signs a submission with the namespace's lease key. Undefined if there is no lease. */
export type UseLease = (namespace: NamespaceId, data: Uint8Array) => Promise<Transaction.LeaseUse | undefined>;

export interface LeaseOptions {
  /**
   * Where to look up when the leases end, and whether they were renewed. `clientFromNetwork` uses the network's L1. With
   * null, nothing is looked up.
   */
  readonly leaseSource?: LeaseSource | null;
  /**
   * Called while the client submits, at most once an hour, from three days before a lease ends without a renewal. The
   * default prints the message with `console.warn`.
   */
  readonly onLeaseEnding?: (ending: LeaseEnding) => void;
}

/** How long a submission waits for L1 to show a renewal, if the lease that it knows has ended. */
const RENEWAL_WAIT_MS = 2_000;

function warnOnConsole({ message }: LeaseEnding): void {
  // eslint-disable-next-line no-console -- The SDK has no logger, and runs in browsers too.
  console.warn(`crema: ${message}`);
}

/** Returns a function that picks the lease for a submission, and warns if it ends soon. */
function createPicker(leases: readonly ClientLease[], clock: Clock, options: LeaseOptions) {
  const { leaseSource, onLeaseEnding = warnOnConsole } = options;
  const trackers = new Map<NamespaceId, LeaseTracker>();
  const waited = new Set<LeaseTracker>();
  return async (namespace: NamespaceId): Promise<ClientLease | undefined> => {
    const [first, ...others] = leases.filter((each) => each.namespace === namespace);
    if (first === undefined) return undefined;
    const tracker = trackers.get(namespace) ?? new LeaseTracker([first, ...others], leaseSource ?? undefined, clock);
    trackers.set(namespace, tracker);
    const endsAtMs = tracker.endsAtMs();
    if (endsAtMs !== undefined && tracker.ending() === undefined) return tracker.current();
    // The warning comes after the lookup, because that may find a renewal.
    const lookup = tracker.refresh().then(() => {
      const ending = tracker.takeWarning();
      if (ending !== undefined) onLeaseEnding(ending);
    });
    // Neither a failing callback nor a slow L1 may fail a submission.
    const settled = lookup.catch(() => undefined);
    if (endsAtMs !== undefined && endsAtMs <= clock.wallMs() && !waited.has(tracker)) {
      const limit = timeLimit(clock, RENEWAL_WAIT_MS);
      await Promise.race([settled, aborted(limit.signal)]);
      limit.end();
      waited.add(tracker);
    }
    return tracker.current();
  };
}

export function createLeaseUser(
  leases: readonly ClientLease[],
  genesis: Hash,
  clock: Clock,
  options: LeaseOptions = {},
): UseLease {
  const foreign = leases.find(({ saved }) => saved !== undefined && saved.genesisHash !== genesis);
  if (foreign !== undefined) throw new TypeError(`lease ${String(foreign.id)} was bought on another network`);
  const known = new Map<string, Promise<Transaction.LeaseUse>>();
  const pick = createPicker(leases, clock, options);

  async function sign(lease: ClientLease, data: Uint8Array): Promise<Transaction.LeaseUse> {
    const use = { lease: lease.id, expiryMs: BigInt(Math.floor(clock.wallMs()) + EXPIRY_MS) };
    const message = Transaction.leaseMessage(genesis, lease.namespace, data, use);
    return { ...use, signature: await lease.sign(message) };
  }

  return async (namespace, data) => {
    const lease = await pick(namespace);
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
