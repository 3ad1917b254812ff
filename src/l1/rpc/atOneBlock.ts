import type { Provider } from "ethers";

import { isHistoryGone, L1HistoryError } from "./history.ts";

/** What helps if an endpoint drops even recent states. A finalized block is up to 96 blocks old. */
export const STATE_REMEDY =
  "use an L1 endpoint that keeps the state of at least 128 blocks, as geth and reth do with their default settings";

const ATTEMPTS_MAX = 3;

/**
 * Reads the contracts at the newest block, so that all answers fit together. If the endpoint drops that block's state in the
 * meantime, `read` starts again at a newer one.
 */
export async function atOneBlock<T>(
  provider: Pick<Provider, "getBlockNumber">,
  read: (blockTag: number) => Promise<T>,
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    const blockTag = await provider.getBlockNumber();
    try {
      return await read(blockTag);
    } catch (cause) {
      if (!isHistoryGone(cause)) throw cause;
      if (attempt < ATTEMPTS_MAX) continue;
      const problem = `the Ethereum endpoint dropped the state of block ${String(blockTag)} before all of it was read`;
      throw new L1HistoryError(`${problem}: ${STATE_REMEDY}`, { cause });
    }
  }
}
