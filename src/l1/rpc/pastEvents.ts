import type { Block, Log, Provider, TopicFilter } from "ethers";

import { messageOf } from "../../base/runtime/errors.ts";
import { HISTORY_REMEDY, isHistoryGone } from "./history.ts";
import { isL1Unavailable } from "./l1Errors.ts";
import { isRangeTooLarge } from "./l1Logs.ts";
import { inRanges, RangeSize } from "./ranges.ts";

/** Why events are missing, and what helps. It completes a sentence such as "Rewards are unknown, because …". */
export type Gap = string;

export const DROPPED: Gap = `the Ethereum endpoint does not have all past events: ${HISTORY_REMEDY}`;

/** The most answers that one search reads. At 2,000 blocks each, they cover almost four years. */
export const PAGES_MAX = 5_000;
const TOO_NARROW: Gap =
  "the Ethereum endpoint returns the events of too few blocks at a time: use one that allows larger ranges";

export interface EventSearch {
  readonly address: string;
  readonly topics: TopicFilter;
  readonly from: number;
  readonly to: number;
  /** Whether to stop at the oldest answer that has any events. */
  readonly isFirstEnough?: boolean;
}

export interface PastEvents {
  /** In chain order. */
  readonly logs: readonly Log[];
  /** Set if the endpoint refused a part of the range. One that drops events silently leaves it undefined. */
  readonly gap: Gap | undefined;
}

/**
 * Reads events for facts that a user can do without, so a failure is reported and never thrown. An answer without a gap can
 * still be incomplete: compare it with the contract's state.
 */
export async function readPastEvents(
  provider: Pick<Provider, "getLogs">,
  { address, topics, from, to, isFirstEnough = false }: EventSearch,
): Promise<PastEvents> {
  const pages: (readonly Log[])[] = [];
  const result = (gap?: Gap): PastEvents => ({ logs: (isFirstEnough ? pages : pages.toReversed()).flat(), gap });
  const read = (fromBlock: bigint, toBlock: bigint): Promise<Log[]> =>
    provider.getLogs({ address, topics, fromBlock, toBlock });
  // An endpoint that lacks the oldest blocks may still answer for a smaller range of newer ones.
  const mayShrink = (error: unknown): boolean => (isHistoryGone(error) ? !isFirstEnough : isRangeTooLarge(error));
  const range = { from: BigInt(from), to: BigInt(to), size: new RangeSize(), isBackward: !isFirstEnough };
  try {
    for await (const { found } of inRanges({ ...range, read, isRangeTooLarge: mayShrink })) {
      if (pages.length === PAGES_MAX) return result(TOO_NARROW);
      pages.push(found);
      if (isFirstEnough && found.length > 0) break;
    }
    return result();
  } catch (error) {
    if (isHistoryGone(error)) return result(DROPPED);
    const reason = error instanceof Error && "shortMessage" in error ? String(error.shortMessage) : messageOf(error);
    return result(`the Ethereum endpoint did not return past events (${reason}): try again, or use another endpoint`);
  }
}

/** Undefined if the endpoint has dropped a block that the chain must have, or only its transactions. */
export async function blockIfKept(
  provider: Pick<Provider, "getBlock">,
  number: number,
  hasTransactions = false,
): Promise<Block | undefined> {
  try {
    const block = await provider.getBlock(number, hasTransactions);
    return block === null || (block.length === 0 && block.gasUsed > 0n) ? undefined : block;
  } catch (error) {
    // Some endpoints say only "block not found".
    const isLacking = isL1Unavailable(error)
      ? error.failures.some(({ fault }) => fault === "lacks")
      : /(block|header) [^"]*not found|unknown block/i.test(messageOf(error));
    if (isLacking || isHistoryGone(error)) return undefined;
    throw error;
  }
}
