import { expect } from "chai";
import { dataSlice, keccak256, toBeHex } from "ethers";

import { keyPair } from "../support/bls.ts";
import { createChain } from "../support/chain.ts";
import {
  accountsOf,
  addValidators,
  commitmentOf,
  committeeOf,
  currentBlock,
  DAY,
  deployWorld,
  register,
  rotate,
  TOKENS,
} from "../support/world.ts";

const connection = await createChain();
const { ethers, networkHelpers: helpers } = connection;

/** Five validators, all with seats. */
async function deploy() {
  const world = await deployWorld(connection);
  await addValidators(world, [400_000n, 100_000n, 300_000n, 200_000n, 100_001n]);
  return { world, table: world.stakeTable };
}

const now = async (): Promise<bigint> => BigInt(await helpers.time.latest());

describe("StakeTable: seats", () => {
  it("STAKE-5: a candidate takes the first free seat, and needs the minimum stake", async () => {
    const { world, table } = await helpers.loadFixture(deploy);
    const id = await register(world, "candidate");
    await table.delegate(id, 100_000n * TOKENS - 1n, 0);
    await expect(table.takeSeat(id))
      .to.be.revertedWithCustomError(table, "StakeTableStakeTooLow")
      .withArgs(100_000n * TOKENS - 1n, 100_000n * TOKENS);
    await table.delegate(id, 1, 0);
    await expect(table.leaveSeat(2)).to.emit(table, "SeatLeft").withArgs(1, 2);
    await expect(table.takeSeat(id)).to.emit(table, "SeatTaken").withArgs(1, id);
    expect((await table.seats()).slice(0, 6)).to.deep.equal([1n, BigInt(id), 3n, 4n, 5n, 0n]);
  });

  it("a validator holds at most one seat, and cannot leave a seat that it does not hold", async () => {
    const { table } = await helpers.loadFixture(deploy);
    await expect(table.takeSeat(3)).to.be.revertedWithCustomError(table, "StakeTableSeatHeld").withArgs(3, 2);
    await table.leaveSeat(3);
    await expect(table.leaveSeat(3)).to.be.revertedWithCustomError(table, "StakeTableSeatNotHeld").withArgs(3);
  });

  it("a seat becomes available when its stake leaves or its validator exits", async () => {
    const { table } = await helpers.loadFixture(deploy);
    await table.leaveSeat(5);
    await table.undelegate(3, (await table.validator(3)).shares);
    await expect(table.takeSeat(5)).to.emit(table, "SeatTaken").withArgs(2, 5);
    await expect(table.exit(1)).to.emit(table, "SeatLeft").withArgs(0, 1);
    expect((await table.seats()).slice(0, 5)).to.deep.equal([0n, 2n, 5n, 4n, 0n]);
  });
});

describe("StakeTable: committees", () => {
  it("STAKE-6, STAKE-8: weights are stakes in proportion to the largest, rounded down", async () => {
    const { world } = await helpers.loadFixture(deploy);
    const { members } = await rotate(world);
    const weights = members.map(({ id, weight }) => [id, weight]);
    expect(weights).to.deep.equal([
      [1, 65_535],
      [2, 16_383],
      [3, 49_151],
      [4, 32_767],
      [5, 16_383],
    ]);
    expect(members.map(({ hash }) => hash)).to.deep.equal([0, 1, 2, 3, 4].map((i) => keyPair(`validator ${i}`).hash));
  });

  it("STAKE-6: leaves out seats below the minimum stake or without weight", async () => {
    const { world, table } = await helpers.loadFixture(deploy);
    await table.undelegate(2, 1000);
    expect((await rotate(world)).members.map(({ id }) => id)).to.deep.equal([1, 3, 4, 5]);
    await table.delegate(2, 1, 0);
    await table.delegate(1, 100_001n * 65_535n * TOKENS - 400_000n * TOKENS, 0);
    expect((await rotate(world)).members.map(({ id, weight }) => [id, weight])).to.deep.equal([
      [1, 65_535],
      [3, 2],
      [4, 1],
      [5, 1],
    ]);
  });

  it("STAKE-6: requires at least four members", async () => {
    const { world, table } = await helpers.loadFixture(deploy);
    await table.leaveSeat(1);
    expect((await rotate(world)).members.length).to.equal(4);
    await table.leaveSeat(2);
    await helpers.time.increase(DAY);
    await expect(table.rotate()).to.be.revertedWithCustomError(table, "StakeTableMembersTooFew").withArgs(3, 4);
  });

  it("the first committee needs more stake than the later ones", async () => {
    const world = await deployWorld(connection, { minFirstStake: 500_000n * TOKENS });
    await addValidators(world, [125_000n, 125_000n, 125_000n, 124_999n]);
    await expect(world.stakeTable.rotate())
      .to.be.revertedWithCustomError(world.stakeTable, "StakeTableStakeTooLow")
      .withArgs(499_999n * TOKENS, 500_000n * TOKENS);
    await world.stakeTable.delegate(4, TOKENS, 0);
    await rotate(world);
    await world.stakeTable.undelegate(4, 1000n * TOKENS);
    expect((await rotate(world)).id).to.equal(2n);
  });

  it("anyone can rotate after exactly one day", async () => {
    const { world, table } = await helpers.loadFixture(deploy);
    const [, stranger] = await accountsOf(ethers);
    await rotate(world);
    const due = (await now()) + DAY;
    expect(await table.nextRotationAt()).to.equal(due);
    await helpers.time.setNextBlockTimestamp(due - 1n);
    await expect(table.rotate())
      .to.be.revertedWithCustomError(table, "StakeTableTooEarly")
      .withArgs(due - 1n, due);
    await helpers.time.setNextBlockTimestamp(due);
    await expect(table.connect(stranger).rotate()).to.emit(table, "CommitteeCreated");
  });

  it("STAKE-7: stores one hash of time and members, and emits what it covers", async () => {
    const { world, table } = await helpers.loadFixture(deploy);
    await helpers.time.increase(DAY);
    await helpers.setPrevRandao(77);
    await expect(table.rotate())
      .to.emit(table, "CommitteeCreated")
      .withArgs(1, 77, 1_100_001n * TOKENS, (members: string) => (members.length - 2) / 2 === 5 * 38);
    const block = await currentBlock(world);
    const commitment = commitmentOf(await committeeOf(world, Number(block)));
    expect(await table.committee(1)).to.deep.equal([block, commitment]);
    expect(await table.committee(0)).to.deep.equal([0n, 0n]);
    expect(await table.committee(2)).to.deep.equal([0n, 0n]);
  });

  it("STAKE-7: commitments are in slot 0, where storage proofs look for them", async () => {
    const { world, table } = await helpers.loadFixture(deploy);
    await rotate(world);
    const { id } = await rotate(world);
    const [block, commitment] = await table.committee(id);
    const place = BigInt(keccak256(toBeHex(0, 32))) + id - 1n;
    const word = await ethers.provider.getStorage(table.target, place);
    expect(BigInt(await ethers.provider.getStorage(table.target, 0))).to.equal(id);
    expect(BigInt(dataSlice(word, 0, 26))).to.equal(commitment);
    expect(BigInt(dataSlice(word, 26))).to.equal(block);
  });

  it("STAKE-7: an L1 block has at most one committee", async () => {
    const world = await deployWorld(connection, { rotationInterval: 0n });
    await addValidators(world, [100_000n, 100_000n, 100_000n, 100_000n]);
    const { stakeTable: table } = world;
    await ethers.provider.send("evm_setAutomine", [false]);
    await table.rotate({ gasLimit: 10n ** 6n });
    await expect(table.rotate.staticCall({ blockTag: "pending" }))
      .to.be.revertedWithCustomError(table, "StakeTableBlockHasCommittee")
      .withArgs((await currentBlock(world)) + 1n);
    await ethers.provider.send("evm_setAutomine", [true]);
    await helpers.mine();
    expect(await table.committeeCount()).to.equal(1);
    await expect(table.rotate()).to.emit(table, "CommitteeCreated");
  });
});
