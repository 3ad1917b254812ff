import * as Argument from "../../base/codec/arguments.ts";
import type { BytesLike, Converter, Like } from "../../base/codec/arguments.ts";
import type { Header } from "../../protocol/Header.ts";
import type { CremaBlock, L1Entries, Outage } from "../../protocol/rollup/input.ts";
import * as Rules from "../../protocol/rollup/withSequencer.ts";
import * as ChainData from "../arguments/chainData.ts";
import * as Rollup from "../arguments/rollup.ts";
import { hash, height } from "../arguments/values.ts";

export { DATA_BLOCKS_MAX, ENTRY_DELAY } from "../../protocol/rollup/withSequencer.ts";
export type { BlockSummary, Chain, Item, SignedBlock, State, Step } from "../../protocol/rollup/withSequencer.ts";

export interface Filter {
  /**
   * Applies the next Crema block. Throws `InputError` for any other block.
   *
   * @param recent The preceding `DATA_BLOCKS_MAX` blocks, or all since the rollup's start if there are fewer.
   */
  readonly apply: (
    state: Like<Rules.State>,
    recent: readonly Like<CremaBlock>[],
    block: Like<CremaBlock>,
    l1: Like<L1Entries>,
  ) => Rules.Step;
  /** Applies the entries that an outage adds. Throws `InputError` unless the outage directly follows the last block. */
  readonly applyOutage: (state: Like<Rules.State>, outage: Like<Outage>, l1: Like<L1Entries>) => Rules.Step;
}

const chainRules = Argument.record<Rules.Chain>({
  start: height,
  isSigned: Argument.callback(),
  claimedHash: Argument.callback(),
  summarize: Argument.callback(),
  isValid: Argument.callback(),
  blockOfEntries: Argument.callback(),
});

/** The state in which a rollup begins: directly after a Crema block, with the rollup's genesis as head. */
export function begin(header: Like<Header>, genesis: BytesLike): Rules.State {
  return Rules.begin(ChainData.header(header, "header"), hash(genesis, "genesis"));
}

export function encode(state: Like<Rules.State>): Uint8Array {
  return Rules.encode(Rollup.state(state, "state"));
}

/** Throws `DecodeError` on anything but one canonical encoding. */
export function decode(bytes: BytesLike): Rules.State {
  return Rules.decode(Argument.borrowedBytes(bytes, "bytes"));
}

/** The filter of one rollup. It caches what it has read from each Crema block, and has no other state. */
export function createFilter(chain: Like<Rules.Chain>): Filter {
  const filter = Rules.createFilter(chainRules(chain, "chain"));
  // A block is passed again with each of the next 64, and the filter's own cache knows it by its identity.
  const converted = new WeakMap<object, CremaBlock>();
  const blockOnce: Converter<CremaBlock> = (value, name) => {
    if (typeof value !== "object" || value === null) return Rollup.block(value, name);
    const block = converted.get(value) ?? Rollup.block(value, name);
    converted.set(value, block);
    return block;
  };
  const blocks = Argument.list(blockOnce);
  return {
    apply: (state, recent, block, l1) =>
      filter.apply(
        Rollup.state(state, "state"),
        blocks(recent, "recent"),
        blockOnce(block, "block"),
        Rollup.l1Entries(l1, "l1"),
      ),
    applyOutage: (state, outage, l1) =>
      filter.applyOutage(Rollup.state(state, "state"), Rollup.outage(outage, "outage"), Rollup.l1Entries(l1, "l1")),
  };
}
