import { verifyEd25519Native } from "../../base/crypto/ed25519Native.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import { assert } from "../../base/runtime/assert.ts";
import { TokenBucket } from "../../base/runtime/tokenBucket.ts";
import * as Batch from "../../protocol/Batch.ts";
import type { Key } from "../../protocol/lookup/key.ts";
import type { Lease } from "../../protocol/Lease.ts";
import type { NamespaceId } from "../../protocol/scalars.ts";
import * as Transaction from "../../protocol/Transaction.ts";

/** A transaction in a block that names a lease. */
export interface LeasedTransaction extends Transaction.Transaction {
  readonly key: Key;
}

export interface LeasedBlock {
  readonly timestamp: bigint;
  readonly leased: readonly LeasedTransaction[];
}

/** LEASE-8: the queue for a leased submission, and the time at which its authorization expires. */
export interface Claim {
  readonly lease: Lease;
  readonly source: string;
  readonly untilMs: bigint;
}

/** A submission without a claim is not rejected, but treated like any other. */
export type ClaimResult =
  { readonly ok: true; readonly claim: Claim | undefined } | { readonly ok: false; readonly reason: string };

/** How far in the future an authorization may expire. Included transactions must be remembered until then. */
export const EXPIRY_MS_MAX = 60_000n;
/** A token bucket holds this many milliseconds' worth of bandwidth. */
const BUCKET_MS = 1_000;
/** After a clock error, header time advances by only a millisecond a block. Such a block refills the buckets by this much instead. */
const STALLED_FILL_MS = 50;

interface Account {
  readonly lease: Lease;
  /** The name of its queue. */
  readonly source: string;
  /** Runs on `LeaseBook.#filledMs`. A large transaction can make its level negative. */
  readonly bucket: TokenBucket;
}

/** The lease and the expiry that an envelope names, which all envelopes of a batch share. */
interface Terms extends Omit<Transaction.LeaseUse, "signature"> {
  readonly bytes: Uint8Array;
  readonly account: Account | undefined;
}

/** The tag, the lease and the expiry. */
const TERMS_BYTES = 17;

/**
 * Tracks who may use each lease and how much bandwidth it has left. Only final blocks change the buckets, so all
 * leaders agree on them, except in the first second after startup.
 */
export class LeaseBook {
  readonly #genesis: Hash;
  readonly #accounts = new Map<bigint, Account>();
  /** The clock that refills the buckets. It advances with each final block. */
  #filledMs = 0;
  /** The header time of the newest final block. */
  #newestMs: bigint | undefined;
  #chargedBytes = 0;
  #lastTerms: Terms | undefined;

  constructor(genesis: Hash) {
    this.#genesis = genesis;
  }

  /** The total length of the envelopes that `finalized` has charged. */
  get chargedBytes(): number {
    return this.#chargedBytes;
  }

  /** Updates the leases from L1. A new one starts with a full bucket. */
  replace(leases: readonly Lease[]): void {
    const before = new Map(this.#accounts);
    this.#accounts.clear();
    this.#lastTerms = undefined;
    for (const lease of leases) {
      const bucket = before.get(lease.id)?.bucket ?? new TokenBucket(lease.bytesPerSecond, BUCKET_MS);
      bucket.perSecond = lease.bytesPerSecond;
      this.#accounts.set(lease.id, { lease, source: sourceOf(lease.id), bucket });
    }
  }

  /**
   * Checks whether a submission may use the lease that it names. If the authorization or the lease has expired, the
   * submission is treated as free traffic, so a rollup keeps running between two leases. `signedInBatch` is the lease whose
   * submitter has signed the transaction with its batch.
   */
  claim(transaction: Transaction.Transaction, nowMs: bigint, signedInBatch?: bigint): ClaimResult {
    const use = this.#termsOf(transaction.envelope);
    if (use === undefined) return { ok: true, claim: undefined };
    const { account } = use;
    if (use.expiryMs > nowMs + EXPIRY_MS_MAX) {
      return { ok: false, reason: `the expiry must be within ${String(EXPIRY_MS_MAX)} ms from now` };
    }
    if (account === undefined) return { ok: true, claim: undefined };
    const { namespace } = account.lease;
    if (namespace !== transaction.namespace) {
      return { ok: false, reason: `lease ${String(use.lease)} is for namespace ${String(namespace)}` };
    }
    // Even a late or early submission is checked. Its block may have another time, and the lease would pay for a forgery.
    if (Transaction.isSignedInBatch(transaction.envelope)) {
      // LEASE-18: header time never goes back, so no block can charge the lease for this any more.
      if (use.expiryMs < (this.#newestMs ?? 0n)) return { ok: true, claim: undefined };
      if (transaction.envelope.length - Transaction.LEASED_OVERHEAD_BYTES > Batch.SIGNED_DATA_BYTES_MAX) {
        const reason = `data of more than ${String(Batch.SIGNED_DATA_BYTES_MAX)} bytes needs its own lease signature`;
        return { ok: false, reason };
      }
      if (signedInBatch !== use.lease) return notSigned(use.lease, "a batch with this transaction");
    } else if (!this.#isSigned(account, transaction)) return notSigned(use.lease, "this");
    if (use.expiryMs <= nowMs || !isActive(account.lease, nowMs)) return { ok: true, claim: undefined };
    return { ok: true, claim: { lease: account.lease, source: account.source, untilMs: use.expiryMs } };
  }

  /** LEASE-15: whether the submitter of a known lease has signed these hashes. */
  isBatchSigned(namespace: NamespaceId, signed: Batch.BatchSignature): boolean {
    const lease = this.#accounts.get(signed.lease)?.lease;
    if (lease?.namespace !== namespace) return false;
    return verifyEd25519Native(lease.submitter, Batch.leaseMessage(this.#genesis, namespace, signed), signed.signature);
  }

  /** Whether a transaction in a block with this timestamp names a lease that it could use. The signature is not checked. */
  covers(transaction: Transaction.Transaction, timestamp: bigint): boolean {
    return this.#named(transaction, timestamp) !== undefined;
  }

  /** The lease that `covers` finds. */
  leaseNamedBy(transaction: Transaction.Transaction, timestamp: bigint): Lease | undefined {
    return this.#named(transaction, timestamp)?.lease;
  }

  #named({ namespace, envelope }: Transaction.Transaction, timestamp: bigint): Account | undefined {
    const terms = this.#termsOf(envelope);
    if (terms === undefined || terms.expiryMs < timestamp) return undefined;
    const { account } = terms;
    return account?.lease.namespace === namespace && isActive(account.lease, timestamp) ? account : undefined;
  }

  /** Undefined if the envelope names no lease, or is malformed. */
  #termsOf(envelope: Uint8Array): Terms | undefined {
    if (!Transaction.usesLease(envelope) || Transaction.faultOf(envelope) !== undefined) return undefined;
    const last = this.#lastTerms;
    if (last !== undefined && startsWith(envelope, last.bytes)) return last;
    const { lease, expiryMs } = opened(envelope).use;
    const bytes = new Uint8Array(envelope.subarray(0, TERMS_BYTES));
    return (this.#lastTerms = { bytes, lease, expiryMs, account: this.#accounts.get(lease) });
  }

  #isSigned({ lease }: Account, { namespace, envelope }: Transaction.Transaction): boolean {
    const { data, use } = opened(envelope);
    const message = Transaction.leaseMessage(this.#genesis, namespace, data, use);
    return verifyEd25519Native(lease.submitter, message, use.signature);
  }

  /**
   * LEASE-9: drains the buckets for a final block. `isNew` returns whether a transaction appears for the first time. A
   * dishonest leader may have forged transactions, so a bucket goes negative only after a signature check. Each block
   * causes at most one check per lease. Returns the transactions that were charged to a lease.
   */
  finalized(
    { timestamp, leased }: LeasedBlock,
    isNew: (transaction: LeasedTransaction) => boolean,
  ): LeasedTransaction[] {
    const charged: LeasedTransaction[] = [];
    this.#filledMs += fillMs(this.#newestMs ?? timestamp, timestamp);
    this.#newestMs = timestamp;
    const checked = new Set<Account>();
    for (const transaction of leased) {
      const account = this.#named(transaction, timestamp);
      if (account === undefined || !isNew(transaction)) continue;
      const level = account.bucket.level(this.#filledMs);
      const rest = level - transaction.envelope.length;
      if (level <= 0 || checked.has(account)) continue;
      if (rest < 0) checked.add(account);
      if (rest < 0 && !this.#isSigned(account, transaction)) continue;
      account.bucket.take(transaction.envelope.length, this.#filledMs);
      this.#chargedBytes += transaction.envelope.length;
      charged.push(transaction);
    }
    return charged;
  }

  /**
   * Returns the bytes that each queue may use in a block at `nowMs`. `above` contains that block's unfinalized
   * ancestors.
   */
  allowances(nowMs: bigint, above: readonly LeasedBlock[]): Map<string, number> {
    const used = new Map<Account, number>();
    for (const { leased, timestamp } of above) {
      for (const transaction of leased) {
        const account = this.#named(transaction, timestamp);
        if (account !== undefined) used.set(account, (used.get(account) ?? 0) + transaction.envelope.length);
      }
    }
    let filledMs = this.#filledMs;
    let previousMs = this.#newestMs ?? nowMs;
    for (const timestamp of [...above.map((block) => block.timestamp), nowMs]) {
      filledMs += fillMs(previousMs, timestamp);
      previousMs = timestamp;
    }
    const allowances = new Map<string, number>();
    for (const account of this.#accounts.values()) {
      const { id } = account.lease;
      const level = account.bucket.level(filledMs);
      // The claims in these blocks are unverified, so they can reduce the allowance but never exhaust it.
      const left = Math.max(1, level - (used.get(account) ?? 0));
      if (level > 0 && isActive(account.lease, nowMs)) allowances.set(sourceOf(id), left);
    }
    return allowances;
  }
}

function opened(envelope: Uint8Array): { readonly data: Uint8Array; readonly use: Transaction.LeaseUse } {
  const result = Transaction.open(envelope);
  assert(result.ok && result.use !== undefined, "the envelope must name a lease");
  return { data: result.data, use: result.use };
}

function startsWith(bytes: Uint8Array, prefix: Uint8Array): boolean {
  for (let at = 0; at < prefix.length; at++) if (bytes[at] !== prefix[at]) return false;
  return true;
}

function notSigned(lease: bigint, what: string): ClaimResult {
  const remedy = "sign with the key that the lease names on L1, or change it with Leases.setSubmitter";
  return { ok: false, reason: `the submitter of lease ${String(lease)} did not sign ${what}: ${remedy}` };
}

function isActive({ fromMs, untilMs }: Lease, atMs: bigint): boolean {
  return fromMs <= atMs && atMs < untilMs;
}

function fillMs(from: bigint, to: bigint): number {
  return to - from <= 1n ? STALLED_FILL_MS : Math.min(BUCKET_MS, Number(to - from));
}

/** Names a lease's queue. The other queues are named after node keys. */
function sourceOf(lease: bigint): string {
  return `lease ${String(lease)}`;
}
