import { expect } from "chai";
import { concat } from "ethers";

import { type KeyPair, keyPair, pack, sign, signatureWords } from "./support/bls.ts";
import { createChain, gasBar } from "./support/chain.ts";
import { evidence, FORK, signStatement } from "./support/evidence.ts";
import { digestOf } from "./support/header.ts";
import {
  accountsOf,
  addValidators,
  DAY,
  deployWorld,
  finalize,
  headerNow,
  install,
  possession,
  register,
  rotate,
  STAKE_SETTINGS,
  TOKENS,
  U,
  type World,
} from "./support/world.ts";

/** The attacks on stake and slashing listed in `docs/spec/attacks.md`, each with real evidence. */

const connection = await createChain();
const { ethers, networkHelpers: helpers } = connection;
const [operator, attacker, reporter] = await accountsOf(ethers);
const YEAR = 365n * DAY;
const PERCENT = TOKENS / 100n;

/** The penalty ramp is over. The victim is validator 1, with 1 % of the committee's 10,000,000 tokens. */
async function deploy() {
  const world = await deployWorld(connection);
  await addValidators(world, [100_000n, 1_900_000n, 2_000_000n, 2_000_000n, 2_000_000n, 2_000_000n]);
  await helpers.time.increase(YEAR);
  const committee = await rotate(world);
  await install(world, committee);
  await world.token.mint(attacker.address, 10n ** 9n * TOKENS);
  await world.token.connect(attacker).approve(world.stakeTable.target, 2n ** 256n - 1n);
  return { world, committee, table: world.stakeTable, mine: world.stakeTable.connect(attacker) };
}

const validatorKey = (id: number): KeyPair => keyPair(`validator ${String(id - 1)}`);
const now = async (): Promise<bigint> => BigInt(await helpers.time.latest());

async function slash(world: World, ...keys: readonly KeyPair[]): Promise<void> {
  await world.slasher.connect(reporter).slash(evidence(world, FORK, keys));
}

/** The penalty of a slashed validator, once it is known. */
async function penaltyOf({ stakeTable }: World, id: number): Promise<bigint> {
  const due = (await stakeTable.slashedAt(id)) + U;
  if ((await now()) < due) await helpers.time.increaseTo(due);
  await stakeTable.settle(id);
  return (await stakeTable.validator(id)).penalty;
}

/** The attacker's validator with this stake, without a seat. */
async function addDecoy(world: World, name: string, tokens: bigint): Promise<number> {
  await world.token.connect(attacker).approve(world.stakeTable.target, 2n ** 256n - 1n);
  const id = await register(world, name, attacker);
  await world.stakeTable.connect(attacker).delegate(id, tokens * TOKENS, 0);
  return id;
}

/** Like `addDecoy`, but it had a seat for one committee, so its key is liable. */
async function addLiableDecoy(world: World, name: string, tokens: bigint): Promise<number> {
  const id = await addDecoy(world, name, tokens);
  await world.stakeTable.connect(attacker).takeSeat(id);
  await rotate(world);
  await world.stakeTable.connect(attacker).leaveSeat(id);
  await rotate(world);
  return id;
}

async function lossOf(world: World, run: () => Promise<void>): Promise<bigint> {
  const before = await world.token.balanceOf(attacker.address);
  await run();
  return before - (await world.token.balanceOf(attacker.address));
}

describe("attacks on honest validators", () => {
  it("EVID-1: new keys between a halt and a resume: votes by two keys of one validator are not an offence", async () => {
    const { world, table } = await helpers.loadFixture(deploy);
    const [old, next] = [validatorKey(1), keyPair("next")];
    await table.setKey(1, next.packed, possession(world, next, operator.address));
    const votes = evidence(world, FORK, [], [old], [next]);
    await expect(world.slasher.slash(votes)).to.be.revertedWithCustomError(world.slasher, "SlasherNobodySlashed");
    for (const key of [old, next]) {
      await expect(
        world.slasher.slash({ ...votes, both: key.packed, onlyFirst: "0x", onlySecond: "0x" }),
      ).to.be.revertedWithCustomError(world.slasher, "SlasherSignatureInvalid");
    }
  });

  it("a rogue key that cancels out an honest one cannot be registered or used in evidence", async () => {
    const { world } = await helpers.loadFixture(deploy);
    const honest = validatorKey(1);
    const own = keyPair("own");
    // own = honest + rogue, so the attacker alone can sign for the two together.
    const point = own.point.subtract(honest.point);
    const rogue = { packed: pack(point), hash: ethers.keccak256(pack(point)) };
    const signature = signatureWords(signStatement(world, FORK[0], [own]).add(signStatement(world, FORK[1], [own])));
    const { first, second } = evidence(world, FORK, []);
    const forged = { first, second, both: honest.packed, onlyFirst: rogue.packed, onlySecond: rogue.packed, signature };
    await expect(world.slasher.slash(forged))
      .to.be.revertedWithCustomError(world.slasher, "SlasherKeyUnknown")
      .withArgs(rogue.hash);
    await expect(world.slasher.slash({ ...forged, both: concat([honest.packed, rogue.packed]) }))
      .to.be.revertedWithCustomError(world.slasher, "SlasherKeyUnknown")
      .withArgs(rogue.hash);

    const { chainId, verifyingContract } = world.domain;
    const message = { operator: attacker.address, keyHash: rogue.hash };
    const proof = signatureWords(sign([own], digestOf({ chainId, verifyingContract }, "Register", message)));
    await expect(world.stakeTable.connect(attacker).register(rogue.packed, proof, 0, "0x"))
      .to.be.revertedWithCustomError(world.stakeTable, "StakeTablePossessionUnproven")
      .withArgs(rogue.hash);
  });

  it("a key that is named several times needs as many signatures, and is slashed once", async () => {
    const { world } = await helpers.loadFixture(deploy);
    const [honest, guilty] = [validatorKey(1), validatorKey(2)];
    // The honest key signed only the first statement.
    const once = evidence(world, FORK, [], [honest, honest, honest]);
    for (const onlyFirst of ["0x", honest.packed, concat([honest.packed, honest.packed])]) {
      await expect(world.slasher.slash({ ...once, both: honest.packed, onlyFirst })).to.be.revertedWithCustomError(
        world.slasher,
        "SlasherSignatureInvalid",
      );
    }
    await expect(
      world.slasher.connect(reporter).slash(evidence(world, FORK, [guilty, guilty], [guilty, honest])),
    ).to.changeTokenBalance(ethers, world.token, reporter, STAKE_SETTINGS.bond / 4n);
    expect(await world.stakeTable.slashedAt(1)).to.equal(0n);
  });

  it("SLASH-4: a decoy that gets itself slashed burns at least half of what others lose by it", async () => {
    const { world } = await helpers.loadFixture(deploy);
    const victim = validatorKey(1);
    const decoy = await addLiableDecoy(world, "decoy", 3_000_000n);
    await slash(world, victim);
    const alone = 3n * PERCENT;
    await slash(world, keyPair("decoy"));
    const extra = (await penaltyOf(world, 1)) - alone;
    expect(extra).to.equal(90n * PERCENT);
    const burned = (await penaltyOf(world, decoy)) * 3_000_000n;
    expect(2n * burned).to.be.greaterThanOrEqual(extra * 100_000n);
    expect(burned).to.equal(93n * PERCENT * 3_000_000n);
  });

  it("SLASH-2: a decoy whose stake is out of reach does not raise anyone's penalty", async () => {
    const { world, mine } = await helpers.loadFixture(deploy);
    const decoy = await addLiableDecoy(world, "decoy", 5_000_000n);
    await mine.undelegate(decoy, await mine.sharesOf(attacker.address, decoy));
    const { unlockAt } = await mine.ticket(1);
    await helpers.time.setNextBlockTimestamp(unlockAt);
    await slash(world, keyPair("decoy"));
    await mine.withdraw(1);
    await slash(world, validatorKey(1));
    expect(await penaltyOf(world, 1)).to.equal(3n * PERCENT);
  });

  it("SLASH-2: a large delegator who came and went does not raise the penalty of those who stay", async () => {
    const { world, mine } = await helpers.loadFixture(deploy);
    await mine.delegate(1, 5_000_000n * TOKENS, 0);
    await mine.undelegate(1, await mine.sharesOf(attacker.address, 1));
    await helpers.time.increaseTo((await mine.ticket(1)).unlockAt);
    await slash(world, validatorKey(1));
    expect(await penaltyOf(world, 1)).to.equal(3n * PERCENT);
  });

  it("EVID-3: hoarded evidence becomes worthless U after the next committee took over", async () => {
    const { world, committee } = await helpers.loadFixture(deploy);
    const hoard = evidence(world, FORK, [1, 2, 3].map(validatorKey));
    const next = await rotate(world);
    await install(world, next);
    const handover = await headerNow(world, { height: 100n, nextCommittee: next.id });
    await world.lightClient.advance(handover, finalize(world, committee, handover));
    await helpers.time.increase(U);
    await expect(world.slasher.slash(hoard)).to.be.revertedWithCustomError(world.slasher, "SlasherEvidenceTooOld");
  });
});

describe("attacks by offenders", () => {
  it("SLASH-2: leaving before the slash lowers neither the penalty nor the reporter's reward", async () => {
    const { world, table } = await helpers.loadFixture(deploy);
    await table.exit(1);
    await table.undelegate(1, await table.sharesOf(operator.address, 1));
    await helpers.time.increase(U - 100n);
    const sent = world.slasher.connect(reporter).slash(evidence(world, FORK, [validatorKey(1)]));
    await expect(sent).to.changeTokenBalance(ethers, world.token, reporter, STAKE_SETTINGS.bond / 4n);
    expect(await penaltyOf(world, 1)).to.equal(3n * PERCENT);
    await expect(table.withdraw(1)).to.changeTokenBalance(ethers, world.token, operator, 97_000n * TOKENS);
    await expect(table.withdrawBond(1)).to.be.revertedWithCustomError(table, "StakeTableValidatorSlashed");
  });

  it("SLASH-2: an early slash for a small offence does not shield a validator from later slashes within U", async () => {
    const { world } = await helpers.loadFixture(deploy);
    await slash(world, validatorKey(1));
    await helpers.time.increase(U - 100n);
    await slash(world, validatorKey(3), validatorKey(4));
    expect(await penaltyOf(world, 1)).to.equal(TOKENS);
  });

  it("SLASH-1: a validator that exits just before the slash still loses its place in the committee", async () => {
    const { world, table } = await helpers.loadFixture(deploy);
    await table.exit(1);
    await expect(table.rotate()).to.be.revertedWithCustomError(table, "StakeTableTooEarly");
    await slash(world, validatorKey(1));
    await expect(table.rotate()).to.emit(table, "CommitteeCreated");
  });

  it("SLASH-3: operators who report themselves, or copy the evidence against them, lose three quarters of the bond", async () => {
    const { world, mine } = await helpers.loadFixture(deploy);
    const proof = evidence(world, FORK, [keyPair("own")]);
    const lost = await lossOf(world, async () => {
      await addLiableDecoy(world, "own", 100_000n);
      await world.slasher.connect(attacker).slash(proof);
    });
    expect(lost - 100_000n * TOKENS).to.equal((3n * STAKE_SETTINGS.bond) / 4n);
    await expect(world.slasher.connect(reporter).slash(proof)).to.be.revertedWithCustomError(
      world.slasher,
      "SlasherNobodySlashed",
    );
    await helpers.time.increase(U);
    await expect(mine.withdrawBond(7)).to.be.revertedWithCustomError(mine, "StakeTableValidatorSlashed");
  });
});

describe("attacks on the committee", () => {
  it("STAKE-8: a seat has no cap, so the weight and the penalty of each follow the stake", async () => {
    const world = await deployWorld(connection);
    // The attacker has 279.5 of 879.5 million tokens, in 13 of 19 seats.
    const stakes = [...Array<bigint>(6).fill(100_000_000n), ...Array<bigint>(13).fill(21_500_000n)];
    await addValidators(world, stakes);
    const { members } = await rotate(world);
    const weights = members.map(({ weight }) => weight);
    expect(weights).to.deep.equal([...Array<number>(6).fill(65_535), ...Array<number>(13).fill(14_090)]);
    await helpers.time.increase(YEAR);
    expect((await world.stakeTable.penalty(1)).expected).to.equal(3n * ((100_000_000n * TOKENS) / 879_500_000n));
  });

  it("STAKE-3: stake delegated for one rotation is locked and liable for U", async () => {
    const { world, mine } = await helpers.loadFixture(deploy);
    const id = await addDecoy(world, "flash", 9_000_000n);
    await mine.takeSeat(id);
    await rotate(world);
    await mine.undelegate(id, await mine.sharesOf(attacker.address, id));
    await helpers.time.increase(U - 100n);
    await expect(mine.withdraw(1)).to.be.revertedWithCustomError(mine, "StakeTableTooEarly");
    await slash(world, keyPair("flash"));
    expect(await penaltyOf(world, id)).to.equal(TOKENS);
    await expect(mine.withdraw(1)).to.changeTokenBalance(ethers, world.token, attacker, 0);
  });

  describe("with all 100 seats taken", () => {
    /** Seat i has validator i + 1. */
    async function deployFull() {
      const world = await deployWorld(connection);
      await addValidators(world, [...Array<bigint>(98).fill(200_000n), 150_000n, 150_000n]);
      return { world, table: world.stakeTable };
    }

    it("STAKE-5: just before a rotation, a candidate can displace only the seat with the least stake, by strictly more", async () => {
      const { world, table } = await helpers.loadFixture(deployFull);
      const id = await register(world, "candidate");
      await table.delegate(id, 150_000n * TOKENS, 0);
      await expect(table.takeSeat(id))
        .to.be.revertedWithCustomError(table, "StakeTableStakeTooLow")
        .withArgs(150_000n * TOKENS, 150_000n * TOKENS + 1n);
      await table.delegate(id, 10n ** 6n * TOKENS, 0);
      const sent = table.takeSeat(id);
      await expect(sent).to.emit(table, "SeatLeft").withArgs(98, 99);
      await expect(sent).to.emit(table, "SeatTaken").withArgs(98, id);
      expect((await table.validator(99)).seat).to.equal(0n);
      const { members } = await rotate(world);
      const others = Array.from({ length: 98 }, (_, i) => i + 1);
      expect(members.map((member) => member.id)).to.deep.equal([...others, id, 100]);
    });

    it("nobody can make a rotation cost more than 740,000 gas under Osaka", async () => {
      const { table } = await helpers.loadFixture(deployFull);
      await table.rotate();
      await helpers.time.increase(DAY);
      const { gasUsed = 0n } = (await (await table.rotate()).wait()) ?? {};
      expect(gasUsed).to.be.lessThan(gasBar({ osaka: 740_000n, amsterdam: 1_050_000n }));
    });
  });
});

describe("attacks on tokens", () => {
  it("STAKE-4: a reward to an almost empty pool is skipped, so it cannot make shares too expensive for others", async () => {
    const { world, mine } = await helpers.loadFixture(deploy);
    const id = await register(world, "empty", attacker);
    await mine.delegate(id, 1, 0);
    await expect(mine.reward([id], [10n ** 6n * TOKENS])).to.changeTokenBalance(ethers, world.token, attacker, 0);
    await world.stakeTable.delegate(id, 1000, 1_000_000);
  });

  it("a reentrant token cannot cause a double payout", async () => {
    const world = await deployWorld(connection, {}, "ReentrantToken");
    await addValidators(world, [100_000n, 100_000n, 100_000n, 100_000n, 100_000n]);
    await rotate(world);
    const { stakeTable: table, slasher } = world;
    const token = await ethers.getContractAt("ReentrantToken", world.token.target);
    await table.undelegate(2, 10n ** 20n);
    await table.exit(2);
    const guilty = evidence(world, FORK, [validatorKey(1)]);
    const steps = [
      { target: slasher, data: slasher.interface.encodeFunctionData("slash", [guilty]), error: "SlasherNobodySlashed" },
      { target: table, data: table.interface.encodeFunctionData("settle", [1]), error: "StakeTableAlreadySettled" },
      { target: table, data: table.interface.encodeFunctionData("withdraw", [1]), error: "StakeTableTicketUnknown" },
      {
        target: table,
        data: table.interface.encodeFunctionData("withdrawBond", [2]),
        error: "StakeTableValidatorUnknown",
      },
    ];
    for (const [index, { target, data, error }] of steps.entries()) {
      if (index === 1) await helpers.time.increase(U);
      await token.arm(target.target, data);
      await operator.sendTransaction({ to: target.target, data });
      expect(await token.succeeded()).to.equal(false);
      expect(target.interface.parseError(await token.outcome())?.name).to.equal(error);
    }
  });
});
