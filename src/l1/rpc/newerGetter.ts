import { isCallException } from "ethers";

import { saysReverted } from "./history.ts";

/**
 * Awaits a getter that the contracts of release 0.1.0 lack, and resolves to undefined if they revert without a reason. ethers
 * reports every failed `eth_call` as a call exception, but a rate limit or a dropped state says nothing about the contract.
 */
export async function unlessReleased<T>(calling: Promise<T>): Promise<T | undefined> {
  try {
    return await calling;
  } catch (error) {
    if (isCallException(error) && (error.data === "0x" || (error.data === null && saysReverted(error))))
      return undefined;
    throw error;
  }
}
