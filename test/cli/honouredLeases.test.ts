import { describe, expect, it } from "vitest";

import { requireHonoured } from "../../src/cli/lease/honoured.ts";
import { DAY_MS } from "../../src/l1/leases.ts";
import { Height } from "../../src/protocol/scalars.ts";
import { nextRules } from "../support/upgradeStatus.ts";

const ADDED = { number: 1, address: `0x${"22".repeat(20)}`, deployedAtBlock: 5 } as const;
const DAYS = { firstDay: 100, lastDay: 106 };
const BEFORE = nextRules();
const AFTER = nextRules({ leases: { original: false, added: [ADDED] } });

const changingOn = (day: number) => ({
  rules: BEFORE,
  pending: { rules: { ...AFTER, notBeforeMs: day * DAY_MS }, height: Height(10n) },
});

describe("LEASE-14: before a lease is bought", () => {
  it("a contract is refused only if no node's rules name it", () => {
    expect(requireHonoured([{ rules: AFTER }], ADDED, DAYS)).toEqual([]);
    expect(() => requireHonoured([{ rules: AFTER }], undefined, DAYS)).toThrow("do not name the original Leases");
    expect(() => requireHonoured([{ rules: AFTER }], { ...ADDED, number: 2 }, DAYS)).toThrow("do not name contract 2");
    expect(requireHonoured([{ rules: AFTER }, { rules: BEFORE }], undefined, DAYS).join()).toContain("one node says");
  });

  it("pending rules cause a warning if they add the contract, or drop it before the lease ends", () => {
    expect(requireHonoured([changingOn(103)], ADDED, DAYS).join()).toContain("until the pending rules take effect");
    expect(requireHonoured([changingOn(106)], undefined, DAYS).join()).toContain("pending rules drop");
    expect(requireHonoured([changingOn(107)], undefined, DAYS)).toEqual([]);
  });

  it("without an answer, only a further contract causes a warning", () => {
    expect(requireHonoured([], undefined, DAYS)).toEqual([]);
    expect(requireHonoured([], ADDED, DAYS).join()).toContain("only while their rules name it");
  });
});
