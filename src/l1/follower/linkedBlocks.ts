import type { L1Client } from "../rpc/l1Client.ts";
import type { L1Block } from "../rpc/l1Data.ts";
import { L1DataError } from "../rpc/l1Errors.ts";
import { mapInBatches } from "../rpc/ranges.ts";

/** How many headers are read below the newest block of a range. No provider's node lags further behind. */
export const LINKED_BLOCKS = 128n;

/**
 * ETH-7: the blocks from number `from` to `top`, each the parent of the next. They are requested by number, several at a time.
 * A block that is not the parent of the next one is requested again by its hash.
 */
export async function linkedBlocks(
  client: Pick<L1Client, "blockByNumber" | "blockByHash">,
  top: L1Block,
  from: bigint,
): Promise<ReadonlyMap<bigint, L1Block>> {
  if (from > top.number) return new Map();
  const numbers = Array.from({ length: Number(top.number - from) }, (_, index) => from + BigInt(index));
  const given = await mapInBatches(numbers, (number) => client.blockByNumber(number));
  const blocks = [top];
  let child = top;
  for (const block of given.toReversed()) {
    const parent = block?.hash === child.parent ? block : await client.blockByHash(child.parent);
    if (parent === undefined) throw new L1DataError(`an L1 endpoint lags: it has no block ${child.parent}`);
    blocks.push(parent);
    child = parent;
  }
  return new Map(blocks.toReversed().map((block) => [block.number, block]));
}
