import { secondsToDay } from "../l1/reader.ts";
import { standalone, type Draft } from "./drafts.ts";
import type { Duty } from "./duty.ts";
import { committeeArguments, encodeCall } from "./encode.ts";

/** HOUSE-2: creates the next committee when the contract allows it: daily, and immediately after a slash. */
export const rotate: Duty = async ({ newestCommittee }, { policy, contracts, preflight }) => {
  const data = encodeCall("StakeTable", "rotate");
  if (!policy.rotate || (await preflight(contracts.stakeTable, data)).kind === "refused") return [];
  return [standalone(`rotate-${(newestCommittee + 1n).toString()}`, contracts.stakeTable, data, "rotate")];
};

/** HOUSE-8: settles a slash once later slashes can no longer raise its penalty. */
export const settle: Duty = async ({ head }, { l1, stake, contracts }) => {
  const drafts: Draft[] = [];
  for (const validator of stake.slashed()) {
    const dueAt = await l1.settleableAt(validator);
    if (dueAt === undefined || head.time < dueAt) continue;
    const data = encodeCall("StakeTable", "settle", [validator]);
    drafts.push(standalone(`settle-${validator.toString()}`, contracts.stakeTable, data, "settle"));
  }
  return drafts;
};

/** HOUSE-7: pays the committee for leased bandwidth. */
export const pay: Duty = async ({ head, newestCommittee }, { l1, stake, contracts, policy, preflight }) => {
  const committee = stake.committee(newestCommittee);
  if (!policy.pay || committee === undefined || !(await l1.hasUnclaimedPay(head.time))) return [];
  const data = encodeCall("Leases", "pay", committeeArguments(committee));
  if ((await preflight(contracts.leases, data)).kind === "refused") return [];
  return [standalone(`pay-${secondsToDay(head.time).toString()}`, contracts.leases, data, "pay")];
};
