import {
  after,
  entriesBetween,
  later,
  requireAt,
  requireNext,
  type CremaBlock,
  type L1Entries,
  type L1Entry,
  type Outage,
  type Position,
} from "./input.ts";

/**
 * Derives the input of a rollup without a sequencer. Each Crema block adds the L1 entries up to its anchor, followed by
 * every transaction in the namespace. The headers therefore determine each entry's position, and no one can choose it.
 *
 * A leader can replay old bytes, so the rollup needs its own replay protection, such as Ethereum's nonces.
 */

export type Item =
  { readonly kind: "entry"; readonly entry: L1Entry } | { readonly kind: "transaction"; readonly data: Uint8Array };

export interface Step {
  readonly state: Position;
  /** The items that the rollup executes next, in order. */
  readonly input: readonly Item[];
}

/** Applies the next Crema block (ROLLUP-1). Throws `InputError` for any other block. */
export function apply(state: Position, { header, transactions }: CremaBlock, l1: L1Entries): Step {
  requireNext(state, header);
  const entries = entriesUpTo(state, header.l1Number, l1);
  const input = [...entries.input, ...transactions.map(({ data }): Item => ({ kind: "transaction", data }))];
  return { state: { ...after(header), l1Number: entries.state.l1Number }, input };
}

/**
 * Applies the entries that an outage adds (ROLLUP-2). Throws `InputError` unless the outage directly follows the last
 * block.
 */
export function applyOutage(state: Position, outage: Outage, l1: L1Entries): Step {
  requireAt(state, outage);
  return entriesUpTo(state, outage.l1Number, l1);
}

function entriesUpTo(state: Position, last: bigint, l1: L1Entries): Step {
  const input = entriesBetween(l1, state.l1Number, last).map((entry): Item => ({ kind: "entry", entry }));
  return { state: { ...state, l1Number: later(state.l1Number, last) }, input };
}
