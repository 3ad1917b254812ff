import { describe, expect, it } from "vitest";

import { keccakHash, ZERO_HASH } from "../../../src/base/crypto/hash.ts";
import { EXPIRY_MS_MAX, LeaseBook, type LeasedTransaction } from "../../../src/node/mempool/leases.ts";
import { hashed } from "../../../src/node/mempool/mempool.ts";
import type { Lease } from "../../../src/protocol/Lease.ts";
import { NamespaceId } from "../../../src/protocol/scalars.ts";
import * as Transaction from "../../../src/protocol/Transaction.ts";
import { createLeaseUser, leaseWithKey, submitterOf } from "../../../src/sdk/transactions/lease.ts";
import { manualClock } from "../../support/manualClock.ts";

const NOW = 1_700_000_000_000n;
const RATE = 10_000;
const seed = new Uint8Array(32).fill(7);
const namespace = NamespaceId(5n);
const lease: Lease = {
  id: 3n,
  namespace,
  submitter: submitterOf(seed),
  bytesPerSecond: RATE,
  fromMs: NOW - 1_000n,
  untilMs: NOW + 3_600_000n,
};
const genesis = keccakHash(Uint8Array.of(1));

function bookOf(...leases: Lease[]): LeaseBook {
  const book = new LeaseBook(genesis);
  book.replace(leases);
  return book;
}

async function submission(bytes: number, label = 0, key = seed, id = lease.id): Promise<LeasedTransaction> {
  const use = createLeaseUser([leaseWithKey(id, namespace, key)], genesis, manualClock(Number(NOW)));
  const data = new Uint8Array(bytes - Transaction.LEASED_OVERHEAD_BYTES).fill(label);
  const signed = await use(namespace, data);
  if (signed === undefined) throw new Error("there is a lease for this namespace");
  const transaction = Transaction.leased(namespace, data, signed);
  return hashed(transaction);
}

const isNew = (): boolean => true;
const left = (book: LeaseBook, atMs: bigint): number | undefined => book.allowances(atMs, []).get("lease 3");

describe("claim", () => {
  it("LEASE-8: the submitter's signature admits a submission to the lease's queue", async () => {
    const { ok, ...rest } = bookOf(lease).claim(await submission(500), NOW);
    expect(ok).toBe(true);
    expect(rest).toMatchObject({ claim: { source: "lease 3" } });
  });

  it("LEASE-8: an unleased or expired submission is treated as free traffic", async () => {
    const book = bookOf(lease);
    expect(book.claim(Transaction.plain(namespace, seed), NOW)).toEqual({ ok: true, claim: undefined });
    expect(book.claim(await submission(500), NOW + EXPIRY_MS_MAX)).toEqual({ ok: true, claim: undefined });
  });

  it("LEASE-8: reports why a lease cannot be used", async () => {
    const other = new Uint8Array(32).fill(8);
    expect(bookOf(lease).claim(await submission(500, 0, other), NOW)).toMatchObject({
      ok: false,
      reason: expect.stringMatching(/^the submitter of lease 3 did not sign this: sign with the key/) as string,
    });
    const elsewhere = bookOf({ ...lease, namespace: NamespaceId(6n) });
    expect(elsewhere.claim(await submission(500), NOW)).toEqual({ ok: false, reason: "lease 3 is for namespace 6" });
    expect(bookOf(lease).claim(await submission(500), NOW - 60_000n)).toMatchObject({ ok: false });
  });

  it("LEASE-8: submissions outside the lease period are treated as free traffic", async () => {
    const given = await submission(500);
    const books = [bookOf(), bookOf({ ...lease, fromMs: NOW + 1n }), bookOf({ ...lease, untilMs: NOW })];
    for (const book of books) expect(book.claim(given, NOW)).toEqual({ ok: true, claim: undefined });
  });

  it("LEASE-8: a forgery is rejected even if it has expired or its lease has not begun", async () => {
    const forged = await submission(500, 0, new Uint8Array(32).fill(8));
    expect(bookOf(lease).claim(forged, NOW + EXPIRY_MS_MAX).ok).toBe(false);
    expect(bookOf({ ...lease, fromMs: NOW + 1n }).claim(forged, NOW).ok).toBe(false);
  });

  it("LEASE-8: a signature is valid on only one chain, and a lease without a key has no submitter", async () => {
    const elsewhere = new LeaseBook(ZERO_HASH);
    elsewhere.replace([lease]);
    expect(elsewhere.claim(await submission(500), NOW).ok).toBe(false);
    const broken = bookOf({ ...lease, submitter: new Uint8Array(32).fill(0xff) });
    expect(broken.claim(await submission(500), NOW).ok).toBe(false);
  });
});

describe("buckets", () => {
  it("LEASE-9: start full, drain with final blocks, and refill with header time or by 50 ms a block while it stalls", async () => {
    const book = bookOf(lease);
    expect(left(book, NOW)).toBe(RATE);
    book.finalized({ timestamp: NOW, leased: [await submission(4_000)] }, isNew);
    expect(left(book, NOW + 100n)).toBe(RATE - 4_000 + RATE / 10);
    book.finalized({ timestamp: NOW + 1n, leased: [] }, isNew);
    expect(left(book, NOW + 2n)).toBe(RATE - 4_000 + RATE / 10);
    expect(left(book, NOW + 10_000n)).toBe(RATE);
  });

  it("LEASE-9: a large transaction overdraws the bucket and is paid off later", async () => {
    const book = bookOf(lease);
    book.finalized({ timestamp: NOW, leased: [await submission(3 * RATE)] }, isNew);
    expect(left(book, NOW + 500n)).toBeUndefined();
    for (let at = NOW; at <= NOW + 2_500n; at += 500n) book.finalized({ timestamp: at, leased: [] }, isNew);
    expect(left(book, NOW + 2_600n)).toBeGreaterThan(0);
  });

  it("LEASE-9: transactions that a leader forges or replays do not steal bandwidth", async () => {
    const book = bookOf(lease);
    const stranger = new Uint8Array(32).fill(8);
    const forged = await submission(3 * RATE, 0, stranger);
    book.finalized({ timestamp: NOW, leased: [forged] }, isNew);
    book.finalized({ timestamp: NOW, leased: [await submission(3 * RATE)] }, () => false);
    expect(left(book, NOW)).toBe(RATE);
    // Small forgeries are not verified, so they can empty the bucket. It refills, and the next transaction gets
    // through.
    const short = await Promise.all([1, 2, 3, 4, 5].map((label) => submission(RATE / 4, label, stranger)));
    book.finalized({ timestamp: NOW, leased: short }, isNew);
    expect(left(book, NOW)).toBeGreaterThan(0);
  });

  it("LEASE-9: unfinalized blocks reduce an allowance, but never exhaust it", async () => {
    const book = bookOf(lease);
    const leased = [await submission(4_000)];
    const of = (blocks: number): number | undefined =>
      book
        .allowances(
          NOW,
          Array.from({ length: blocks }, () => ({ timestamp: NOW, leased })),
        )
        .get("lease 3");
    expect([of(0), of(1), of(5)]).toEqual([RATE, RATE - 4_000, 1]);
  });

  it("FREE-1: a lease pays only during its period, in its namespace, and before the expiry", async () => {
    const given = await submission(500);
    const paid = (book: LeaseBook, timestamp = NOW): number =>
      book.finalized({ timestamp, leased: [given] }, isNew).length;
    expect(paid(bookOf(lease))).toBe(1);
    expect(paid(bookOf(lease), NOW + EXPIRY_MS_MAX + 1n)).toBe(0);
    for (const change of [{ fromMs: NOW + 1n }, { untilMs: NOW }, { namespace: NamespaceId(6n) }]) {
      expect(paid(bookOf({ ...lease, ...change }))).toBe(0);
    }
    const elsewhere = { timestamp: NOW, leased: [{ ...given, namespace: NamespaceId(6n) }] };
    expect(bookOf(lease).allowances(NOW, [elsewhere]).get("lease 3")).toBe(RATE);
  });

  it("LEASE-9: changing the submitter on L1 does not refill the bucket", async () => {
    const book = bookOf(lease);
    book.finalized({ timestamp: NOW, leased: [await submission(6_000)] }, isNew);
    book.replace([{ ...lease, submitter: new Uint8Array(32).fill(1) }]);
    expect(left(book, NOW)).toBe(RATE - 6_000 + RATE / 20);
  });
});
