import { describe, expect, it } from "vitest";

import { FinalKeys } from "../../../src/node/mempool/finalKeys.ts";

const keyOf = (index: number, namespace = 7): string =>
  `${String(namespace)}/0x${index.toString(16).padStart(64, "0")}`;

describe("FinalKeys", () => {
  it("MEM-2: always has the newest keys, at most a quarter more, and nothing else", () => {
    const count = 2_000;
    const keys = new FinalKeys(count);
    const wrong: number[] = [];
    for (let index = 0; index < 3 * count; index++) {
      keys.add(keyOf(index));
      const isKept = keys.has(keyOf(index)) && keys.has(keyOf(Math.max(0, index - count + 1)));
      const isForgotten = index < 1.25 * count || !keys.has(keyOf(index - 1.25 * count));
      if (!isKept || !isForgotten || keys.has(keyOf(index + 1)) || keys.has(keyOf(index, 8))) wrong.push(index);
    }
    expect(wrong).toEqual([]);
    keys.clear();
    expect([keys.size, keys.has(keyOf(3 * count - 1))]).toEqual([0, false]);
  });
});
