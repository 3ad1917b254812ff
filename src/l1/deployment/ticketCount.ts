import type { Provider } from "ethers";

import { isHistoryGone } from "../rpc/history.ts";

/** The slot of `StakeTable` that ends with `_ticketCount` (48 bits) and `validatorCount` (32 bits). */
const COUNTS_SLOT = 2;

/**
 * The number of tickets that were ever opened. Release 0.1.0 has no getter, so it is read from storage. Undefined if the endpoint does not
 * serve storage, or the contract is of another version that keeps the count elsewhere.
 */
export async function readTicketCount(
  provider: Provider,
  stakeTable: string,
  validatorCount: number,
  blockTag: number,
): Promise<number | undefined> {
  try {
    const word = BigInt(await provider.getStorage(stakeTable, COUNTS_SLOT, blockTag));
    return word >> 224n === BigInt(validatorCount) ? Number(BigInt.asUintN(48, word >> 176n)) : undefined;
  } catch (error) {
    if (isHistoryGone(error)) throw error;
    return undefined;
  }
}
