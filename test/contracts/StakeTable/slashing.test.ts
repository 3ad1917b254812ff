import { expect } from "chai";

import { keyPair } from "../support/bls.ts";
import { createChain } from "../support/chain.ts";
import {
  accountsOf,
  addValidators,
  DAY,
  deployWorld,
  possession,
  rotate,
  STAKE_SETTINGS,
  TOKENS,
  U,
} from "../support/world.ts";

const connection = await createChain();
const { ethers, networkHelpers: helpers } = connection;
const [operator, reporter] = await accountsOf(ethers);
const PERCENT = TOKENS / 100n;
const YEAR = 365n * DAY;

/** A committee with 10,000,000 tokens. Validators 4 to 8 have 120,000 (1.2 %) each. The slasher calls without evidence. */
async function deploy() {
  const world = await deployWorld(connection);
  const small = Array<bigint>(5).fill(120_000n);
  await addValidators(world, [3_400_000n, 3_000_000n, 3_000_000n, ...small]);
  await rotate(world);
  const address = await world.slasher.getAddress();
  await helpers.setBalance(address, 10n ** 18n);
  await helpers.impersonateAccount(address);
  const table = world.stakeTable.connect(await ethers.getSigner(address));
  return { world, table: world.stakeTable, slash: (id: number) => table.slash(hashOf(id), reporter.address) };
}

const hashOf = (id: number): string => keyPair(`validator ${String(id - 1)}`).hash;
const at = (time: bigint): Promise<void> => helpers.time.setNextBlockTimestamp(time);
const now = async (): Promise<bigint> => BigInt(await helpers.time.latest());

describe("StakeTable: slashing", () => {
  it("SLASH-2: pool and open tickets lose the fraction p, and the bond goes to the reporter and the dead address", async () => {
    const { world, table, slash } = await helpers.loadFixture(deploy);
    await table.undelegate(4, 20_000n * TOKENS * 1000n);
    const sent = slash(4);
    await expect(sent)
      .to.emit(table, "ValidatorSlashed")
      .withArgs(4, hashOf(4), reporter.address, (12n * PERCENT) / 10n);
    await expect(sent).to.changeTokenBalance(ethers, world.token, reporter, 2500n * TOKENS);
    await helpers.time.increase(U);
    const dead = "0x000000000000000000000000000000000000dEaD";
    const settled = table.settle(4);
    await expect(settled)
      .to.emit(table, "ValidatorSettled")
      .withArgs(4, (36n * PERCENT) / 10n, 3600n * TOKENS);
    await expect(settled).to.changeTokenBalance(ethers, world.token, dead, (7500n + 3600n) * TOKENS);
    expect((await table.validator(4)).assets).to.equal(96_400n * TOKENS);
    await expect(table.withdraw(1))
      .to.emit(table, "Withdrawn")
      .withArgs(1, operator.address, 19_280n * TOKENS, 720n * TOKENS);
  });

  it("SLASH-1: a validator is slashed only once, through any of its keys, and not before the first committee", async () => {
    const { world, table, slash } = await helpers.loadFixture(deploy);
    const next = keyPair("next");
    await table.setKey(4, next.packed, possession(world, next, operator.address));
    await expect(slash(4)).to.emit(table, "ValidatorSlashed");
    await expect(slash(4)).not.to.emit(table, "ValidatorSlashed");
    const slasher = await ethers.getSigner(await world.slasher.getAddress());
    expect(await table.connect(slasher).slash.staticCall(next.hash, reporter.address)).to.equal(false);
    expect(await table.connect(slasher).slash.staticCall(keyPair("unknown").hash, reporter.address)).to.equal(false);

    const empty = await deployWorld(connection, { bond: 0n });
    await addValidators(empty, [100_000n]);
    const address = await empty.slasher.getAddress();
    await helpers.setBalance(address, 10n ** 18n);
    await helpers.impersonateAccount(address);
    const early = empty.stakeTable.connect(await ethers.getSigner(address));
    expect(await early.slash.staticCall(hashOf(1), reporter.address)).to.equal(false);
  });

  it("only the slasher slashes", async () => {
    const { world, table } = await helpers.loadFixture(deploy);
    await expect(table.slash(hashOf(4), reporter.address))
      .to.be.revertedWithCustomError(table, "StakeTableNotSlasher")
      .withArgs(operator.address, world.slasher.target);
  });

  it("SLASH-1: frees the seat and allows a new committee at once, but only one", async () => {
    const { world, table, slash } = await helpers.loadFixture(deploy);
    await expect(table.rotate()).to.be.revertedWithCustomError(table, "StakeTableTooEarly");
    await expect(slash(4)).to.emit(table, "SeatLeft").withArgs(3, 4);
    const due = await table.nextRotationAt();
    await expect(table.rotate()).to.emit(table, "CommitteeCreated");
    expect(await table.nextRotationAt()).to.equal(due);
    await expect(table.rotate()).to.be.revertedWithCustomError(table, "StakeTableTooEarly");
    expect((await rotate(world)).members.map(({ id }) => id)).to.deep.equal([1, 2, 3, 5, 6, 7, 8]);
  });

  it("EVID-2: a key is liable while it is current, and until U after it was replaced", async () => {
    const { world, table, slash } = await helpers.loadFixture(deploy);
    for (const id of [4, 5]) {
      const next = keyPair(`next ${String(id)}`);
      await table.setKey(id, next.packed, possession(world, next, operator.address));
    }
    const end = (await table.keyOf(hashOf(4))).endedAt + U;
    await at(end - 1n);
    await expect(slash(4)).to.emit(table, "ValidatorSlashed");
    await at((await table.keyOf(hashOf(5))).endedAt + U);
    await expect(slash(5)).not.to.emit(table, "ValidatorSlashed");
    await helpers.time.increase(YEAR);
    await expect(slash(6)).to.emit(table, "ValidatorSlashed");
  });

  it("EVID-2: a validator is liable until its bond can be withdrawn", async () => {
    const { table, slash } = await helpers.loadFixture(deploy);
    for (const id of [4, 5]) await table.exit(id);
    await at((await table.validator(4)).exitedAt + U - 1n);
    await expect(slash(4)).to.emit(table, "ValidatorSlashed");
    await expect(table.withdrawBond(4)).to.be.revertedWithCustomError(table, "StakeTableValidatorSlashed");
    await at((await table.validator(5)).exitedAt + U);
    await expect(slash(5)).not.to.emit(table, "ValidatorSlashed");
    await expect(table.withdrawBond(5)).to.emit(table, "BondWithdrawn");
  });

  it("a slashed validator can do nothing more", async () => {
    const { table, slash } = await helpers.loadFixture(deploy);
    await slash(4);
    const slashedAt = await now();
    const calls = [() => table.exit(4), () => table.setCommission(4, 0), () => table.takeSeat(4)];
    for (const call of calls) {
      await expect(call()).to.be.revertedWithCustomError(table, "StakeTableValidatorSlashed").withArgs(4, slashedAt);
    }
    expect(await table.slashedAt(4)).to.equal(slashedAt);
  });

  describe("penalty", () => {
    const penaltyOf = async (table: Awaited<ReturnType<typeof deploy>>["table"], id: number): Promise<bigint> =>
      (await table.validator(id)).penalty;

    it("is settled only once, and no earlier than U after the slash", async () => {
      const { table, slash } = await helpers.loadFixture(deploy);
      await expect(table.settle(4)).to.be.revertedWithCustomError(table, "StakeTableNotSlashed").withArgs(4);
      await slash(4);
      const due = (await now()) + U;
      await at(due - 1n);
      await expect(table.settle(4))
        .to.be.revertedWithCustomError(table, "StakeTableTooEarly")
        .withArgs(due - 1n, due);
      await at(due);
      await table.settle(4);
      await expect(table.settle(4)).to.be.revertedWithCustomError(table, "StakeTableAlreadySettled").withArgs(4);
    });

    it("counts what was slashed less than U before or after, to the second", async () => {
      const { table, slash } = await helpers.loadFixture(deploy);
      const first = (await now()) + YEAR;
      for (const [id, time] of [
        [4, first],
        [5, first + 1n],
        [6, first + U],
        [7, first + U + 1n],
      ] as const) {
        await at(time);
        await slash(id);
      }
      await helpers.time.increase(U);
      const foretold = await Promise.all([4, 5, 6, 7].map(async (id) => (await table.penalty(id)).expected));
      for (const id of [4, 5, 6, 7]) await table.settle(id);
      expect(await Promise.all([4, 5, 6, 7].map((id) => penaltyOf(table, id)))).to.deep.equal(foretold);
      // The slashes of 4 and 6 are not correlated, and neither are those of 5 and 7.
      const unit = (36n * PERCENT) / 10n;
      expect(await Promise.all([4, 5, 6, 7].map((id) => penaltyOf(table, id)))).to.deep.equal([
        2n * unit,
        3n * unit,
        3n * unit,
        2n * unit,
      ]);
    });

    it("is at least 1 %, and at most what the ramp allows at the time of the slash", async () => {
      const { table, slash } = await helpers.loadFixture(deploy);
      await table.undelegate(4, 100_000n * TOKENS * 1000n);
      await helpers.time.increase(U);
      await slash(4);
      await helpers.time.increase(U);
      await slash(1);
      const slashedAt = await now();
      const { timestamp = 0 } = (await ethers.provider.getBlock(2)) ?? {};
      await helpers.time.increase(U);
      await table.settle(4);
      await table.settle(1);
      expect(await penaltyOf(table, 4)).to.equal(PERCENT);
      const elapsed = slashedAt - BigInt(timestamp);
      const { launchPenalty, rampDuration } = STAKE_SETTINGS;
      expect(await penaltyOf(table, 1)).to.equal(launchPenalty + ((TOKENS - launchPenalty) * elapsed) / rampDuration);
    });

    it("is everything for a third of the stake, once the ramp is over", async () => {
      const { table, slash } = await helpers.loadFixture(deploy);
      await helpers.time.increase(YEAR);
      expect(await table.penalty(4)).to.deep.equal([(36n * PERCENT) / 10n, TOKENS]);
      await slash(1);
      expect(await table.penalty(4)).to.deep.equal([TOKENS, TOKENS]);
      await helpers.time.increase(U);
      await table.settle(1);
      expect((await table.validator(1)).assets).to.equal(0n);
      await expect(table.undelegate(1, 1)).to.be.revertedWithCustomError(table, "StakeTableSharesTooFew");
    });

    it("a committee that was made early does not raise the next penalty", async () => {
      const { table, slash } = await helpers.loadFixture(deploy);
      await slash(1);
      await table.rotate();
      await expect(slash(4))
        .to.emit(table, "ValidatorSlashed")
        .withArgs(4, hashOf(4), reporter.address, (12n * PERCENT) / 10n);
    });
  });
});
