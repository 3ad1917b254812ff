import { describe, expect, it } from "vitest";

import { agreedValue, quorumOf } from "../../../src/l1/rpc/agreement.ts";

describe("EP-2: agreement between endpoints", () => {
  it("requires a majority of three or more endpoints, but only one of two", () => {
    expect([1, 2, 3, 4, 5, 8].map(quorumOf)).toEqual([1, 1, 2, 3, 3, 5]);
  });

  it("accepts a value that a quorum returns", () => {
    expect(agreedValue(["a", "b", "b"], 2)).toBe(1);
    expect(agreedValue(["a", "b", "c"], 2)).toBeUndefined();
    expect(agreedValue(["a"], 1)).toBe(0);
  });
});
