import { describe, expect, it, vi } from "vitest";

import { decodeAll, DecodeError } from "../../../src/base/codec/reader.ts";
import { Writer } from "../../../src/base/codec/writer.ts";
import { ZERO_HASH } from "../../../src/base/crypto/hash.ts";
import { acceptForwarded, submit, submitBatch } from "../../../src/node/core/submissions.ts";
import { Bandwidth } from "../../../src/node/mempool/bandwidth.ts";
import { BatchProof } from "../../../src/node/mempool/batchProof.ts";
import { LeaseBook } from "../../../src/node/mempool/leases.ts";
import * as Mempool from "../../../src/node/mempool/mempool.ts";
import { olderForm } from "../../../src/node/mesh/message.ts";
import * as Batch from "../../../src/protocol/Batch.ts";
import { keyOf } from "../../../src/protocol/lookup/key.ts";
import { NamespaceId } from "../../../src/protocol/scalars.ts";
import * as Transaction from "../../../src/protocol/Transaction.ts";
import {
  createLeaseUser,
  leaseWithKey,
  SIGNED_ALONE_PER_SECOND,
  submitterOf,
} from "../../../src/sdk/transactions/lease.ts";
import { manualClock } from "../../support/manualClock.ts";
import { config, domain, peerOf } from "../engine/support/fourMembers.ts";

const namespace = NamespaceId(5n);
const seed = new Uint8Array(32).fill(7);
const submitter = submitterOf(seed);
const [self, other] = [peerOf(0), peerOf(1)];
/** Too many to be signed one by one. */
const MANY = SIGNED_ALONE_PER_SECOND + 1;

function nodeOf(bytesPerSecond = 1_000_000) {
  const clock = manualClock();
  const leases = new LeaseBook(domain.salt);
  const now = BigInt(clock.wallMs());
  leases.replace([{ id: 3n, namespace, submitter, bytesPerSecond, fromMs: now, untilMs: now + 3_600_000n }]);
  const bandwidth = new Bandwidth(clock, config.freeBytesPerSecond);
  const budget = { bytes: 2_000_000, recentBytes: 0 };
  return { clock, now, leases, bandwidth, budget, limits: config.limits, mempool: Mempool.createMempool() };
}

const lesseeOf = (key = seed, genesis = domain.salt) =>
  createLeaseUser([leaseWithKey(3n, namespace, key)], genesis, manualClock());
const datasOf = (count: number, label = 0): Uint8Array[] =>
  Array.from({ length: count }, (_, index) => Uint8Array.of(label, index >> 8, index));
const transactionsOf = ({ envelopes }: Batch.Batch) => envelopes.map((envelope) => ({ namespace, envelope }));
const kindsOf = (node: ReturnType<typeof nodeOf>, batch: Batch.Batch): string[] =>
  submitBatch(node, batch, self).outcomes.map(({ kind }) => kind);

describe("a batch", () => {
  it("MEM-6: has an outcome for each envelope, and is refused from the first that finds no room", () => {
    const node = { ...nodeOf(), budget: { bytes: 16, recentBytes: 0 } };
    const envelopes = [[0, 1, 1, 1], [9], [0, 1, 1, 1], [0, 2, 2, 2], [0, 3], [9]].map((bytes) =>
      Uint8Array.from(bytes),
    );
    const kinds = ["accepted", "invalid", "duplicate", "accepted", "overloaded", "overloaded"];
    expect(kindsOf(node, { namespace, envelopes })).toEqual(kinds);
    expect(node.mempool.entries.size).toBe(2);
  });

  it("MEM-6: decodes up to its limits, and no further", async () => {
    const again = (batch: Batch.Batch): Batch.Batch => {
      const writer = new Writer();
      Batch.write(writer, batch);
      const bytes = writer.finish();
      expect(bytes).toHaveLength(Batch.encodedLength(batch));
      return decodeAll(bytes, Batch.read);
    };
    const signed = await lesseeOf().signBatch(namespace, datasOf(MANY));
    expect(again(signed)).toEqual(signed);
    const most = datasOf(Batch.TRANSACTIONS_MAX);
    expect(again({ namespace, envelopes: most }).envelopes).toHaveLength(Batch.TRANSACTIONS_MAX);
    expect(() => again({ namespace, envelopes: [...most, seed] })).toThrow(DecodeError);
    const longest = new Uint8Array(Batch.BYTES_MAX);
    expect(Batch.bytesOf(again({ namespace, envelopes: [longest] }))).toBe(Batch.BYTES_MAX);
    expect(() => again({ namespace, envelopes: [longest, Uint8Array.of(0)] })).toThrow(DecodeError);
  });
});

describe("a batch under a lease", () => {
  it("LEASE-15: one signature admits any part of it, in any order, and only once", async () => {
    const node = nodeOf();
    const batch = await lesseeOf().signBatch(namespace, datasOf(MANY));
    expect(batch.envelopes.every(Transaction.isSignedInBatch)).toBe(true);
    const { outcomes, signed } = submitBatch(node, Batch.part(batch, [7, 2]), self);
    expect(outcomes).toEqual([0, 1].map(() => ({ kind: "accepted", lease: 3n })));
    expect(signed).toEqual(batch.signed);
    expect(kindsOf(node, batch).filter((kind) => kind === "accepted")).toHaveLength(MANY - 2);
    expect(new Set(kindsOf(node, batch))).toEqual(new Set(["duplicate"]));
    expect(node.mempool.queues.get("lease 3")?.entries.size).toBe(MANY);
  });

  it("LEASE-15: its signature covers no other transaction, and needs the right key and chain", async () => {
    const lessee = lesseeOf();
    const [first, second] = [
      await lessee.signBatch(namespace, datasOf(MANY)),
      await lessee.signBatch(namespace, datasOf(MANY, 1)),
    ];
    if (first.signed === undefined || second.signed === undefined) throw new Error("both batches are signed");
    const wrong: Batch.Batch[] = [
      { namespace, envelopes: first.envelopes },
      { ...first, signed: second.signed },
      { ...first, signed: { ...second.signed, hashes: first.signed.hashes } },
      { ...first, namespace: NamespaceId(6n) },
      await lesseeOf(new Uint8Array(32).fill(8)).signBatch(namespace, datasOf(MANY)),
      await lesseeOf(seed, ZERO_HASH).signBatch(namespace, datasOf(MANY)),
    ];
    const node = nodeOf();
    for (const batch of wrong) expect(new Set(kindsOf(node, batch))).toEqual(new Set(["invalid"]));
    expect(node.mempool.entries.size).toBe(0);
  });

  it("LEASE-15: long data needs its own signature", async () => {
    const lengths = [Batch.SIGNED_DATA_BYTES_MAX, Batch.SIGNED_DATA_BYTES_MAX + 1];
    const datas = lengths.map((length) => new Uint8Array(length));
    const batch = await lesseeOf().signBatch(namespace, [...datas, ...datasOf(MANY)]);
    expect(batch.envelopes.slice(0, 2).map(Transaction.isSignedInBatch)).toEqual([true, false]);
    const node = nodeOf();
    expect(new Set(kindsOf(node, batch))).toEqual(new Set(["accepted"]));
    const use = { lease: 3n, expiryMs: node.now + 1n, signature: Transaction.SIGNED_IN_BATCH };
    const claims = datas.map((data) => node.leases.claim(Transaction.leased(namespace, data, use), node.now, 3n).ok);
    expect(claims).toEqual([true, false]);
  });

  it("LEASE-16: a light load is signed one by one, and the same data keeps its envelope in any batch", async () => {
    const lessee = lesseeOf();
    const light = await lessee.signBatch(namespace, datasOf(2));
    expect(light.signed).toBeUndefined();
    const heavy = await lessee.signBatch(namespace, datasOf(MANY));
    expect(heavy.envelopes.slice(0, 2)).toEqual(light.envelopes);
    const data = Uint8Array.of(0, 0, 9);
    const repeated = await lessee.signBatch(namespace, [data]);
    expect(repeated.envelopes).toEqual([heavy.envelopes[9]]);
    expect(kindsOf(nodeOf(), repeated)).toEqual(["accepted"]);
    const use = await lessee(namespace, data);
    expect(use && submit(nodeOf(), Transaction.leased(namespace, data, use), self)).toMatchObject({ lease: 3n });
  });

  it("LEASE-17: without its signature it is ordinary traffic, and moves to its lease when the signature arrives", async () => {
    const node = nodeOf();
    const batch = await lesseeOf().signBatch(namespace, datasOf(MANY));
    const transactions = transactionsOf(batch);
    expect(olderForm({ type: "batch", batch })).toEqual({ type: "transactions", transactions });
    expect(acceptForwarded(node, transactions, other)).toBe(true);
    expect([...node.mempool.queues.keys()]).toEqual([other]);
    acceptForwarded(node, transactions, self, batch.signed && new BatchProof(node.leases, namespace, batch.signed));
    expect([...node.mempool.queues.keys()]).toEqual(["lease 3"]);
    expect(node.mempool.bytes).toBe(Batch.bytesOf(batch) + MANY * Mempool.ENTRY_BYTES);
  });

  it("LEASE-17: a copy of a transaction that waits for its lease, or is final, costs no signature check", async () => {
    const node = nodeOf();
    const transactions = transactionsOf(await lesseeOf().signBatch(namespace, datasOf(2)));
    const claim = vi.spyOn(node.leases, "claim");
    expect(acceptForwarded(node, transactions, other)).toBe(true);
    Mempool.markIncluded(node.mempool, [Mempool.hashed(transactions[0]!).key]);
    expect(acceptForwarded(node, transactions, other)).toBe(false);
    expect([claim.mock.calls.length, node.mempool.entries.size]).toEqual([2, 1]);
  });

  it("LEASE-18: one of its transactions is accepted alone only once no block can charge for it", async () => {
    const node = nodeOf();
    const batch = await lesseeOf().signBatch(namespace, datasOf(MANY));
    submitBatch(node, Batch.part(batch, [0]), self);
    const kinds = (): string[] =>
      transactionsOf(Batch.part(batch, [0, 1])).map((each) => submit(node, each, self).kind);
    expect(kinds()).toEqual(["duplicate", "invalid"]);
    const keys = batch.envelopes.map((envelope) => keyOf(namespace, Transaction.hash({ envelope })));
    Mempool.markIncluded(node.mempool, keys.slice(0, 1));
    expect(kinds()).toEqual(["duplicate", "invalid"]);
    node.leases.finalized({ timestamp: node.now + 60_000n, leased: [] }, () => true);
    expect(kinds()).toEqual(["duplicate", "accepted"]);
  });

  it("LEASE-9: is charged block by block, never below zero, and fast blocks add no allowance", async () => {
    const node = nodeOf(2_000);
    const batch = await lesseeOf().signBatch(namespace, datasOf(MANY));
    const leased = transactionsOf(batch).map((each) => Mempool.hashed(each));
    const paid = (afterMs: bigint, from: number, to: number): number =>
      node.leases.finalized({ timestamp: node.now + afterMs, leased: leased.slice(from, to) }, () => true).length;
    // An envelope has 84 bytes, and ten milliseconds add 20.
    expect([paid(0n, 0, 10), paid(10n, 10, MANY)]).toEqual([10, 14]);
    expect(node.leases.allowances(node.now + 20n, []).get("lease 3")).toBe(2_000 + 2 * 20 - 24 * 84);
  });
});
