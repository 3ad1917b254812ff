import type { Hash } from "../../base/crypto/hash.ts";
import { assert } from "../../base/runtime/assert.ts";
import type { ClusterConfig } from "../ClusterConfig.ts";
import * as Committee from "../Committee.ts";
import * as Epochs from "../Epochs.ts";
import type { Epoch, Height } from "../scalars.ts";
import { epochSeed } from "./leader.ts";

/** Everything that stays the same during an epoch. */
export interface Context {
  readonly epoch: Epoch;
  readonly committee: Committee.Committee;
  /** The committee index of this node. */
  readonly seat: number;
  readonly config: ClusterConfig;
  readonly tuning: Tuning;
  readonly totalWeight: bigint;
  /** The weight that a certificate needs. */
  readonly quorum: bigint;
  /** No quorum has fewer members than this. */
  readonly quorumSeatsMin: number;
  /** The seed for this epoch's leader election. */
  readonly seed: Hash;
  /** The height of the last block in this epoch. */
  readonly handoverHeight: Height;
}

/** Intervals that may differ between nodes. */
export interface Tuning {
  /** VIEW-5: how often the latest votes and certificate are rebroadcast during a view. */
  readonly retryMs: number;
  /** VIEW-6: after this long without progress, everything since the latest finalization is rebroadcast. */
  readonly standstillMs: number;
}

export const DEFAULT_TUNING: Tuning = { retryMs: 1_000, standstillMs: 10_000 };

/** Returns whether the combined weight of these members is a quorum. */
export function isQuorum({ committee, quorum }: Context, seats: readonly number[]): boolean {
  return seats.reduce((sum, seat) => sum + Committee.weightOf(committee, seat), 0n) >= quorum;
}

function fewestSeats({ members }: Committee.Committee, quorum: bigint): number {
  let sum = 0n;
  const weights = members.map(({ weight }) => weight).sort((a, b) => Number(b - a));
  return weights.findIndex((weight) => (sum += weight) >= quorum) + 1;
}

/** `above` is the height of a final block. The epoch begins or continues above it. */
export function createContext(
  given: Pick<Context, "epoch" | "committee" | "seat" | "config"> & {
    readonly above: Height;
    readonly tuning?: Tuning;
  },
): Context {
  const { epoch, above, committee, seat, config, tuning = DEFAULT_TUNING } = given;
  const members = committee.members.length;
  assert(
    members >= 1 && members <= Committee.SEATS_MAX,
    `a committee must have 1 to ${String(Committee.SEATS_MAX)} members`,
  );
  assert(seat >= 0 && seat < members, "this node's seat must be in the committee");
  assert(tuning.retryMs > 0, "retryMs must be positive, or the timer spins");
  assert(tuning.standstillMs > tuning.retryMs, "standstillMs must exceed retryMs");
  const totalWeight = Committee.totalWeight(committee);
  return {
    epoch,
    committee,
    seat,
    config,
    tuning,
    totalWeight,
    quorum: Committee.quorum(totalWeight),
    quorumSeatsMin: fewestSeats(committee, Committee.quorum(totalWeight)),
    seed: epochSeed(committee.randomness, epoch),
    handoverHeight: Epochs.lastHeightAbove(above, BigInt(config.epochLength)),
  };
}
