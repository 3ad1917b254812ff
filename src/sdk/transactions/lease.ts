import { concatBytes } from "../../base/codec/hex.ts";
import { ed25519KeyOfFast, ed25519SignerOf } from "../../base/crypto/ed25519Fast.ts";
import { keccak256Many, keccakHash, type Hash } from "../../base/crypto/hash.ts";
import { leafHashes } from "../../base/crypto/merkle.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import { aborted, timeLimit } from "../../base/runtime/timeLimit.ts";
import { TokenBucket } from "../../base/runtime/tokenBucket.ts";
import * as Batch from "../../protocol/Batch.ts";
import { keyAt, keyOf, keysOf, type Key } from "../../protocol/lookup/key.ts";
import { KeyMap } from "../../protocol/lookup/keyMap.ts";
import type { NamespaceId } from "../../protocol/scalars.ts";
import * as Transaction from "../../protocol/Transaction.ts";
import { LeaseTracker, type ClientLease, type LeaseEnding, type LeaseSource } from "./leaseTracker.ts";

export type { ClientLease };

/** Nodes accept up to a minute. The difference is a margin for clock skew. */
const EXPIRY_MS = 50_000;

/** Creates a lease that signs with a local private key, given as a 32-byte seed (RFC 8032). */
export function leaseWithKey(id: bigint, namespace: NamespaceId, seed: Uint8Array): ClientLease {
  return { id, namespace, submitter: submitterOf(seed), sign: ed25519SignerOf(seed) };
}

/** The public key that `Leases.lease` and `Leases.setSubmitter` need. */
export function submitterOf(seed: Uint8Array): Uint8Array {
  return ed25519KeyOfFast(seed);
}

/** A retry is idempotent only if it reuses the same signature, so at least this many are kept, and at most twice as many. */
const REMEMBERED_MAX = 4_096;

/** An envelope's own signature is kept as a promise, and the stand-in for its batch's as a value. */
type Remembered = Transaction.LeaseUse | Promise<Transaction.LeaseUse>;

/** The newest signatures, by the key of their data. */
class Signatures {
  #newer = new KeyMap<Remembered>();
  #older = new KeyMap<Remembered>();

  get(key: Key): Remembered | undefined {
    return this.#newer.get(key) ?? this.#older.get(key);
  }

  set(key: Key, use: Remembered): void {
    if (this.#newer.size >= REMEMBERED_MAX) [this.#older, this.#newer] = [this.#newer, new KeyMap()];
    this.#newer.set(key, use);
  }

  delete(key: Key): void {
    this.#newer.delete(key);
    this.#older.delete(key);
  }
}

/**
 * Signs a submission with the namespace's lease key. Undefined if there is no lease. Data that was signed in a batch gets its own
 * signature too, and with it another hash.
 */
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

/** LEASE-16: this many transactions a second get their own signature, which every node and route accepts. */
export const SIGNED_ALONE_PER_SECOND = 50;

export interface LeaseUser extends UseLease {
  hasLease(namespace: NamespaceId): boolean;
  /**
   * Makes a batch with one envelope for each of `datas`, under the namespace's lease if it has one. Data that was submitted recently gets
   * the same envelope again.
   */
  signBatch(namespace: NamespaceId, datas: readonly Uint8Array[]): Promise<Batch.Batch>;
  /** The hash of the data's transaction, if it was recently signed in a batch. */
  hashInBatch(namespace: NamespaceId, data: Uint8Array): Hash | undefined;
}

export function createLeaseUser(
  leases: readonly ClientLease[],
  genesis: Hash,
  clock: Clock,
  options: LeaseOptions = {},
): LeaseUser {
  const foreign = leases.find(({ saved }) => saved !== undefined && saved.genesisHash !== genesis);
  if (foreign !== undefined) throw new TypeError(`lease ${String(foreign.id)} was bought on another network`);
  const known = new Signatures();
  const pick = createPicker(leases, clock, options);
  const alone = new TokenBucket(SIGNED_ALONE_PER_SECOND, 1_000);
  const expiry = (): bigint => BigInt(Math.floor(clock.wallMs()) + EXPIRY_MS);

  async function sign(lease: ClientLease, data: Uint8Array): Promise<Transaction.LeaseUse> {
    const use = { lease: lease.id, expiryMs: expiry() };
    const message = Transaction.leaseMessage(genesis, lease.namespace, data, use);
    return { ...use, signature: await lease.sign(message) };
  }

  function signAndRemember(lease: ClientLease, data: Uint8Array, key: Key): Promise<Transaction.LeaseUse> {
    const use = sign(lease, data);
    known.set(key, use);
    use.catch(() => known.delete(key));
    return use;
  }

  async function useLease(namespace: NamespaceId, data: Uint8Array): ReturnType<UseLease> {
    const lease = await pick(namespace);
    if (lease === undefined) return undefined;
    const key = keyOf(namespace, keccakHash(data));
    const before = known.get(key);
    return before instanceof Promise ? before : signAndRemember(lease, data, key);
  }

  async function signBatch(namespace: NamespaceId, datas: readonly Uint8Array[]): Promise<Batch.Batch> {
    const lease = await pick(namespace);
    if (lease === undefined) {
      return { namespace, envelopes: datas.map((data) => Transaction.plain(namespace, data).envelope) };
    }
    const nowMs = clock.monotonicMs();
    const isLight = alone.level(nowMs) >= datas.length;
    // A heavy load keeps the bucket empty, and so pays for no single signatures at all.
    alone.take(datas.length, nowMs, 0);
    const inBatch = { lease: lease.id, expiryMs: expiry(), signature: Transaction.SIGNED_IN_BATCH };
    const keys = keysOf(namespace, keccak256Many(datas));
    const uses = datas.map((data, index) => {
      const key = keyAt(keys, index);
      const before = known.get(key);
      // One signature cannot cover an envelope of the lease that this one has renewed.
      if (before instanceof Promise || before?.lease === lease.id) return { data, use: before };
      if (isLight || data.length > Batch.SIGNED_DATA_BYTES_MAX) return { data, use: signAndRemember(lease, data, key) };
      known.set(key, inBatch);
      return { data, use: inBatch };
    });
    const envelopes: Uint8Array[] = [];
    const prefix = Transaction.leased(namespace, new Uint8Array(0), inBatch).envelope;
    for (const { data, use } of uses) {
      if (use === inBatch) envelopes.push(concatBytes(prefix, data));
      else envelopes.push(Transaction.leased(namespace, data, use instanceof Promise ? await use : use).envelope);
    }
    const covered = envelopes.filter(Transaction.isSignedInBatch);
    if (covered.length === 0) return { namespace, envelopes };
    const listed = { lease: lease.id, hashes: leafHashes(covered) };
    const signature = await lease.sign(Batch.leaseMessage(genesis, namespace, listed));
    return { namespace, envelopes, signed: { ...listed, signature } };
  }

  const hasLease = (namespace: NamespaceId): boolean => leases.some((lease) => lease.namespace === namespace);

  function hashInBatch(namespace: NamespaceId, data: Uint8Array): Hash | undefined {
    if (!hasLease(namespace) || data.length > Batch.SIGNED_DATA_BYTES_MAX) return undefined;
    const use = known.get(keyOf(namespace, keccakHash(data)));
    if (use === undefined || use instanceof Promise) return undefined;
    return Transaction.hash(Transaction.leased(namespace, data, use));
  }

  return Object.assign(useLease, { hasLease, signBatch, hashInBatch });
}
