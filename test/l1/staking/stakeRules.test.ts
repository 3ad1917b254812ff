import { expect, it } from "vitest";

import { contractInterface } from "../../../src/l1/contracts.ts";
import type { Terms, Validator } from "../../../src/l1/staking/stakeData.ts";
import { dueOf, yieldsOf } from "../../../src/l1/staking/stakeRules.ts";
import { PAID } from "../../../src/l1/staking/yields.ts";

const WAD = 10n ** 18n;

function validator(id: number, change: Partial<Validator>): Validator {
  return {
    id,
    name: "",
    website: "",
    namesakes: [],
    operator: "0x",
    shares: 0n,
    own: 0n,
    rise: undefined,
    exitedAtMs: undefined,
    slashedAtMs: undefined,
    isSettled: false,
    penalty: 0n,
    penaltyWorstCase: 0n,
    stake: 0n,
    hasSeat: true,
    commission: 0,
    ...change,
  };
}

it("a slashed ticket pays a range until the penalty is final", () => {
  const ticket = { number: 1n, owner: "0x", id: 1, amount: 100n, openedAtMs: 0, unlockAtMs: 10 };
  const slashed = validator(1, { slashedAtMs: 5, penalty: WAD / 10n, penaltyWorstCase: WAD / 2n });
  const dueAt = (nowMs: number, change = {}) =>
    dueOf(ticket, { ...slashed, ...change }, { unbondingMs: 10 } as Terms, nowMs);
  expect(dueAt(14)).toEqual({ amount: 90n, least: 50n, fromMs: 15, isOpen: true });
  expect(dueAt(15)).toEqual({ amount: 90n, least: 90n, fromMs: 15, isOpen: true });
  expect(dueAt(15, { isSettled: true })).toMatchObject({ amount: 90n, least: 90n, isOpen: false });
  expect(dueAt(14, { slashedAtMs: 10 })).toMatchObject({ amount: 100n, least: 100n, isOpen: false });
});

it("the yield is the total payout divided by the seated stake, less the commission", () => {
  const validators = [
    validator(1, { stake: 3_000n * WAD }),
    // This validator had more stake when it was paid, or rewarded itself.
    validator(2, { stake: 650n * WAD, commission: 0.1 }),
    validator(3, { stake: 9_000n * WAD, hasSeat: false }),
  ];
  const [first, ...later] = [100, 101, 103].map((day) => ({ day, amount: 3n * WAD }));
  expect(yieldsOf(first === undefined ? [] : [first], validators)).toBeUndefined();
  const yields = yieldsOf(first === undefined ? [] : [first, ...later], validators);
  // 6 tokens in 3 days on 3,650 tokens.
  expect(yields).toEqual({ 1: expect.closeTo(0.2, 6) as unknown, 2: expect.closeTo(0.18, 6) as unknown, 3: 0 });
});

it("the reward event matches the ABI of `Leases`", () => {
  const event = "CommitteePaid";
  expect(PAID.getEvent(event)?.format()).toBe(contractInterface("Leases").getEvent(event)?.format());
});
