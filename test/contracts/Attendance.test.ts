import { expect } from "chai";
import { before, beforeEach, describe, it } from "mocha";

import type { Attendance } from "../../types/ethers-contracts/index.js";
import { namespaceProof, namespacesRoot, transactionProof } from "./support/inclusion.ts";
import { BURNED, latestProof, Network, PRICE, recordOf, VERSION_MARK, type Totals } from "./support/network.ts";
import { accountsOf, DAY, revertsIn, TOKENS } from "./support/world.ts";

const WORKING: Totals = [1_000, 1_000];
const ABSENT: Totals = [1_000, 0];
/** The validator in the last seat. */
const LAST = 5;

describe("Attendance", () => {
  let reset: () => Promise<Network>;
  let network: Network;
  let attendance: Attendance;
  const refused = revertsIn(() => attendance);

  before(async () => {
    reset = await Network.shared(Array<bigint>(5).fill(2_000_000n));
  });

  beforeEach(async () => {
    network = await reset();
    attendance = await network.attendance();
  });

  /** The last members have these totals, and all others work. */
  const record = (...last: Totals[]) =>
    recordOf([...Array<Totals>(network.committee.members.length - last.length).fill(WORKING), ...last]);
  const day = async (...last: Totals[]) => attendance.prove(...(await network.endCommittee(record(...last))));
  /** One committee serves for this long, which is cheaper to test than one for each day. */
  async function days(count: bigint, ...last: Totals[]): Promise<void> {
    await network.world.helpers.time.increase(count * DAY);
    await day(...last);
  }
  async function silentWeek(...last: Totals[]): Promise<void> {
    await day(...last);
    await days(7n, ...last);
  }
  const earned = async (id: number): Promise<bigint> =>
    (await network.world.stakeTable.validator(id)).assets - 2_000_000n * TOKENS;

  describe("totals", () => {
    it("WORK-1: a user's imitation under version 1 is refused, also after version 2 has begun", async () => {
      const forged = await network.endCommittee(record(ABSENT));
      await refused(attendance.prove(...forged), "AttendanceNotBegun", 100, 0);
      await network.beginAttendance();
      await refused(attendance.prove(...forged), "AttendanceNotBegun", 100, 101);
    });

    it("WORK-1: only a posted block with the index's namespace outside a handover proves version 2", async () => {
      const mark = namespaceProof([VERSION_MARK], 0);
      const handover = await network.handOver({ namespaces: namespacesRoot([VERSION_MARK]) });
      await refused(attendance.begin(latestProof(handover), mark), "AttendanceNoVersionMark");
      const other = await network.post({ namespaces: namespacesRoot([record()]) });
      await refused(attendance.begin(latestProof(other), namespaceProof([record()], 0)), "AttendanceNoVersionMark");
      await refused(attendance.begin(latestProof(other), mark), "ConfirmationNotInBlock");
      const { header } = await network.build({ namespaces: namespacesRoot([VERSION_MARK]) });
      await refused(attendance.begin(latestProof(header), mark), "ConfirmationUnknownCheckpoint");
      await network.beginAttendance();
      await refused(attendance.begin(latestProof(network.tip.header), mark), "AttendanceAlreadyBegun", 102);
    });

    it("WORK-2: accepts only the handover that ends a committee, and only once", async () => {
      await network.beginAttendance();
      const { id, createdAt, encoded } = network.committee;
      const payload = record(ABSENT);
      const header = await network.post({ height: 100n, nextCommittee: id, namespaces: namespacesRoot([payload]) });
      const proofs = [latestProof(header), namespaceProof([payload], 0), transactionProof(payload, 1)] as const;
      await refused(attendance.prove(...proofs, createdAt, encoded), "AttendanceCommitteeNotEnded", id, id);
      const ending = await network.endCommittee(payload);
      await expect(attendance.prove(...ending))
        .to.emit(attendance, "TotalsProven")
        .withArgs(id, 200, payload.envelopes[1]);
      await refused(attendance.prove(...ending), "AttendanceCommitteeNotNewer", id, id);
    });

    it("WORK-2: refuses other members, other transactions and totals that the block lacks", async () => {
      await network.beginAttendance();
      const [block, entry, totals, createdAt, members] = await network.endCommittee(record());
      await refused(attendance.prove(block, entry, totals, createdAt + 1n, members), "AttendanceWrongMembers");
      const invented = transactionProof(record(ABSENT), 1);
      await refused(attendance.prove(block, entry, invented, createdAt, members), "ConfirmationNotInNamespace");
      const inventedEntry = namespaceProof([record(ABSENT)], 0);
      await refused(attendance.prove(block, inventedEntry, invented, createdAt, members), "ConfirmationNotInBlock");
      const reversed = { ...record(), envelopes: record().envelopes.toReversed() };
      for (const [wrong, index] of [
        [{ ...record(), namespace: 7n }, 1],
        [recordOf([WORKING]), 1],
        [reversed, 0],
        [reversed, 1],
      ] as const) {
        await refused(attendance.prove(...(await network.endCommittee(wrong, index))), "AttendanceNotTotals");
      }
    });
  });

  describe("pay", () => {
    const DUE = (PRICE * DAY * 100_000n) / TOKENS;

    it("WORK-3: a member that never proposes earns nothing, and the others gain nothing by it", async () => {
      await network.beginAttendance();
      const { cost } = await network.lease(1n, 1n);
      await day();
      await day([1_000, 800], [1_000, 400], ABSENT);
      await network.pay();
      const share = DUE / 5n;
      expect(await Promise.all([1, 2, 3, 4, 5].map(earned))).to.deep.equal([share, share, share, share / 2n, 0n]);
      expect(await network.world.token.balanceOf(BURNED)).to.equal(cost - 3n * share - share / 2n);
    });

    it("WORK-3: the newest totals count, unless the member never led", async () => {
      await network.beginAttendance();
      await day(ABSENT, ABSENT);
      await day(WORKING, [0, 0]);
      expect(await attendance.withheld([4, 5])).to.deep.equal([0n, 10_000n]);
    });

    it("WORK-4: an absentee cannot call pay before the day's totals are in", async () => {
      await network.beginAttendance();
      await network.lease(1n, 1n);
      await day();
      await network.pay();
      const totals = await network.endCommittee(record(ABSENT));
      const latest = ((await network.today()) + 1n) * DAY;
      await revertsIn(() => network.leases)(network.pay(), "LeasesAwaitingTotals", latest);
      await attendance.prove(...totals);
      await network.pay();
      expect([await earned(1), await earned(LAST)]).to.deep.equal([DUE / 5n, 0n]);
    });

    it("WORK-4: without new totals, a day is paid one day late", async () => {
      await network.beginAttendance();
      await network.lease(1n, 1n);
      for (let i = 0; i < 3; i++) await network.handOver();
      await network.pay();
      expect(await network.leases.paidUpTo()).to.equal((await network.today()) - 2n);
      expect(await earned(LAST)).to.equal(DUE / 5n);
    });
  });

  describe("dead seats", () => {
    beforeEach(() => network.beginAttendance());

    it("WORK-5: anyone removes a seat after seven days of silence, and it costs no stake", async () => {
      const { stakeTable, ethers } = network.world;
      const [, stranger] = await accountsOf(ethers);
      await expect(day(ABSENT)).to.emit(attendance, "ValidatorSilent");
      await days(6n, ABSENT);
      await refused(attendance.unseat(LAST), "AttendanceSilenceTooShort");
      await days(1n, ABSENT);
      expect(await attendance.isRemovable(LAST)).to.equal(true);
      await refused(attendance.unseat(1), "AttendanceNotSilent", 1);
      await expect(attendance.connect(stranger).unseat(LAST)).to.emit(stakeTable, "SeatLeft").withArgs(4, LAST);
      await network.handOver();
      expect(network.committee.members.map(({ id }) => id)).to.deep.equal([1, 2, 3, 4]);
      expect([await earned(LAST), await stakeTable.slashedAt(LAST)]).to.deep.equal([0n, 0n]);
      await stakeTable.takeSeat(LAST);
      await refused(attendance.unseat(LAST), "AttendanceNotSilent", LAST);
    });

    it("WORK-5: a third that nullifies a member's views cannot remove it while its operator answers", async () => {
      const [, stranger] = await accountsOf(network.world.ethers);
      await silentWeek(ABSENT);
      await refused(attendance.connect(stranger).answer(LAST), "AttendanceNotOperator");
      await expect(attendance.answer(LAST)).to.emit(attendance, "ValidatorAnswered").withArgs(LAST);
      await refused(attendance.unseat(LAST), "AttendanceNotSilent");
      await day(ABSENT);
      await refused(attendance.unseat(LAST), "AttendanceSilenceTooShort");
      expect(await attendance.withheld([LAST])).to.deep.equal([10_000n]);
    });

    it("WORK-5: one block ends a silence, and so does a committee whose totals were skipped", async () => {
      await day(ABSENT, ABSENT);
      const { silentSince } = await attendance.standing(LAST);
      await day([1_000, 1], [0, 0]);
      expect((await attendance.standing(4)).silentSince).to.equal(0n);
      expect((await attendance.standing(LAST)).silentSince).to.equal(silentSince);
      await network.handOver();
      await day(ABSENT);
      expect((await attendance.standing(LAST)).silentSince).to.equal(await network.now());
    });

    it("WORK-5: neither a halt nor totals that were held back shorten the operator's week", async () => {
      const held = await network.endCommittee(record(ABSENT));
      await network.world.helpers.time.increase(8n * DAY);
      await attendance.prove(...held);
      await day(ABSENT);
      await network.world.helpers.time.increase(8n * DAY);
      await refused(attendance.unseat(LAST), "AttendanceSilenceTooShort");
    });

    it("WORK-6: the fourth member is not removed, and nobody but Attendance removes a seat", async () => {
      const { stakeTable } = network.world;
      const refusedByTable = revertsIn(() => stakeTable);
      await silentWeek(ABSENT, ABSENT);
      await refusedByTable(stakeTable.removeSeat(LAST), "StakeTableNotAttendance");
      await attendance.unseat(LAST);
      await refusedByTable(attendance.unseat(4), "StakeTableMembersTooFew", 3, 4);
    });

    it("WORK-6: a seat is not removed if the others would be below the floor", async () => {
      const { stakeTable } = network.world;
      await silentWeek(ABSENT);
      for (const id of [1, 2, 3, 4]) await stakeTable.undelegate(id, 1_500_000n * TOKENS * 1_000n);
      await revertsIn(() => stakeTable)(attendance.unseat(LAST), "StakeTableStakeTooLow");
    });
  });
});
