import { FinalizedState, type FinalizedStateOptions } from "../../src/l1/follower/finalizedState.ts";
import { committeeOf } from "../../src/l1/follower/stakeTableFold.ts";
import type { Committee } from "../../src/protocol/Committee.ts";
import { CommitteeId, type Height, type ValidatorId } from "../../src/protocol/scalars.ts";

/** Committees and validators, from the stake table's events up to a final L1 block. */
export interface StakeState {
  /** Reads the events up to L1's newest final block. */
  refresh(): Promise<void>;
  committee(id: CommitteeId): Committee | undefined;
  /** Returns at most `count` committees, the newest first. */
  newestCommittees(count: number): readonly Committee[];
  /** All keys that a validator has ever registered. */
  keysOf(validator: ValidatorId): readonly Uint8Array[];
  slashed(): ReadonlySet<ValidatorId>;
  /** The height at which the deployment ends, if a retirement is scheduled or complete. */
  lastHeight(): Height | undefined;
}

export function createStakeState(options: FinalizedStateOptions): StakeState {
  const state = new FinalizedState(options);

  /** The members' addresses do not matter here. */
  const committee = (id: CommitteeId): Committee | undefined => committeeOf(state.stake, id, () => undefined);

  return {
    refresh: async () => {
      await state.advance();
    },
    committee,
    lastHeight: () => state.lastHeight,
    newestCommittees: (count) => {
      const newest = state.stake.committees.length;
      const ids = Array.from({ length: Math.min(count, newest) }, (_, back) => CommitteeId(BigInt(newest - back)));
      return ids.flatMap((id) => committee(id) ?? []);
    },
    keysOf: (validator) =>
      [...state.stake.keys.values()].filter((each) => each.validator === validator).map(({ key }) => key),
    slashed: () =>
      new Set([...state.stake.validators.values()].filter(({ status }) => status === "slashed").map(({ id }) => id)),
  };
}
