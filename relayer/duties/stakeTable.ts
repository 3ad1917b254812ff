import { DAY_SECONDS, secondsToDay } from "../l1/reader.ts";
import { standalone, type Draft } from "./drafts.ts";
import type { Duty, Sources } from "./duty.ts";
import { committeeArguments, encodeCall } from "./encode.ts";
import { unlessUnreadable, type LeaseContracts } from "./leaseContracts.ts";

/** HOUSE-2: creates the next committee when the contract allows it: daily, and immediately after a slash or a freeze. */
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

/** HOUSE-7: pays the committee for leased bandwidth, from each contract. L1 may want to wait for totals (WORK-4). */
export function createPay(leases: LeaseContracts): Duty {
  return async (state, sources) => {
    const { l1, stake, policy, preflight } = sources;
    const { time } = state.head;
    const committee = stake.committee(state.newestCommittee);
    if (!policy.pay || committee === undefined) return [];
    const drafts: Draft[] = [];
    for (const contract of await leases.all(state, sources)) {
      const { address } = contract;
      if ((await unlessUnreadable(contract, sources, isPayDue(address, time, sources))) !== true) continue;
      const data = encodeCall("Leases", "pay", committeeArguments(committee));
      if ((await preflight(address, data)).kind === "refused") continue;
      // A day's totals can arrive after the older days were paid, and then the same call is needed again.
      const paid = await l1.paidUpTo(address);
      drafts.push(standalone(`pay-${String(secondsToDay(time))}-${String(paid)}`, address, data, "pay"));
    }
    return drafts;
  };
}

/** While yesterday waits for its totals, L1 would still accept a call that settles only older days without leases. */
async function isPayDue(leases: string, time: bigint, { l1, attendance }: Sources): Promise<boolean> {
  if (!(await l1.hasUnclaimedPay(leases, time))) return false;
  const address = await attendance.attendanceOf(leases);
  const proven = address === undefined ? undefined : await attendance.proven(address);
  const isWaiting = proven !== undefined && proven.begunAt !== 0n && secondsToDay(proven.until) < secondsToDay(time);
  return !isWaiting || l1.hasUnclaimedPay(leases, time - DAY_SECONDS);
}
