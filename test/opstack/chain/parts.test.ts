import { describe, expect, it } from "vitest";

import * as Entry from "../../../src/opstack/chain/entry.ts";
import { partBytesFor } from "../../../src/opstack/chain/parts.ts";
import * as Settings from "../../../src/opstack/chain/settings.ts";
import { BINARY_BYTES_MAX } from "../../../src/opstack/payload.ts";
import {
  blockEntry,
  blockId,
  bodyOf,
  GENESIS,
  keyOf,
  partEntries,
  read,
  settingsEntry,
  settingsOf,
  type PartOptions,
} from "./namespace.ts";

const keys = [keyOf(1), keyOf(2), keyOf(3)];
const inForce = settingsOf(keys, { hasParts: true });
const published = settingsEntry(inForce);
const settings = Settings.hashOf(inForce);
const [one, rival, two] = [blockId(1n), blockId(1n, "rival"), blockId(2n)];

function partsOf(block: Entry.BlockId, options: Partial<PartOptions> = {}, parent = GENESIS) {
  const [a, b, c] = partEntries(parent, block, keys, { settings, count: 3, ...options });
  if (a === undefined || b === undefined || c === undefined) throw new Error("expected three parts");
  return [a, b, c] as const;
}
const [a, b, c] = partsOf(one);
const outcomes = (...entries: readonly Uint8Array[]) => read([published, ...entries]).outcomes.slice(1);

function altered(bytes: Uint8Array, changes: Partial<Entry.PartEntry>): Uint8Array {
  const part = Entry.decode(bytes);
  if (part?.kind !== "part") throw new Error("expected a part");
  return Entry.encode({ ...part, ...changes });
}

describe("PART-4: a block in several parts", () => {
  it("is confirmed with its last part, in any order, and has the original body", () => {
    for (const order of [
      [a, b, c],
      [c, a, b],
    ]) {
      const { state, outcomes: seen, bodies } = read([published, ...order]);
      expect([state.head, state.assemblies.size, seen]).toEqual([one, 0, ["settings", "part", "part", "block"]]);
      expect(bodies).toEqual([bodyOf(one, 3)]);
    }
  });

  it("ignores parts that are repeated, late, damaged, moved or signed by a stranger", () => {
    const [stranger = a] = partEntries(GENESIS, one, [keyOf(8), keyOf(9)], { settings, count: 3, round: 9n });
    const damaged = altered(b, { data: new Uint8Array(4) });
    expect(outcomes(a, a, damaged, altered(a, { index: 1 }), altered(b, { hash: rival.hash }), stranger)).toEqual([
      ...["part", "repeated part", "damaged part", "damaged part", "too few signatures", "too few signatures"],
    ]);
    expect(outcomes(a, damaged, stranger, b, c, b).slice(-2)).toEqual(["block", "not the next block"]);
  });

  it("does not hold up another block while a part is missing", () => {
    const others = partsOf(rival, { places: [1, 0] });
    expect(read([published, a, others[0], b, others[1], others[2], c]).state.head).toEqual(rival);
    for (const small of [
      blockEntry(GENESIS, rival, keys, { settings }),
      ...partEntries(GENESIS, rival, keys, { settings, count: 1, round: 0n }),
    ]) {
      expect(outcomes(a, b, small, c)).toEqual(["part", "part", "block", "not the next block"]);
    }
  });

  it("is replaced only by the same submitter's later round, so a reader holds one block per checker", () => {
    const later = partsOf(rival, { round: 2n });
    const { state, outcomes: seen } = read([
      published,
      a,
      b,
      later[0],
      c,
      partsOf(blockId(1n, "same"), { round: 2n })[1],
    ]);
    expect(seen.slice(3)).toEqual(["part", "replaced part", "replaced part"]);
    expect([...state.assemblies.values()].map(({ pieces }) => pieces.size)).toEqual([1]);
    expect(read([later[1], later[2]], state).state.head).toEqual(rival);
  });

  it("is forgotten when the settings change, but not when they are repeated", () => {
    const next = settingsEntry(settingsOf(keys, { serial: 2, hasParts: true }));
    expect(read([published, a, b, next]).state.assemblies.size).toBe(0);
    expect(outcomes(a, b, settingsEntry(inForce, 1), c).at(-1)).toBe("block");
  });

  it("CHAIN-7: is confirmed at the same point for a reader that starts with it", () => {
    const again = partsOf(one, { round: 3n });
    const entries = [published, a, partsOf(rival, { round: 2n })[0], b, c, ...again, ...partsOf(two, {}, one)];
    expect(read(entries, one).outcomes).toEqual(read(entries).outcomes);
    expect(read(entries, one).state.head).toEqual(two);
  });

  it("PART-1: counts only if the settings allow format 2", () => {
    const old = settingsOf(keys);
    const entries = partEntries(GENESIS, one, keys, { settings: Settings.hashOf(old), count: 1 });
    expect(read([settingsEntry(old), ...entries]).outcomes).toEqual(["settings", "parts are not allowed"]);
  });
});

describe("PART-3: the parts of a body", () => {
  const heading = { ...one, parent: GENESIS.hash, settings, signatures: [] };
  const firstPart = (length: number, partBytes: number): Uint8Array => {
    const digests = Array.from({ length: Math.ceil(length / partBytes) }, () => one.hash);
    const layout = { round: 0n, length, partBytes, digests };
    return Entry.encode({ ...heading, kind: "part", layout, index: 0, data: new Uint8Array(partBytes) });
  };

  it("fill a transaction exactly before another one is needed", () => {
    const limit = 128 * 1024 - 81;
    const room = limit - Entry.partOverhead(0, 1);
    expect(firstPart(room, room).length).toBe(limit);
    expect([room, room + 2].map((length) => partBytesFor(length, 0, limit))).toEqual([room, Math.ceil(room / 2) + 1]);
    expect(partBytesFor(BINARY_BYTES_MAX, 16, limit)).toBeDefined();
    expect(partBytesFor(BINARY_BYTES_MAX, 2, 16 * 1024)).toBeUndefined();
  });

  it("are limited in number and in total length", () => {
    const isRead = (length: number, partBytes: number) => Entry.decode(firstPart(length, partBytes)) !== undefined;
    expect([isRead(Entry.PARTS_MAX, 1), isRead(Entry.PARTS_MAX + 1, 1)]).toEqual([true, false]);
    expect([isRead(BINARY_BYTES_MAX, 100_000), isRead(BINARY_BYTES_MAX + 1, 100_000)]).toEqual([true, false]);
  });
});
