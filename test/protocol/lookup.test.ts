import fc from "fast-check";
import { describe, expect, it } from "vitest";

import { keccakHash, packHashes } from "../../src/base/crypto/hash.ts";
import { keyOf, keysOf, type Key } from "../../src/protocol/lookup/key.ts";
import { KeyMap } from "../../src/protocol/lookup/keyMap.ts";
import { RecentKeys } from "../../src/protocol/lookup/recentKeys.ts";
import { NamespaceId } from "../../src/protocol/scalars.ts";

const hashOf = (index: number) => keccakHash(new TextEncoder().encode(String(index)));
const keyAt = (index: number, namespace = 7n): Key => keyOf(NamespaceId(namespace), hashOf(index));

describe("keys", () => {
  it("are the same for one hash and for packed ones", () => {
    expect(keysOf(NamespaceId(7n), packHashes([0, 1, 2].map(hashOf)))).toEqual([keyAt(0), keyAt(1), keyAt(2)]);
  });

  it("MEM-2: differ if one or two bits of the namespace do", () => {
    const bits = Array.from({ length: 64 }, (_, bit) => 1n << BigInt(bit));
    const namespaces = new Set([0n, ...bits.flatMap((one) => bits.map((other) => one | other))]);
    expect(new Set([...namespaces].map((namespace) => JSON.stringify(keyAt(0, namespace)))).size).toBe(namespaces.size);
  });

  it("differ if two high bits of the hash do", () => {
    const flipped = (...places: number[]) => new Uint8Array(32).map((_, at) => (places.includes(at) ? 0x80 : 0));
    const hashes = [flipped(), ...Array.from({ length: 31 }, (_, at) => flipped(at, 31))];
    expect(new Set(hashes.map((hash) => JSON.stringify(keysOf(NamespaceId(7n), hash)))).size).toBe(hashes.length);
  });
});

describe("KeyMap", () => {
  it("keeps its entries while it grows", () => {
    const keys = Array.from({ length: 1_000 }, (_, at) => ({ first: 8 * (at - 500), second: 0, third: 1 }));
    const map = new KeyMap<number>();
    keys.forEach((key, at) => map.set(key, at));
    for (const key of keys.filter((_, at) => at % 3 === 0)) map.delete(key);
    expect(keys.map((key) => map.get(key))).toEqual(keys.map((_, at) => (at % 3 === 0 ? undefined : at)));
    expect(map.size).toBe(666);
  });

  it("behaves like a map, even if keys share some of their words", () => {
    const key = fc.record({ first: fc.nat(1), second: fc.nat(2), third: fc.constantFrom(1, 3) });
    fc.assert(
      fc.property(fc.array(fc.tuple(key, fc.option(fc.nat())), { size: "medium" }), (steps) => {
        const [map, model] = [new KeyMap<number>(), new Map<string, number>()];
        for (const [changed, value] of steps) {
          if (value === null) {
            map.delete(changed);
            model.delete(JSON.stringify(changed));
          } else {
            map.set(changed, value);
            model.set(JSON.stringify(changed), value);
          }
          expect(steps.map(([each]) => map.get(each))).toEqual(steps.map(([each]) => model.get(JSON.stringify(each))));
          expect([map.size, map.has(changed)]).toEqual([model.size, value !== null]);
        }
      }),
      { numRuns: 30 },
    );
  });
});

describe("RecentKeys", () => {
  it("MEM-2: always has the newest keys, at most a quarter more, and nothing else", () => {
    const count = 2_000;
    const keys = new RecentKeys(count);
    const wrong: number[] = [];
    for (let index = 0; index < 3 * count; index++) {
      keys.add(keyAt(index));
      const isKept = keys.has(keyAt(index)) && keys.has(keyAt(Math.max(0, index - count + 1)));
      const isForgotten = index < 1.25 * count || !keys.has(keyAt(index - 1.25 * count));
      if (!isKept || !isForgotten || keys.has(keyAt(index + 1)) || keys.has(keyAt(index, 8n))) wrong.push(index);
    }
    expect(wrong).toEqual([]);
    keys.clear();
    expect([keys.size, keys.has(keyAt(3 * count - 1))]).toEqual([0, false]);
  });

  it("forgets a deleted key in every table, keeps those behind it, and takes it again", () => {
    const keys = new RecentKeys(400);
    const all = Array.from({ length: 150 }, (_, index) => ({ first: 5, second: index, third: -1 }));
    for (const key of [...all, ...all]) keys.add(key);
    for (const key of all.filter(({ second }) => second % 2 === 0)) keys.delete(key);
    expect(all.map((key) => keys.has(key))).toEqual(all.map(({ second }) => second % 2 === 1));
    keys.add(all[0]!);
    expect(keys.has(all[0]!)).toBe(true);
  });
});
