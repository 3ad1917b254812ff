import { describe, expect, it } from "vitest";

import { compareSigners } from "../../../relayer/duties/evidence.ts";

describe("REPORT-1: who signed what", () => {
  const keys = [1, 2, 3, 4].map((byte) => new Uint8Array(96).fill(byte));
  const pick = (...indices: number[]) => indices.flatMap((index) => keys[index] ?? []);

  it.each([
    ["two votes by the same key", [0], [0], [0], [], []],
    ["a vote and a certificate", [1], [0, 1, 2], [1], [], [0, 2]],
    ["two certificates", [0, 1, 2], [3, 2, 1], [1, 2], [0], [3]],
    ["votes by different keys", [0], [1], [], [0], [1]],
  ])("%s", (_title, first, second, both, onlyFirst, onlySecond) => {
    const expected = { both: pick(...both), onlyFirst: pick(...onlyFirst), onlySecond: pick(...onlySecond) };
    expect(compareSigners(pick(...first), pick(...second))).toEqual(expected);
  });
});
