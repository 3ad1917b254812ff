import fc from "fast-check";
import { describe, expect, it } from "vitest";

import { keccakHash } from "../../../src/base/crypto/hash.ts";
import {
  add,
  countCrowded,
  createMempool,
  DEFAULT_LIMITS,
  ENTRY_BYTES,
  expire,
  has,
  hashed,
  hashOf,
  markIncluded,
  passedOver,
  pending,
  select,
  SKIPPED_MAX,
  type HashedTransaction,
  type Limits,
  type Mempool,
  type Room,
} from "../../../src/node/mempool/mempool.ts";
import { LISTED_MAX } from "../../../src/protocol/HandoverIndex.ts";
import { keyOf } from "../../../src/protocol/lookup/key.ts";
import { KeyMap } from "../../../src/protocol/lookup/keyMap.ts";
import { LOOKED_UP_BYTES_MIN } from "../../../src/protocol/Payload.ts";
import { NamespaceId } from "../../../src/protocol/scalars.ts";

function plain(namespace: number, label: string, bytes = 10): HashedTransaction {
  const envelope = new Uint8Array(bytes);
  const name = new TextEncoder().encode(label);
  envelope.set(name.subarray(0, bytes), 0);
  const [id, hash] = [NamespaceId(BigInt(namespace)), keccakHash(name)];
  return { namespace: id, envelope, hash, key: keyOf(id, hash) };
}

function pool(changes: Partial<Limits> = {}): Mempool {
  return createMempool({ ...DEFAULT_LIMITS, ...changes });
}

const ROOM: Room = {
  bytes: 1_000_000,
  firstBytes: 1_000_000,
  allowsOversized: true,
  transactions: 1_000,
  namespaces: 100,
  bytesPerNamespace: 0,
  bytesPerTransaction: 0,
};
const NONE = new KeyMap();

function labels(transactions: readonly HashedTransaction[]): string[] {
  return transactions.map(({ envelope }) => new TextDecoder().decode(envelope).replace(/\0+$/, ""));
}

describe("add", () => {
  it("MEM-2: rejects a transaction that is pending or already included, whoever sends it", () => {
    const target = pool();
    expect(add(target, plain(1, "a"), "x", 0)).toBeUndefined();
    expect(add(target, plain(1, "a"), "y", 0)).toMatchObject({ code: "known" });
    expect(add(target, plain(2, "a"), "x", 0)).toBeUndefined();
    const { namespace, hash } = plain(1, "a");
    markIncluded(target, [keyOf(namespace, hash)]);
    expect(target.entries.has(keyOf(namespace, hash))).toBe(false);
    expect(add(target, plain(1, "a"), "x", 0)).toMatchObject({ code: "already-included" });
  });

  it("MEM-2: remembers included transactions up to the limit, and then forgets the oldest", () => {
    const target = pool({ maxIncluded: 4 });
    const keys = ["a", "b", "c", "d", "e", "f"].map((label) => keyOf(NamespaceId(1n), plain(1, label).hash));
    markIncluded(target, keys.slice(0, 5));
    expect(add(target, plain(1, "a"), "x", 0)).toBeDefined();
    markIncluded(target, keys.slice(5));
    expect(target.included.size).toBe(5);
    expect(add(target, plain(1, "a"), "x", 0)).toBeUndefined();
    expect(add(target, plain(1, "b"), "x", 0)).toBeDefined();
  });

  it("MEM-3: accepts a transaction of the maximum size, and rejects one byte more", () => {
    const target = pool({ maxTransactionBytes: 20 });
    expect(add(target, plain(1, "a", 20), "x", 0)).toBeUndefined();
    expect(add(target, plain(1, "b", 21), "x", 0)).toEqual({ code: "too-large", given: 21, maximum: 20 });
  });

  it("MEM-3: a flooding user leaves half the pool to others, and evicts none of their transactions", () => {
    const target = pool({ maxBytes: 100 * ENTRY_BYTES });
    const before = plain(1, "early", 0);
    add(target, before, "user", 0);
    let taken = 0;
    while (add(target, plain(1, `flood ${String(taken)}`, 0), "flooder", 0) === undefined) taken += 1;
    expect(taken).toBe(50);
    expect(add(target, plain(1, "late", 0), "user", 0)).toBeUndefined();
    expect(target.entries.has(keyOf(before.namespace, before.hash))).toBe(true);
  });

  it("MEM-3: maintains its totals and limits over any sequence of operations", () => {
    const step = fc.record({
      source: fc.constantFrom("x", "y", "z"),
      label: fc.integer({ min: 0, max: 60 }),
      bytes: fc.integer({ min: 1, max: 400 }),
      include: fc.boolean(),
    });
    fc.assert(
      fc.property(fc.array(step, { maxLength: 120 }), (steps) => {
        const target = pool({ maxBytes: 10_000 });
        for (const { source, label, bytes, include } of steps) {
          const transaction = plain(1, `tx ${String(label)}`, bytes);
          add(target, transaction, source, 0);
          if (include) markIncluded(target, [keyOf(transaction.namespace, transaction.hash)]);
          const entries = pending(target);
          const sum = entries.reduce((total, entry) => total + entry.transaction.envelope.length + ENTRY_BYTES, 0);
          expect(target.bytes).toBe(sum);
          expect(sum).toBeLessThanOrEqual(10_000);
          expect(entries.filter((entry) => target.entries.get(entry.key) === entry)).toHaveLength(target.entries.size);
          expect(entries).toHaveLength(target.entries.size);
          for (const queue of target.queues.values()) expect(queue.entries.size).toBeGreaterThan(0);
        }
      }),
    );
  });
});

describe("expire", () => {
  it("MEM-5: drops transactions exactly when they reach their lifetime", () => {
    const target = pool({ lifetimeMs: 100 });
    add(target, plain(1, "old"), "x", 0);
    add(target, plain(1, "old too"), "y", 0);
    add(target, plain(1, "young"), "x", 1);
    expect(expire(target, 99)).toBe(0);
    expect(expire(target, 100)).toBe(2);
    expect(labels(select(target, ROOM, NONE))).toEqual(["young"]);
  });
});

describe("leases", () => {
  const allowances = (bytes: Record<string, number>) => ({ nowMs: 10n, bytes: new Map(Object.entries(bytes)) });

  it("LEASE-8: come first, up to their allowances, whatever else is pending", () => {
    const target = pool();
    for (let index = 0; index < 50; index++) add(target, plain(1, `flood ${String(index)}`, 100), "x", 0);
    for (const label of ["a", "b", "c"]) add(target, plain(2, label, 100), "lease 1", 0, 20n);
    const room = { ...ROOM, bytes: 300, firstBytes: 300 };
    expect(labels(select(target, room, NONE, allowances({ "lease 1": 150 })))).toEqual(["flood 0", "a", "b"]);
    expect(labels(select(target, room, NONE))).toEqual(["flood 0", "flood 1", "flood 2"]);
  });

  it("LEASE-8: cover a large transaction in full, but not an expired one", () => {
    const target = pool();
    add(target, plain(1, "flood", 900), "x", 0);
    add(target, plain(2, "long", 900), "lease 1", 0, 20n);
    add(target, plain(3, "late", 900), "lease 2", 0, 10n);
    const room = { ...ROOM, bytes: 100, firstBytes: 1_000 };
    expect(labels(select(target, room, NONE, allowances({ "lease 1": 1, "lease 2": 1 })))).toEqual(["long"]);
  });

  it("LEASE-8: shrink proportionally if together they exceed the block", () => {
    const target = pool();
    for (const source of ["lease 1", "lease 2"]) {
      for (let index = 0; index < 20; index++) add(target, plain(1, `${source}-${String(index)}`, 100), source, 0, 20n);
    }
    const room = { ...ROOM, bytes: 1_000, firstBytes: 1_000 };
    const taken = labels(select(target, room, NONE, allowances({ "lease 1": 2_000, "lease 2": 2_000 })));
    expect(taken.filter((label) => label.startsWith("lease 1"))).toHaveLength(5);
    expect(taken).toHaveLength(10);
  });
});

describe("passedOver", () => {
  it("LOAD-2: counts the final blocks since a source's oldest pending transaction arrived", () => {
    const target = pool();
    expect(passedOver(target, "x")).toBe(0);
    add(target, plain(1, "first"), "x", 0);
    countCrowded(target);
    countCrowded(target);
    add(target, plain(1, "second"), "x", 0);
    add(target, plain(1, "other"), "y", 0);
    countCrowded(target);
    expect([passedOver(target, "x"), passedOver(target, "y")]).toEqual([3, 1]);
    markIncluded(target, [keyOf(NamespaceId(1n), plain(1, "first").hash)]);
    expect(passedOver(target, "x")).toBe(1);
  });
});

describe("hashOf", () => {
  it("finds a transaction by its bytes only while it is pending", () => {
    const target = pool();
    const waiting = plain(1, "a", LOOKED_UP_BYTES_MIN);
    add(target, waiting, "x", 0);
    expect(hashOf(target, waiting.envelope.slice())).toBe(waiting.hash);
    expect(hashOf(target, plain(1, "b", LOOKED_UP_BYTES_MIN).envelope)).toBeUndefined();
    markIncluded(target, [keyOf(waiting.namespace, waiting.hash)]);
    expect(hashOf(target, waiting.envelope)).toBeUndefined();
    expect(target.byChecksum.size).toBe(0);
  });

  it("is not fooled by an envelope that differs only where the checksum does not look", () => {
    const target = pool();
    const waiting = plain(1, "a", LOOKED_UP_BYTES_MIN);
    add(target, waiting, "x", 0);
    const other = waiting.envelope.with(LOOKED_UP_BYTES_MIN / 2, 1);
    expect([hashOf(target, other), hashOf(target, waiting.envelope)]).toEqual([undefined, waiting.hash]);
  });

  it("is not needed to find a transaction whose checksum a newer one shares", () => {
    const target = pool();
    const alike = [1, 2, 3].map((middle) => {
      const { namespace, envelope } = plain(1, "a", LOOKED_UP_BYTES_MIN);
      return hashed({ namespace, envelope: envelope.with(LOOKED_UP_BYTES_MIN / 2, middle) });
    });
    for (const transaction of alike.slice(0, 2)) add(target, transaction, "x", 0);
    expect(alike.map((transaction) => has(target, transaction))).toEqual([true, true, false]);
  });
});

describe("select", () => {
  it("MEM-1: each source's transactions are first in, first out", () => {
    const target = pool();
    const order = Array.from({ length: 20 }, (_, i) => `tx ${String(i)}`);
    for (const [i, label] of order.entries()) add(target, plain(1 + (i % 3), label), "x", 0);
    expect(labels(select(target, ROOM, NONE))).toEqual(order);
  });

  it("MEM-1: sources share a crowded block equally, and unused space goes to the others", () => {
    const target = pool();
    const sent = (source: string, count: number): void => {
      for (let i = 0; i < count; i++) add(target, plain(1, `${source} ${String(i)}`, 8_000), source, 0);
    };
    sent("flood", 100);
    sent("second", 10);
    sent("third", 1);
    const chosen = labels(select(target, { ...ROOM, bytes: 21 * 8_000, transactions: 100_000 }, NONE));
    const count = (source: string): number => chosen.filter((label) => label.startsWith(source)).length;
    expect([count("flood"), count("second"), count("third")]).toEqual([10, 10, 1]);
  });

  it("MEM-1: tiny transactions in many namespaces do not crowd out others", () => {
    const target = pool();
    for (let i = 0; i < 5_000; i++) add(target, plain(1_000 + i, `junk ${String(i)}`, 1), "flooder", 0);
    const wanted = Array.from({ length: 40 }, (_, i) => plain(1 + i, `rollup ${String(i)}`, 250));
    for (const transaction of wanted) add(target, transaction, "user", 0);
    const chosen = new Set(select(target, ROOM, NONE).map(({ hash }) => hash));
    expect(wanted.filter(({ hash }) => chosen.has(hash))).toHaveLength(40);
  });

  it("MEM-1: skips a limited number of transactions whose namespace does not fit", () => {
    const target = pool();
    const room = { ...ROOM, namespaces: 1 };
    add(target, plain(1, "first"), "x", 0);
    for (let i = 0; i < SKIPPED_MAX; i++) add(target, plain(2, `other ${String(i)}`), "x", 0);
    add(target, plain(1, "last"), "x", 0);
    expect(labels(select(target, room, NONE))).toEqual(["first", "last"]);
    markIncluded(target, [keyOf(NamespaceId(1n), plain(1, "last").hash)]);
    add(target, plain(2, "one too many"), "x", 0);
    add(target, plain(1, "behind it"), "x", 0);
    expect(labels(select(target, room, NONE))).toEqual(["first"]);
  });

  it("INDEX-4: selects from namespace 0 up to the block limit, and skips the rest", () => {
    const target = pool();
    for (let i = 0; i <= LISTED_MAX; i++) add(target, plain(0, `secret ${String(i)}`), "x", 0);
    add(target, plain(1, "behind"), "x", 0);
    const chosen = labels(select(target, { ...ROOM, transactions: 1_000 }, NONE));
    expect(chosen).toHaveLength(LISTED_MAX + 1);
    expect(chosen.slice(-2)).toEqual([`secret ${String(LISTED_MAX - 1)}`, "behind"]);
  });

  it("INDEX-4: shares the slots of namespace 0 among queues, and among leases by allowance", () => {
    const target = pool();
    const flooders = ["a", "b", "c", "d"];
    for (const source of [...flooders, "lease 1"]) {
      for (let i = 0; i < 2 * LISTED_MAX; i++) add(target, plain(0, `${source} ${String(i)}`), source, 0, 10n);
    }
    add(target, plain(0, "secret"), "user", 0);
    const room = { ...ROOM, transactions: 100_000 };
    expect(labels(select(target, room, NONE))).toContain("secret");
    add(target, plain(0, "leased"), "lease 2", 0, 10n);
    const part = room.bytes / 10;
    const allowances = {
      nowMs: 0n,
      bytes: new Map([
        ["lease 1", part],
        ["lease 2", part],
      ]),
    };
    expect(labels(select(target, room, NONE, allowances))).toContain("leased");
  });

  it("MEM-1: selects the oldest transaction even if it exceeds the block budget", () => {
    const target = pool();
    add(target, plain(1, "long", 900_000), "x", 0);
    for (let i = 0; i < 100; i++) add(target, plain(1, `short ${String(i)}`, 5_000), "y", 0);
    const chosen = labels(select(target, { ...ROOM, bytes: 100_000 }, NONE));
    expect(chosen[0]).toBe("long");
    // It does not use up the other transactions' space.
    expect(chosen).toHaveLength(1 + 100_000 / 5_000);
    const without = labels(select(target, { ...ROOM, bytes: 100_000, allowsOversized: false }, NONE));
    expect(without).toHaveLength(100_000 / 5_000);
    expect(without).not.toContain("long");
  });

  it("MEM-1: skips transactions that are in unfinalized ancestors", () => {
    const target = pool();
    for (const label of ["a", "b", "c"]) add(target, plain(1, label), "x", 0);
    const excluded = new KeyMap<true>();
    excluded.set(plain(1, "a").key, true);
    expect(labels(select(target, ROOM, excluded))).toEqual(["b", "c"]);
  });

  it("MEM-1: never exceeds the available space, including transaction and namespace overhead", () => {
    const step = fc.record({
      namespace: fc.integer({ min: 1, max: 6 }),
      bytes: fc.integer({ min: 1, max: 300 }),
      source: fc.constantFrom("x", "y", "z"),
    });
    const room = fc.record({
      bytes: fc.integer({ min: 0, max: 2_000 }),
      transactions: fc.integer({ min: 0, max: 20 }),
      namespaces: fc.integer({ min: 0, max: 6 }),
    });
    fc.assert(
      fc.property(fc.array(step, { maxLength: 40 }), room, (steps, given) => {
        const target = pool();
        for (const [i, { namespace, bytes, source }] of steps.entries())
          add(target, plain(namespace, `${String(i)}!`, bytes), source, 0);
        const full = {
          ...given,
          firstBytes: given.bytes,
          allowsOversized: true,
          bytesPerNamespace: 12,
          bytesPerTransaction: 4,
        };
        const chosen = select(target, full, NONE);
        const namespaces = new Set(chosen.map(({ namespace }) => namespace));
        const bytes = chosen.reduce((sum, { envelope }) => sum + envelope.length + 4, 0) + 12 * namespaces.size;
        expect(bytes).toBeLessThanOrEqual(given.bytes);
        expect(chosen.length).toBeLessThanOrEqual(given.transactions);
        expect(namespaces.size).toBeLessThanOrEqual(given.namespaces);
      }),
    );
  });
});
