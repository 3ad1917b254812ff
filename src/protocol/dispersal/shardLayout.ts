import { assert, expectPresent } from "../../base/runtime/assert.ts";
import { keepNewest } from "../../base/runtime/keepNewest.ts";

/** A Reed-Solomon code over GF(2^8) has at most 255 shards. */
export const SHARDS_MAX = 255;

/** The size of the layout cache. Computing a layout for the largest committee takes a few milliseconds. */
const LAYOUTS_MAX = 16;

/** How the shards of a block are distributed to the seats of the committee. */
export interface ShardLayout {
  /** k: how many shards are needed to rebuild the payload. */
  readonly needed: number;
  readonly total: number;
  /** Seat i has the shards [first[i], first[i + 1]). */
  readonly first: readonly number[];
}

const known = new Map<string, ShardLayout>();

/**
 * DA-1: seat i gets ceil(w_i·t/W) shards for some t in 1..T. k is the smallest number of shards that any quorum holds,
 * so every quorum can rebuild the payload. This function picks the lowest t that minimizes total/k.
 */
export function shardLayout(weights: readonly bigint[], target: number): ShardLayout {
  const seats = weights.length;
  assert(target >= seats && target <= 256 - seats, `T = ${String(target)} must be in n..256-n for ${String(seats)}`);
  const key = `${String(target)}/${weights.join()}`;
  const found = known.get(key) ?? leastLayout(weights.map(Number), target);
  known.delete(key);
  known.set(key, found);
  keepNewest(known, LAYOUTS_MAX);
  return found;
}

function leastLayout(weights: readonly number[], target: number): ShardLayout {
  const all = weights.reduce((sum, weight) => sum + weight, 0);
  assert(
    weights.every((weight) => weight > 0),
    "every seat must have a positive weight",
  );
  assert(Number.isSafeInteger(3 * SHARDS_MAX * all), "weights must be scaled");
  let least: ShardLayout | undefined;
  for (let parts = 1; parts <= target; parts++) {
    const shares = weights.map((weight) => Math.ceil((weight * parts) / all));
    const total = shares.reduce((sum, share) => sum + share, 0);
    assert(total <= SHARDS_MAX, `${String(total)} shards must fit GF(2^8)`);
    const needed = fewestOfQuorum(weights, shares, total);
    if (least !== undefined && total * least.needed >= least.total * needed) continue;
    let next = 0;
    least = { needed, total, first: [0, ...shares.map((share) => (next += share))] };
  }
  return expectPresent(least, "a layout");
}

/** The smallest number of shards that members with more than two thirds of the weight can hold. This is a knapsack problem. */
function fewestOfQuorum(weights: readonly number[], shares: readonly number[], total: number): number {
  const heaviest = new Float64Array(total + 1);
  for (const [seat, share] of shares.entries()) {
    const weight = expectPresent(weights[seat], "weight");
    for (let held = total; held >= share; held--) {
      heaviest[held] = Math.max(heaviest[held] ?? 0, (heaviest[held - share] ?? 0) + weight);
    }
  }
  const all = heaviest[total] ?? 0;
  return heaviest.findIndex((weight) => 3 * weight > 2 * all);
}

/** The shards that a seat receives and passes on: its own, but never more than are needed to rebuild the payload. */
export function shardsOfSeat(layout: ShardLayout, seat: number): readonly number[] {
  const from = expectPresent(layout.first[seat], "seat");
  const to = expectPresent(layout.first[seat + 1], "seat");
  return Array.from({ length: Math.min(to - from, layout.needed) }, (_, i) => from + i);
}
