import { describe, expect, it } from "vitest";

import { intentId } from "../../../relayer/tx/intent.ts";

describe("the same call has the same id everywhere", () => {
  const id = (chain: bigint, label: string, to: string, data: string) => intentId(chain, label, to, data);
  it("the id ignores the case of hex digits", () => {
    expect(id(1n, "advance-1", "0xAB", "0xCD")).toBe(id(1n, "advance-1", "0xab", "0xcd"));
  });

  it("the id depends on the chain, label, contract and data", () => {
    const base = id(1n, "rotate-1", "0xab", "0xcd");
    const others = [
      id(2n, "rotate-1", "0xab", "0xcd"),
      id(1n, "rotate-2", "0xab", "0xcd"),
      id(1n, "rotate-1", "0xac", "0xcd"),
      id(1n, "rotate-1", "0xab", "0xce"),
    ];
    expect(new Set([base, ...others]).size).toBe(5);
  });
});
