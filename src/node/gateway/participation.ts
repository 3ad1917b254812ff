import type { Participation } from "../../protocol/api/history.ts";
import { PERIODS_MAX } from "../../protocol/api/views.ts";
import type { Certificate } from "../../protocol/Certificate.ts";
import { bitmapBytes, SEATS_MAX, type Committee } from "../../protocol/Committee.ts";
import type { Header } from "../../protocol/Header.ts";
import type { CommitteeId, ValidatorId } from "../../protocol/scalars.ts";

/**
 * Records which members were active in an epoch. A certificate includes only enough signers for a quorum, so a
 * single block does not show who was absent. Over a whole epoch, however, every active member signs or proposes at
 * least one block.
 */
export interface EpochRecord {
  /** The timestamp of the epoch's first block, in milliseconds. */
  readonly startedAt: bigint;
  readonly committee: CommitteeId;
  /** Number of finalizations that were counted. */
  readonly finalizations: number;
  /** A bitmap of the seats whose members signed a finalization or proposed a block. */
  readonly active: Uint8Array;
}

/** How many epochs to keep: about a month's worth. */
export const EPOCHS_MAX = 5_000;
/** The minimum number of finalizations needed to tell who was absent. A node that was syncing may have fewer. */
export const FINALIZATIONS_MIN = 10;

/** Returns an epoch's record, updated with new blocks and finalizations. */
export function observed(
  before: EpochRecord | undefined,
  headers: readonly [Header, ...Header[]],
  certificates: readonly Certificate[],
): EpochRecord {
  const [{ timestamp, committee }] = headers;
  const active = before?.active.slice() ?? new Uint8Array(bitmapBytes(SEATS_MAX));
  for (const { proposer } of headers) active[proposer >> 3] = (active[proposer >> 3] ?? 0) | (1 << (proposer & 7));
  for (const { absent } of certificates) {
    for (const [at, bits] of absent.entries()) active[at] = (active[at] ?? 0) | ~bits;
  }
  return {
    startedAt: before?.startedAt ?? timestamp,
    committee,
    finalizations: (before?.finalizations ?? 0) + certificates.length,
    active,
  };
}

/** Counts how often the members of the last epoch took part in these epochs. */
export function participationOf(
  epochs: readonly EpochRecord[],
  committeeOf: (id: CommitteeId) => Committee | undefined,
): Participation {
  const newest = epochs.at(-1);
  const told = epochs.filter((epoch) => epoch === newest || epoch.finalizations >= FINALIZATIONS_MIN);
  const length = Math.max(1, Math.ceil(told.length / PERIODS_MAX));
  const periods = Array.from({ length: Math.ceil(told.length / length) }, (_, i) =>
    told.slice(i * length, (i + 1) * length),
  );
  const seats = new Map<CommitteeId, ReadonlyMap<ValidatorId, number>>();
  for (const { committee } of told) {
    if (seats.has(committee)) continue;
    seats.set(committee, new Map(committeeOf(committee)?.members.map(({ validator }, seat) => [validator, seat])));
  }
  const isActive = ({ committee, active }: EpochRecord, validator: ValidatorId): boolean | undefined => {
    const seat = seats.get(committee)?.get(validator);
    return seat === undefined ? undefined : ((active[seat >> 3] ?? 0) & (1 << (seat & 7))) !== 0;
  };
  const members = newest === undefined ? [] : [...(seats.get(newest.committee)?.keys() ?? [])];
  return {
    periods: periods.flatMap(([first]) => first?.startedAt ?? []),
    members: members.map((validator) => {
      const counted = periods.map((period) =>
        period.flatMap((epoch) => {
          const is = isActive(epoch, validator);
          // In the current epoch, inactive members may still become active.
          return is === undefined || (!is && epoch === newest) ? [] : is;
        }),
      );
      return {
        validator,
        seated: counted.map((period) => period.length),
        active: counted.map((period) => period.filter((is) => is).length),
      };
    }),
  };
}
