import { describe, expect, it } from "vitest";

import {
  FINALIZATIONS_MIN,
  observed,
  participationOf,
  type EpochRecord,
} from "../../../src/node/gateway/participation.ts";
import { PERIODS_MAX } from "../../../src/protocol/api/views.ts";
import { CommitteeId, ValidatorId } from "../../../src/protocol/scalars.ts";
import * as Vote from "../../../src/protocol/Vote.ts";
import { Chain, certify, makeCommittee } from "../../support/chain.ts";

const [first, second] = [makeCommittee(1), makeCommittee(2)];
const committeeOf = (id: CommitteeId) => [first, second].find(({ committee }) => committee.id === id)?.committee;

/** An epoch of committee 1 in which the given seats were active. */
const epoch = (...seats: readonly number[]): EpochRecord => ({
  startedAt: 1_000n,
  committee: first.committee.id,
  finalizations: FINALIZATIONS_MIN,
  active: Uint8Array.of(seats.reduce((bits, seat) => bits | (1 << seat), 0)),
});
const ofSeat = (seat: number, epochs: readonly EpochRecord[]) =>
  participationOf(epochs, committeeOf).members.find(({ validator }) => validator === BigInt(100 + seat));

describe("participation", () => {
  it("counts every member that signed or proposed anything in an epoch", () => {
    const chain = new Chain([first]);
    const { header, hash } = chain.next();
    const certificate = certify(Vote.finalize(header.epoch, header.viewNumber, hash), first, [0, 1, 2]);
    // Seat 3 signed neither block, and proposed one.
    const record = observed(undefined, [{ ...header, proposer: 0 }], [certificate]);
    const seen = (of: EpochRecord) => [0, 1, 2, 3].filter((seat) => ((of.active[0] ?? 0) & (1 << seat)) !== 0);
    expect(seen(record)).toEqual([0, 1, 2]);
    expect(seen(observed(record, [{ ...header, proposer: 3 }], []))).toEqual([0, 1, 2, 3]);
  });

  it("does not count absences in the current epoch or in epochs with too little data", () => {
    const away = epoch(0, 1, 2);
    expect(ofSeat(3, [away])).toMatchObject({ seated: [0], active: [0] });
    expect(ofSeat(3, [away, epoch(0, 1, 2, 3)])).toMatchObject({ seated: [1, 1], active: [0, 1] });
    expect(ofSeat(3, [{ ...away, finalizations: FINALIZATIONS_MIN - 1 }, epoch(3)])).toMatchObject({ active: [1] });
  });

  it("counts only epochs in which a validator had a seat", () => {
    const members = [
      ...first.committee.members.slice(0, 3),
      { ...first.committee.members[3], validator: ValidatorId(9n) },
    ];
    const changed = { ...first.committee, id: CommitteeId(3n), members };
    const all = [epoch(0, 3), { ...epoch(0, 3), committee: changed.id }, { ...epoch(), committee: changed.id }];
    const found = participationOf(all, (id) =>
      id === changed.id ? (changed as typeof first.committee) : committeeOf(id),
    );
    expect(found.members.at(-1)).toEqual({ validator: 9n, seated: [0, 1, 0], active: [0, 1, 0] });
  });

  it("divides a long history into at most 30 periods", () => {
    const epochs = Array.from({ length: 2 * PERIODS_MAX + 1 }, (_, i) => ({ ...epoch(0), startedAt: BigInt(i) }));
    const { periods, members } = participationOf(epochs, committeeOf);
    expect(periods.length).toBeLessThanOrEqual(PERIODS_MAX);
    expect(periods[1]).toBe(3n);
    expect(members[0]?.active.reduce((sum, count) => sum + count, 0)).toBe(epochs.length);
    expect(participationOf([], committeeOf)).toEqual({ periods: [], members: [] });
  });
});
