import type { Validator } from "../../l1/staking/stakeData.ts";
import type { Yields } from "../../l1/staking/stakeRules.ts";

type Order = (yields: Yields) => (validator: Validator) => number;

/** Sort keys. The largest comes first. */
export const ORDER: Readonly<Record<string, Order>> = {
  stake: () => (validator) => Number(validator.stake),
  own: () => (validator) => Number(validator.own),
  commission: () => (validator) => -Math.max(validator.commission, validator.rise?.commission ?? 0),
  yield: (yields) => (validator) => yields[validator.id] ?? 0,
};
export const ORDERS: readonly string[] = Object.keys(ORDER);
