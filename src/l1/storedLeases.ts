import type { Provider } from "ethers";

import { contractOf, firstIdOf } from "../protocol/Lease.ts";
import { leasesAt } from "./contracts.ts";
import { DAYS_AHEAD_MAX, type SoldLease } from "./leases.ts";
import { unlessReleased } from "./rpc/newerGetter.ts";
import { mapInBatches, numbersFrom } from "./rpc/ranges.ts";

const PAGE_LEASES = 32;

export interface StoredLeases {
  /** The id of the newest lease, or the one before the contract's first. */
  readonly newest: bigint;
  /** Oldest first, without gaps. It includes the newest lease, even if that has ended. */
  readonly leases: readonly SoldLease[];
}

/**
 * Reads from the contract's state every lease that runs on `fromDay` or later, and a few older ones. Undefined for the contract
 * of release 0.1.0, which stores only their owners.
 */
export async function readStoredLeases(
  provider: Provider,
  address: string,
  fromDay: number,
  blockTag: bigint | number,
): Promise<StoredLeases | undefined> {
  const contract = leasesAt(address, provider);
  const newest = await unlessReleased(contract.newest({ blockTag }));
  if (newest === undefined) return undefined;
  const oldest = Number(firstIdOf(contractOf(newest + 1n)));
  const leases: SoldLease[] = [];
  for (let top = Number(newest); top >= oldest; top -= PAGE_LEASES) {
    const page = await mapInBatches(numbersFrom(Math.max(oldest, top - PAGE_LEASES + 1), top), async (id) => {
      const { owner, namespace, submitter, bytesPerSecond, first, last } = await contract.leaseOf(id, { blockTag });
      const terms = { bytesPerSecond: Number(bytesPerSecond), firstDay: Number(first), lastDay: Number(last) };
      return { id: BigInt(id), namespace, owner: owner.toLowerCase(), submitter, ...terms };
    });
    leases.unshift(...page);
    // A lease is sold before its first day, so all older ones have ended by this time.
    if (page.some(({ firstDay }) => firstDay + DAYS_AHEAD_MAX <= fromDay)) break;
  }
  return { newest, leases };
}
