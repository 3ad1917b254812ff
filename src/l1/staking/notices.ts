import { BaseContract, Interface, type Provider } from "ethers";

import { U64_MAX } from "../../protocol/scalars.ts";
import type { Attendance, L1LightClient, Slasher, StakeTable } from "../contracts.ts";
import { unlessReleased } from "../rpc/newerGetter.ts";
import { partOf } from "./stakeRules.ts";

/** The getters that release 0.1.0 lacks. They are written out, because the page has no compiled contracts. */
export const NOTICES_ABI = {
  StakeTable: [
    "function SLASHER() view returns (address)",
    "function keyChange(uint32 id) view returns (tuple(bytes32 previous, uint48 effectiveAt))",
    "function isTicketSlashed(uint256 number) view returns (bool)",
  ],
  Slasher: ["function ATTENDANCE() view returns (address)"],
  L1LightClient: ["function lastHeight() view returns (uint64)"],
  Attendance: [
    "function SILENCE() view returns (uint256)",
    "function provenCommittee() view returns (uint64)",
    "function standing(uint32 id) view returns (tuple(uint16 withheld, uint48 silentSince, uint64 silentIn))",
    "function withheld(uint32[] ids) view returns (uint16[])",
  ],
} as const;

const STAKE_TABLE = new Interface(NOTICES_ABI.StakeTable);
const SLASHER = new Interface(NOTICES_ABI.Slasher);
const ATTENDANCE = new Interface(NOTICES_ABI.Attendance);

/** What a validator's operator and delegators may have to act on. With the contracts of release 0.1.0, there is nothing. */
export interface Notices {
  /** WORK-3: the fraction of its pay that is burned. */
  readonly withheld: number;
  /** WORK-5: when it can lose its seat, unless it proposes a block or its operator answers. */
  readonly removableAtMs: number | undefined;
  /** When committees get its new voting key. Undefined unless one is waiting. */
  readonly newKeyAtMs: number | undefined;
}

export const NO_NOTICES: Notices = { withheld: 0, removableAtMs: undefined, newKeyAtMs: undefined };

/** The address of the contract that can remove seats. Undefined for the contracts of release 0.1.0. */
export async function findAttendance(provider: Provider, stakeTable: string): Promise<string | undefined> {
  const slasher = await BaseContract.from<StakeTable>(stakeTable, STAKE_TABLE, provider).SLASHER();
  return (await unlessReleased(BaseContract.from<Slasher>(slasher, SLASHER, provider).ATTENDANCE()))?.toLowerCase();
}

export async function readNotices(provider: Provider, stakeTable: string, id: number | bigint): Promise<Notices> {
  const address = await findAttendance(provider, stakeTable);
  if (address === undefined) return NO_NOTICES;
  const attendance = BaseContract.from<Attendance>(address, ATTENDANCE, provider);
  const [{ withheld, silentSince, silentIn }, proven, silence, { effectiveAt }, block] = await Promise.all([
    attendance.standing(id),
    attendance.provenCommittee(),
    attendance.SILENCE(),
    BaseContract.from<StakeTable>(stakeTable, STAKE_TABLE, provider).keyChange(id),
    provider.getBlock("latest"),
  ]);
  // The record of a validator that has left the committee stays as it was, but no longer counts.
  const isSilent = silentSince !== 0n && silentIn === proven;
  return {
    withheld: partOf(withheld),
    removableAtMs: isSilent ? Number(silentSince + silence) * 1_000 : undefined,
    newKeyAtMs: effectiveAt > (block?.timestamp ?? 0) ? Number(effectiveAt) * 1_000 : undefined,
  };
}

/** The fraction of each validator's pay that is burned, by id. */
export async function readWithheld(
  provider: Provider,
  stakeTable: string,
  ids: readonly number[],
): Promise<ReadonlyMap<number, number>> {
  const address = await findAttendance(provider, stakeTable);
  if (address === undefined) return new Map();
  const parts = await BaseContract.from<Attendance>(address, ATTENDANCE, provider).withheld([...ids]);
  return new Map(ids.map((id, index) => [id, partOf(parts[index] ?? 0n)]));
}

/** The height at which the deployment ends. Null unless a retirement is scheduled or complete. */
export async function readLastHeight(provider: Provider, lightClient: string): Promise<bigint | null> {
  const contract = BaseContract.from<L1LightClient>(lightClient, NOTICES_ABI.L1LightClient, provider);
  const height = await unlessReleased(contract.lastHeight());
  return height === undefined || height === U64_MAX ? null : height;
}

/** Undefined for the contracts of release 0.1.0, where the times alone decide. */
export function readTicketSlashed(
  provider: Provider,
  stakeTable: string,
  number: bigint,
  blockTag: number | "latest",
): Promise<boolean | undefined> {
  const table = BaseContract.from<StakeTable>(stakeTable, STAKE_TABLE, provider);
  return unlessReleased(table.isTicketSlashed(number, { blockTag }));
}
