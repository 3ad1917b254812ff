import { describe, expect, it } from "vitest";

import { toHash } from "../../../src/base/crypto/hash.ts";
import {
  CREMA_BLOCK_CANDIDATES_MAX,
  drawCandidates,
  inOrderOfLots,
  reachOf,
  SENDERS_MAX,
} from "../../../src/opstack/ordering/rationing.ts";
import { addressOf, candidate, terms } from "./candidates.ts";

const many = (count: number, ageMs: number, first = 0) =>
  Array.from({ length: count }, (_, index) => candidate(addressOf(first + index), 0, { ageMs }));
const after = (byte: number) => ({ ...terms, parent: toHash(`0x${byte.toString(16).padStart(64, "0")}`) });

describe("ORDER-6: the candidates that a block looks at are limited", () => {
  it("draws lots in a Crema block that has too many, keeps their order, and does not count copies", () => {
    const all = many(CREMA_BLOCK_CANDIDATES_MAX + 1, 2_000);
    const most = all.slice(1);
    expect(drawCandidates([...most, ...most], 1n)).toHaveLength(most.length);
    const drawn = new Set(drawCandidates(all, 1n));
    expect(drawn.size).toBe(CREMA_BLOCK_CANDIDATES_MAX);
    expect([...drawn].map(({ hash }) => hash)).toEqual(all.filter((each) => drawn.has(each)).map(({ hash }) => hash));
    expect(drawn).toContain(all.at(-1));
  });

  it("prefers new senders to those that have been looked at before", () => {
    const [old, fresh] = [many(SENDERS_MAX, 30_000), many(100, 2_000, SENDERS_MAX)];
    expect(old.every(reachOf(old, terms))).toBe(true);
    const all = [...old, ...fresh];
    const isReached = reachOf(all, terms);
    expect([all.filter(isReached).length, fresh.every(isReached)]).toEqual([SENDERS_MAX, true]);
  });

  it("stops at the first Crema block that is not due and has one sender too many", () => {
    const all = [...many(SENDERS_MAX - 2, 2_000), ...many(1, 900, SENDERS_MAX), ...many(2, 800, SENDERS_MAX + 1)];
    expect(all.filter(reachOf(all, terms))).toHaveLength(SENDERS_MAX - 1);
  });

  it("gives every sender a turn at the front of the last round", () => {
    const all = many(8, 2_000);
    const winners = Array.from({ length: 64 }, (_, block) => inOrderOfLots(all, after(block))[0]);
    expect(new Set(winners).size).toBe(all.length);
  });
});
