import { describe, expect, it } from "vitest";

import {
  LEASE_LATE_MS,
  LONG_QUEUE_TRANSACTIONS,
  LEASE_PASSED_OVER_MAX,
  LARGE_BYTES,
  PASSED_OVER_MAX,
  ROOM_RETRY_MS,
  submit,
  acceptForwarded,
  type SubmissionPorts,
} from "../../../src/node/core/submissions.ts";
import { RECENT_MS } from "../../../src/node/engine/blockBudget.ts";
import { Bandwidth } from "../../../src/node/mempool/bandwidth.ts";
import { LeaseBook } from "../../../src/node/mempool/leases.ts";
import * as Mempool from "../../../src/node/mempool/mempool.ts";
import * as HandoverIndex from "../../../src/protocol/HandoverIndex.ts";
import { keyOf } from "../../../src/protocol/lookup/key.ts";
import { NamespaceId } from "../../../src/protocol/scalars.ts";
import * as Transaction from "../../../src/protocol/Transaction.ts";
import { createLeaseUser, leaseWithKey, submitterOf } from "../../../src/sdk/transactions/lease.ts";
import { manualClock } from "../../support/manualClock.ts";
import { config, domain, peerOf } from "../engine/support/fourMembers.ts";

const namespace = NamespaceId(5n);
const seed = new Uint8Array(32).fill(7);
const self = peerOf(0);
const plain = (label: number, bytes = 10): Transaction.Transaction =>
  Transaction.plain(namespace, new Uint8Array(bytes).fill(label));

function portsOf(limits = Mempool.DEFAULT_LIMITS): SubmissionPorts {
  const clock = manualClock();
  const leases = new LeaseBook(domain.salt);
  const now = BigInt(clock.wallMs());
  const runs = { bytesPerSecond: 10_000, fromMs: now, untilMs: now + 3_600_000n };
  leases.replace([{ id: 3n, namespace, submitter: submitterOf(seed), ...runs }]);
  return {
    clock,
    leases,
    bandwidth: new Bandwidth(clock, config.freeBytesPerSecond),
    limits: config.limits,
    mempool: Mempool.createMempool(limits),
    budget: { bytes: 2_000_000, recentBytes: 0 },
  };
}

async function leased(label: number, key = seed): Promise<Transaction.Transaction> {
  const use = createLeaseUser([leaseWithKey(3n, namespace, key)], domain.salt, manualClock());
  const data = Uint8Array.of(label);
  const signed = await use(namespace, data);
  if (signed === undefined) throw new Error("expected a lease for this namespace");
  return Transaction.leased(namespace, data, signed);
}

describe("a user's transaction", () => {
  it("MEM-2: is accepted once", () => {
    const ports = portsOf();
    expect(submit(ports, plain(1), self)).toMatchObject({ kind: "accepted" });
    const hash = Transaction.hash(plain(1));
    expect(submit(ports, plain(1), self)).toEqual({ kind: "duplicate", hash });
    Mempool.markIncluded(ports.mempool, [keyOf(namespace, hash)]);
    expect(submit(ports, plain(1), self)).toEqual({ kind: "duplicate", hash });
  });

  it("is rejected with a reason if it is invalid", async () => {
    const ports = portsOf();
    const maximum = config.limits.transactionBytesMax;
    const longest = plain(1, maximum - Transaction.PLAIN_OVERHEAD_BYTES);
    expect(submit(ports, longest, self)).toMatchObject({ kind: "accepted" });
    const longer = plain(1, maximum - Transaction.PLAIN_OVERHEAD_BYTES + 1);
    expect(submit(ports, longer, self)).toEqual({ kind: "too-large", bytes: maximum + 1, maximum });
    expect(submit(ports, { namespace, envelope: new Uint8Array(0) }, self)).toMatchObject({ kind: "invalid" });
    const forged = await leased(1, new Uint8Array(32).fill(8));
    expect(submit(ports, forged, self)).toMatchObject({
      kind: "invalid",
      reason: expect.stringContaining("lease 3") as string,
    });
  });

  it("INDEX-1: cannot use the index namespace, even through another member", () => {
    const ports = portsOf();
    const forged = { ...plain(1), namespace: HandoverIndex.NAMESPACE };
    expect(submit(ports, forged, self)).toMatchObject({ kind: "invalid" });
    expect(acceptForwarded(ports, [forged], self)).toBeUndefined();
  });

  it("INDEX-4: does not wait behind other users' transactions for namespace 0", () => {
    const ports = portsOf();
    const listed = (label: number): Transaction.Transaction => {
      const data = new Uint8Array(4_000);
      new DataView(data.buffer).setUint32(0, label);
      return Transaction.plain(HandoverIndex.LISTED, data);
    };
    let sent = 0;
    while (submit(ports, listed(sent), self).kind === "accepted") sent += 1;
    expect(sent).toBeGreaterThan(0);
    expect(submit(ports, plain(1), self)).toMatchObject({ kind: "accepted" });
  });

  it("LOAD-4: can be large, one at a time, without taking space from others", () => {
    const ports = { ...portsOf(), limits: { ...config.limits, transactionBytesMax: 2 * LARGE_BYTES } };
    const long = (label: number): Transaction.Transaction => plain(label, LARGE_BYTES);
    expect(submit(ports, long(1), self)).toMatchObject({ kind: "accepted" });
    expect(submit(ports, long(1), self)).toMatchObject({ kind: "duplicate" });
    expect(submit(ports, long(2), self)).toMatchObject({ kind: "overloaded" });
    expect(submit(ports, plain(3), self)).toMatchObject({ kind: "accepted" });
    expect(submit(ports, plain(4, LARGE_BYTES - 1), self)).toMatchObject({ kind: "accepted" });
  });

  it("LOAD-2: is rejected while crowded blocks pass over its queue, with a higher threshold for leases", async () => {
    const clock = manualClock();
    const ports = { ...portsOf(), clock };
    const refused = { kind: "overloaded", retryAfterMs: ROOM_RETRY_MS };
    submit(ports, plain(0), self);
    submit(ports, await leased(0), self);
    clock.advance(RECENT_MS);
    for (let blocks = 1; blocks <= LEASE_PASSED_OVER_MAX; blocks++) {
      Mempool.countCrowded(ports.mempool);
      const [free, paid] = [submit(ports, plain(blocks), self), submit(ports, await leased(blocks), self)];
      expect(free).toMatchObject(blocks < PASSED_OVER_MAX ? { kind: "accepted" } : refused);
      expect(paid).toMatchObject(blocks < LEASE_PASSED_OVER_MAX ? { kind: "accepted" } : refused);
    }
  });

  it("LOAD-2: is rejected despite a lease if slow blocks keep passing over it, but not during a stall", async () => {
    const clock = manualClock();
    const ports = { ...portsOf(), clock };
    submit(ports, await leased(0), self);
    for (let blocks = 1; blocks < PASSED_OVER_MAX; blocks++) Mempool.countCrowded(ports.mempool);
    clock.advance(LEASE_LATE_MS);
    expect(submit(ports, await leased(1), self)).toMatchObject({ kind: "accepted" });
    Mempool.countCrowded(ports.mempool);
    expect(submit(ports, await leased(2), self)).toEqual({ kind: "overloaded", retryAfterMs: ROOM_RETRY_MS });
  });

  it("LOAD-2: is rejected despite a lease while thousands of its transactions are late, but not during a stall", async () => {
    const clock = manualClock();
    const ports = { ...portsOf(), clock };
    submit(ports, await leased(0), self);
    const [queue = ""] = ports.mempool.queues.keys();
    for (let i = 0; i < LONG_QUEUE_TRANSACTIONS; i++) {
      Mempool.add(
        ports.mempool,
        Mempool.hashed({ ...plain(0), envelope: Uint8Array.of(0, i, i >> 8) }),
        queue,
        clock.monotonicMs(),
      );
    }
    clock.advance(RECENT_MS);
    Mempool.countCrowded(ports.mempool);
    expect(submit(ports, await leased(1), self)).toMatchObject({ kind: "accepted" });
    Mempool.countCrowded(ports.mempool);
    expect(submit(ports, await leased(2), self)).toEqual({ kind: "overloaded", retryAfterMs: ROOM_RETRY_MS });
  });

  it("LOAD-2: is accepted while its queue is young, however many blocks have passed over it", () => {
    const clock = manualClock();
    const ports = { ...portsOf(), clock };
    submit(ports, plain(0), self);
    for (let blocks = 0; blocks < PASSED_OVER_MAX; blocks++) Mempool.countCrowded(ports.mempool);
    clock.advance(RECENT_MS - 1);
    expect(submit(ports, plain(1), self)).toMatchObject({ kind: "accepted" });
  });

  it("LOAD-2: is rejected while half a block's worth is pending, unless it has a lease", async () => {
    const ports = { ...portsOf(), budget: { bytes: 4 * Mempool.ENTRY_BYTES, recentBytes: 0 } };
    const kinds = [1, 2, 3].map((label) => submit(ports, plain(label), self).kind);
    expect(kinds).toEqual(["accepted", "accepted", "overloaded"]);
    expect(submit(ports, await leased(1), self)).toMatchObject({ kind: "accepted" });
    Mempool.markIncluded(ports.mempool, [keyOf(namespace, Transaction.hash(plain(1)))]);
    expect(submit(ports, plain(3), self)).toMatchObject({ kind: "accepted" });
    expect(submit(ports, plain(4), self)).toMatchObject({ kind: "overloaded" });
    const busy = { ...ports, budget: { ...ports.budget, recentBytes: 100_000 } };
    expect(submit(busy, plain(4), self)).toMatchObject({ kind: "accepted" });
  });

  it("FREE-1: is rejected without bandwidth, and only an accepted transaction is charged", () => {
    const asked: string[] = [];
    const charged: string[] = [];
    const find: Bandwidth["find"] = ({ sender }) => {
      asked.push(sender);
      return sender === "heavy" ? undefined : () => void charged.push(sender);
    };
    const ports = { ...portsOf(), bandwidth: { find } };
    expect(submit(ports, plain(1), self, "heavy")).toMatchObject({ kind: "overloaded" });
    expect(submit(ports, plain(1), self, "first")).toMatchObject({ kind: "accepted" });
    expect(submit(ports, plain(1), self, "second")).toMatchObject({ kind: "duplicate" });
    expect(submit(ports, plain(1), self, "heavy")).toMatchObject({ kind: "duplicate" });
    expect([asked.length, charged]).toEqual([4, ["first"]]);
  });

  it("LOAD-2: cannot get past the limits by repeating a pending envelope in another namespace", () => {
    const ports = { ...portsOf(), budget: { bytes: Mempool.ENTRY_BYTES, recentBytes: 0 } };
    expect(submit(ports, plain(1), self)).toMatchObject({ kind: "accepted" });
    expect(submit(ports, { ...plain(1), namespace: NamespaceId(6n) }, self)).toMatchObject({ kind: "overloaded" });
  });

  it("API-16: names its lease only if the submitter's signature was checked", async () => {
    const ports = portsOf();
    expect(submit(ports, await leased(1), self)).toMatchObject({ kind: "accepted", lease: 3n });
    ports.leases.replace([]);
    expect(submit(ports, await leased(2), self)).not.toHaveProperty("lease");
  });

  it("MEM-3: is rejected when this node's users have filled their share of the mempool", () => {
    const ports = portsOf({ ...Mempool.DEFAULT_LIMITS, maxBytes: 4 * (Mempool.ENTRY_BYTES + 11) });
    const kinds = [1, 2, 3].map((label) => submit(ports, plain(label), self).kind);
    expect(kinds).toEqual(["accepted", "accepted", "overloaded"]);
    expect(acceptForwarded(ports, [plain(3)], peerOf(1))).toBe(true);
  });
});

describe("a transaction forwarded by a member", () => {
  it("MEM-1: joins the member's queue or its lease's queue", async () => {
    const ports = portsOf();
    expect(acceptForwarded(ports, [plain(1), await leased(1)], peerOf(1))).toBe(true);
    expect([...ports.mempool.queues.keys()]).toEqual([peerOf(1), "lease 3"]);
    expect(acceptForwarded(ports, [plain(1)], peerOf(2))).toBe(false);
  });

  it("LEASE-8: is queued normally if its lease is unknown, because this node may lag behind L1", async () => {
    const ports = portsOf();
    ports.leases.replace([]);
    expect(acceptForwarded(ports, [await leased(1)], peerOf(1))).toBe(true);
    expect([...ports.mempool.queues.keys()]).toEqual([peerOf(1)]);
  });

  it("UPGRADE-9: is dropped unread if it exceeds the limit in force, because the sender may know newer rules", () => {
    const ports = portsOf();
    const { transactionBytesMax } = config.limits;
    expect(acceptForwarded(ports, [plain(1, transactionBytesMax)], peerOf(1))).toBe(false);
    expect(acceptForwarded(ports, [plain(1, transactionBytesMax - 1)], peerOf(1))).toBe(true);
  });

  it("WIRE-1: is rejected if it is malformed", () => {
    expect(acceptForwarded(portsOf(), [{ namespace, envelope: Uint8Array.of(255) }], peerOf(1))).toBeUndefined();
  });
});
