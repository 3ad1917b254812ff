import type { Like } from "../../base/codec/arguments.ts";
import type { CremaBlock, L1Entries, Outage, Position } from "../../protocol/rollup/input.ts";
import * as Rules from "../../protocol/rollup/withoutSequencer.ts";
import * as Rollup from "../arguments/rollup.ts";

export type { Item, Step } from "../../protocol/rollup/withoutSequencer.ts";

/** Applies the next Crema block. Throws `InputError` for any other block. */
export function apply(state: Like<Position>, block: Like<CremaBlock>, l1: Like<L1Entries>): Rules.Step {
  return Rules.apply(Rollup.position(state, "state"), Rollup.block(block, "block"), Rollup.l1Entries(l1, "l1"));
}

/** Applies the entries that an outage adds. Throws `InputError` unless the outage directly follows the last block. */
export function applyOutage(state: Like<Position>, outage: Like<Outage>, l1: Like<L1Entries>): Rules.Step {
  return Rules.applyOutage(
    Rollup.position(state, "state"),
    Rollup.outage(outage, "outage"),
    Rollup.l1Entries(l1, "l1"),
  );
}
