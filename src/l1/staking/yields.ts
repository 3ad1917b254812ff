import { Interface, toBeHex } from "ethers";

import { DROPPED, readPastEvents, type Gap } from "../rpc/pastEvents.ts";
import { readWithheld } from "./notices.ts";
import { yieldsOf, type Yields } from "./stakeRules.ts";
import type { StakeSource } from "./stakeSource.ts";
import { readValidators } from "./validators.ts";

const MONTH_BLOCKS = 30 * 7_200;
/** The contract `Leases` emits this event once a day. */
export const PAID = new Interface([
  "event CommitteePaid(uint64 indexed committee, uint256 day, uint256 paid, uint256 burned)",
]);

export interface YieldEstimate {
  /** Undefined before the second payout, or if events are missing. */
  readonly yields: Yields | undefined;
  readonly gap: Gap | undefined;
}

/** Estimates the validators' yields from the last month's payouts. */
export async function estimateYields(source: StakeSource): Promise<YieldEstimate> {
  const { network, provider } = source;
  const to = await provider.getBlockNumber();
  const from = Math.max(network.deployedAtBlock, to - MONTH_BLOCKS);
  const missing = await gapSince(source, from);
  if (missing !== undefined) return { yields: undefined, gap: missing };
  const topics = [PAID.getEvent("CommitteePaid")?.topicHash ?? ""];
  const { logs, gap } = await readPastEvents(provider, { address: network.leases, topics, from, to });
  if (gap !== undefined) return { yields: undefined, gap };
  const payouts = logs.map((log) => {
    const { day, paid: amount } = PAID.parseLog(log)?.args.toObject() ?? {};
    return { day: Number(day), amount: BigInt(String(amount)) };
  });
  const validators = await readValidators(source);
  const seated = validators.filter(({ hasSeat }) => hasSeat).map(({ id }) => id);
  const withheld = await readWithheld(provider, network.stakeTable, seated);
  return { yields: yieldsOf(payouts, validators, withheld), gap: undefined };
}

/**
 * Checks that the endpoint has the events of all payouts since a block. The state tells which block created each committee,
 * so this asks for the event of the last one before that block. There are no payouts before the first committee.
 */
async function gapSince(
  { network, provider, contracts: { stakeTable } }: StakeSource,
  from: number,
): Promise<Gap | undefined> {
  const createdAt = async (id: number): Promise<number> => Number((await stakeTable.committee(id)).createdBlock);
  let [id, last] = [1, Number(await stakeTable.committeeCount())];
  if (last === 0) return undefined;
  while (id < last) {
    const middle = Math.ceil((id + last) / 2);
    if ((await createdAt(middle)) <= from) id = middle;
    else last = middle - 1;
  }
  const block = await createdAt(id);
  const topics = [stakeTable.interface.getEvent("CommitteeCreated")?.topicHash ?? "", toBeHex(id, 32)];
  const { logs, gap } = await readPastEvents(provider, {
    address: network.stakeTable,
    topics,
    from: block,
    to: block,
  });
  return gap ?? (logs.length > 0 ? undefined : DROPPED);
}
