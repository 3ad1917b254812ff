import { AssertionError } from "../base/runtime/assert.ts";

declare const scalarBrand: unique symbol;
type Scalar<Name extends string> = bigint & { readonly [scalarBrand]: Name };

export const U64_MAX = (1n << 64n) - 1n;

/** The position of a block in the chain. Genesis is at 0. */
export type Height = Scalar<"Height">;
/** An attempt to extend the chain within an epoch. The first one is 1, and 0 stands for the previous handover. */
export type View = Scalar<"View">;
/** A period with one committee. The first one is 1, and genesis is in 0. */
export type Epoch = Scalar<"Epoch">;
/** The number of a committee from `StakeTable.rotate()`. The first one is 1, and 0 stands for none. */
export type CommitteeId = Scalar<"CommitteeId">;
/** The number of a validator in `StakeTable`. The first one is 1. */
export type ValidatorId = Scalar<"ValidatorId">;
/** The namespace of a rollup, which is its chain id. */
export type NamespaceId = Scalar<"NamespaceId">;

function checked(value: bigint, name: string): bigint {
  if (!(value >= 0n && value <= U64_MAX)) throw new AssertionError(`${name} ${String(value)} must fit in uint64`);
  return value;
}

export const Height = (value: bigint): Height => checked(value, "height") as Height;
export const View = (value: bigint): View => checked(value, "view") as View;
export const Epoch = (value: bigint): Epoch => checked(value, "epoch") as Epoch;
export const CommitteeId = (value: bigint): CommitteeId => checked(value, "committee id") as CommitteeId;
export const ValidatorId = (value: bigint): ValidatorId => checked(value, "validator id") as ValidatorId;
export const NamespaceId = (value: bigint): NamespaceId => checked(value, "namespace id") as NamespaceId;

export const NO_COMMITTEE = CommitteeId(0n);
export const FIRST_COMMITTEE = CommitteeId(1n);
export const FIRST_VIEW = View(1n);
export const FIRST_EPOCH = Epoch(1n);
export const GENESIS_HEIGHT = Height(0n);
