import type { Hash } from "../../base/crypto/hash.ts";
import * as Header from "../../protocol/Header.ts";
import { InputError, type CremaBlock } from "../../protocol/rollup/input.ts";
import * as Statement from "../../protocol/rollup/Statement.ts";
import { createFilter, DATA_BLOCKS_MAX, type Chain, type Filter } from "../../protocol/rollup/withSequencer.ts";
import * as Entry from "../chain/entry.ts";
import { Bodies } from "../chain/parts.ts";
import { encodeCopy, sidecarBlocks } from "./blockData.ts";

/** BOND-6: the parts of a block may be this many Crema blocks before its statement, because a lane admits them one by one. */
export const PART_BLOCKS_MAX = 1_024;

interface PlacedPart {
  readonly part: Entry.PartEntry;
  /** Its position in its Crema block. */
  readonly place: number;
}

/**
 * BOND-6: the filter for a chain that uses sidecars. It works like `WithSequencer`'s, but also accepts blocks that have several
 * parts. `recent` must therefore hold the preceding `PART_BLOCKS_MAX` blocks, or all since the rollup's start.
 */
export function createBondFilter(chain: Omit<Chain, keyof typeof sidecarBlocks>): Filter {
  const filter = createFilter({ ...chain, ...sidecarBlocks });
  const indexes = new WeakMap<CremaBlock, ReadonlyMap<Hash, readonly PlacedPart[]>>();

  function partsIn(block: CremaBlock, hash: Hash): readonly PlacedPart[] {
    const index = indexes.get(block) ?? indexOf(block);
    indexes.set(block, index);
    return index.get(hash) ?? [];
  }

  /** Puts a whole copy of each split block directly before its statement. */
  function withCopies(block: CremaBlock, recent: readonly CremaBlock[], consumed: bigint): CremaBlock {
    // Anyone can repeat a statement, so each part is looked at only once. `taken` counts those in this Crema block.
    const joined = new Map<Hash, { readonly bodies: Bodies; readonly taken: number }>();
    const transactions = block.transactions.flatMap((transaction, place) => {
      const statement = Statement.decode(transaction.data);
      if (statement === undefined || statement.number <= consumed) return [transaction];
      const hash = statement.blockHash;
      const known = joined.get(hash);
      const own = partsIn(block, hash);
      const from = known?.taken ?? 0;
      const isBefore = (index: number): boolean => (own[index]?.place ?? Infinity) < place;
      const hasEarlier = known === undefined && recent.some((each) => partsIn(each, hash).length > 0);
      if (!(hasEarlier || isBefore(from)) || !chain.isSigned(statement)) return [transaction];
      let taken = from;
      while (isBefore(taken)) taken++;
      const earlier = hasEarlier ? recent.flatMap((each) => partsIn(each, hash)) : [];
      const bodies = known?.bodies ?? new Bodies();
      joined.set(hash, { bodies, taken });
      const copies = [...earlier, ...own.slice(from, taken)].flatMap(({ part }) => {
        const body = bodies.add(part);
        return body === undefined ? [] : [{ data: encodeCopy({ counter: 0, hash, body }) }];
      });
      return [...copies, transaction];
    });
    return { header: block.header, transactions };
  }

  return {
    apply: (state, recent, block, l1) => {
      requireRecent(recent, Math.min(Number(state.height - chain.start), PART_BLOCKS_MAX));
      return filter.apply(state, recent.slice(-DATA_BLOCKS_MAX), withCopies(block, recent, state.number), l1);
    },
    applyOutage: filter.applyOutage,
  };
}

function indexOf({ transactions }: CremaBlock): ReadonlyMap<Hash, readonly PlacedPart[]> {
  const index = new Map<Hash, PlacedPart[]>();
  for (const [place, { data }] of transactions.entries()) {
    const part = Entry.decode(data);
    if (part?.kind !== "part" || part.layout.digests.length === 1) continue;
    const parts = index.get(part.hash) ?? [];
    index.set(part.hash, parts);
    parts.push({ part, place });
  }
  return index;
}

const hashes = new WeakMap<CremaBlock, Hash>();

/** A node with a shorter lookback would skip blocks that other nodes accept. */
function requireRecent(recent: readonly CremaBlock[], required: number): void {
  const isChain = recent.every((block, i) => {
    const hash = hashes.get(block) ?? Header.hash(block.header);
    hashes.set(block, hash);
    return hash === (recent[i + 1]?.header.parent ?? hash);
  });
  if (recent.length !== required || !isChain) {
    throw new InputError({ code: "blocks-missing", given: recent.length, required });
  }
}
