import { expect } from "chai";
import { encodeBytes32String, ZeroAddress, ZeroHash } from "ethers";

import { keyPair, NO_SIGNATURE } from "../support/bls.ts";
import { createChain } from "../support/chain.ts";
import {
  accountsOf,
  addValidators,
  DAY,
  deployWorld,
  possession,
  register,
  rotate,
  STAKE_SETTINGS,
  U,
} from "../support/world.ts";

const [name, website] = ["Old Ferry", "oldferry.example"].map(encodeBytes32String) as [string, string];
const connection = await createChain();
const { ethers, networkHelpers: helpers } = connection;
const [operator, stranger] = await accountsOf(ethers);

async function deploy() {
  const world = await deployWorld(connection);
  const id = await register(world, "first");
  return { world, id, table: world.stakeTable, key: keyPair("first") };
}

/** Sets the next block's timestamp. */
const at = (time: bigint): Promise<void> => helpers.time.setNextBlockTimestamp(time);
const now = async (): Promise<bigint> => BigInt(await helpers.time.latest());

describe("StakeTable: validators", () => {
  describe("register", () => {
    it("collects the bond and emits everything that a reader needs", async () => {
      const { world, table } = await helpers.loadFixture(deploy);
      const key = keyPair("second");
      const proof = possession(world, key, operator.address);
      const sent = table.register(key.packed, proof, 700, "0x1234");
      await expect(sent).to.emit(table, "ValidatorRegistered").withArgs(2, operator.address, 700);
      await expect(sent).to.emit(table, "KeyChanged").withArgs(2, key.hash, key.packed);
      await expect(sent).to.emit(table, "Announced").withArgs(2, "0x1234");
      const bond = STAKE_SETTINGS.bond;
      await expect(sent).to.changeTokenBalances(ethers, world.token, [operator, table], [-bond, bond]);
      expect(await table.validatorCount()).to.equal(2);
      expect(await table.keyOf(key.hash)).to.deep.equal([2n, 0n]);
      const { keyHash, commission, seat } = await table.validator(2);
      expect([keyHash, commission, seat]).to.deep.equal([key.hash, 700n, 0n]);
    });

    it("STAKE-9: accepts a key only once, even after its validator has replaced it", async () => {
      const { world, table, id, key } = await helpers.loadFixture(deploy);
      const next = keyPair("next");
      await table.setKey(id, next.packed, possession(world, next, operator.address));
      const proof = possession(world, key, operator.address);
      const known = [table, "StakeTableKeyKnown"] as const;
      await expect(table.register(key.packed, proof, 0, "0x"))
        .to.be.revertedWithCustomError(...known)
        .withArgs(key.hash, id);
      await expect(table.setKey(id, key.packed, proof))
        .to.be.revertedWithCustomError(...known)
        .withArgs(key.hash, id);
    });

    it("STAKE-9: accepts a key only with a proof that names the caller", async () => {
      const { world, table } = await helpers.loadFixture(deploy);
      const key = keyPair("second");
      const copied = possession(world, key, operator.address);
      const unproven = [table, "StakeTablePossessionUnproven"] as const;
      for (const proof of [copied, NO_SIGNATURE, possession(world, keyPair("other"), stranger.address)]) {
        await expect(table.connect(stranger).register(key.packed, proof, 0, "0x"))
          .to.be.revertedWithCustomError(...unproven)
          .withArgs(key.hash);
      }
      const identity = `0x${"00".repeat(96)}`;
      await expect(table.register(identity, NO_SIGNATURE, 0, "0x")).to.be.revertedWithCustomError(...unproven);
    });

    it("refuses a key that is not 96 bytes long", async () => {
      const { world, table } = await helpers.loadFixture(deploy);
      const key = keyPair("second");
      const proof = possession(world, key, operator.address);
      await expect(table.register(`${key.packed}00`, proof, 0, "0x"))
        .to.be.revertedWithCustomError(table, "StakeTableKeyLengthInvalid")
        .withArgs(97, 96);
    });

    it("accepts 512 bytes of network data, and refuses 513", async () => {
      const { table, id } = await helpers.loadFixture(deploy);
      const most = "ab".repeat(512);
      await expect(table.announce(id, `0x${most}`)).to.emit(table, "Announced");
      await expect(table.announce(id, `0x${most}ab`))
        .to.be.revertedWithCustomError(table, "StakeTableNetworkTooLong")
        .withArgs(513, 512);
    });
  });

  describe("commission", () => {
    const commissionIn = async (table: Awaited<ReturnType<typeof deploy>>["table"], id: number): Promise<bigint> => {
      const { commission, nextCommission, nextCommissionAt } = await table.validator(id);
      return (await now()) < nextCommissionAt ? commission : nextCommission;
    };

    it("a decrease applies at once, an increase after U", async () => {
      const { table, id } = await helpers.loadFixture(deploy);
      await at((await now()) + 10n);
      await expect(table.setCommission(id, 300))
        .to.emit(table, "CommissionChanged")
        .withArgs(id, 300, (await now()) + 10n);
      expect(await commissionIn(table, id)).to.equal(300n);
      const effectiveAt = (await now()) + 10n + U;
      await at(effectiveAt - U);
      await expect(table.setCommission(id, 10_000))
        .to.emit(table, "CommissionChanged")
        .withArgs(id, 10_000, effectiveAt);
      await helpers.time.increaseTo(effectiveAt - 1n);
      expect(await commissionIn(table, id)).to.equal(300n);
      await helpers.time.increaseTo(effectiveAt);
      expect(await commissionIn(table, id)).to.equal(10_000n);
    });

    it("a later change replaces one that has not applied yet, and cannot bring it forward", async () => {
      const { table, id } = await helpers.loadFixture(deploy);
      await table.setCommission(id, 9000);
      await helpers.time.increase(U - 10n);
      await table.setCommission(id, 9000);
      await helpers.time.increase(DAY);
      expect(await commissionIn(table, id)).to.equal(500n);
      await table.setCommission(id, 500);
      await helpers.time.increase(2n * U);
      expect(await commissionIn(table, id)).to.equal(500n);
    });

    it("is at most 100 %", async () => {
      const { world, table, id } = await helpers.loadFixture(deploy);
      const key = keyPair("second");
      const tooHigh = [table, "StakeTableCommissionTooHigh"] as const;
      await expect(table.setCommission(id, 10_001))
        .to.be.revertedWithCustomError(...tooHigh)
        .withArgs(10_001, 10_000);
      await expect(table.register(key.packed, possession(world, key, operator.address), 10_001, "0x"))
        .to.be.revertedWithCustomError(...tooHigh)
        .withArgs(10_001, 10_000);
    });
  });

  describe("leaving", () => {
    it("from exit + U, anyone can have the bond returned to the operator, once", async () => {
      const { world, table, id } = await helpers.loadFixture(deploy);
      await expect(table.withdrawBond(id)).to.be.revertedWithCustomError(table, "StakeTableNotExited").withArgs(id);
      await expect(table.exit(id)).to.emit(table, "ValidatorExited").withArgs(id);
      const due = (await now()) + U;
      await at(due - 1n);
      await expect(table.withdrawBond(id))
        .to.be.revertedWithCustomError(table, "StakeTableTooEarly")
        .withArgs(due - 1n, due);
      await at(due);
      const paid = table.connect(stranger).withdrawBond(id);
      await expect(paid).to.changeTokenBalance(ethers, world.token, operator, STAKE_SETTINGS.bond);
      await expect(table.withdrawBond(id))
        .to.be.revertedWithCustomError(table, "StakeTableValidatorUnknown")
        .withArgs(id);
      await expect(table.delegate(id, 1, 0)).to.be.revertedWithCustomError(table, "StakeTableValidatorExited");
    });

    it("STAKE-11: another account becomes the operator once it accepts, and nobody else can", async () => {
      const { world, table, id } = await helpers.loadFixture(deploy);
      const mine = table.connect(stranger);
      const refused = (call: Promise<unknown>, offered: string) =>
        expect(call)
          .to.be.revertedWithCustomError(table, "StakeTableNotOffered")
          .withArgs(id, stranger.address, offered);
      await refused(mine.accept(id, "0x12"), ZeroAddress);
      await expect(mine.offer(id, stranger.address)).to.be.revertedWithCustomError(table, "StakeTableNotOperator");
      await expect(table.offer(id, stranger.address)).to.emit(table, "ValidatorOffered").withArgs(id, stranger.address);
      await table.offer(id, ZeroAddress);
      await refused(mine.accept(id, "0x12"), ZeroAddress);
      await table.offer(id, stranger.address);
      const sent = mine.accept(id, "0x12");
      await expect(sent).to.emit(table, "OperatorChanged").withArgs(id, stranger.address);
      await expect(sent).to.emit(table, "Announced").withArgs(id, "0x12");
      await refused(mine.accept(id, "0x12"), ZeroAddress);
      await expect(table.exit(id)).to.be.revertedWithCustomError(table, "StakeTableNotOperator");
      await mine.exit(id);
      await at((await now()) + U);
      await expect(table.withdrawBond(id)).to.changeTokenBalance(ethers, world.token, stranger, STAKE_SETTINGS.bond);
    });

    it("a validator that has exited can do nothing more", async () => {
      const { world, table, id } = await helpers.loadFixture(deploy);
      await table.exit(id);
      const exitedAt = await now();
      const next = keyPair("next");
      const proof = possession(world, next, operator.address);
      const calls = [
        () => table.exit(id),
        () => table.setKey(id, next.packed, proof),
        () => table.setCommission(id, 0),
        () => table.announce(id, "0x"),
        () => table.setProfile(id, name, website),
        () => table.offer(id, operator.address),
        () => table.takeSeat(id),
        () => table.leaveSeat(id),
        () => table.delegate(id, 1, 0),
      ];
      for (const call of calls) {
        await expect(call()).to.be.revertedWithCustomError(table, "StakeTableValidatorExited").withArgs(id, exitedAt);
      }
    });
  });

  it("lists validators with their names, their operators' own stake and their penalties", async () => {
    const { world, table, id } = await helpers.loadFixture(deploy);
    await addValidators(world, [100_000n, 200_000n, 100_000n, 100_000n]);
    await rotate(world);
    await expect(table.setProfile(id, name, website))
      .to.emit(table, "ProfileChanged")
      .withArgs(id, name, website);
    const shares = await table.sharesOf(operator.address, 3);
    const [first, unknown, third] = await table.list([id, 77, 3]);
    expect(first?.validator.slice(-2)).to.deep.equal([name, website]);
    expect(unknown?.validator.keyHash).to.equal(ZeroHash);
    expect(third).to.deep.equal([
      await table.validator(3),
      await table.toAssets(3, shares),
      ...(await table.penalty(3)),
    ]);
  });

  it("only the operator manages a validator", async () => {
    const { world, table, id } = await helpers.loadFixture(deploy);
    const other = table.connect(stranger);
    const next = keyPair("next");
    const proof = possession(world, next, stranger.address);
    const calls = [
      () => other.exit(id),
      () => other.setKey(id, next.packed, proof),
      () => other.setCommission(id, 0),
      () => other.announce(id, "0x"),
      () => other.setProfile(id, name, website),
      () => other.takeSeat(id),
      () => other.leaveSeat(id),
    ];
    for (const call of calls) {
      await expect(call())
        .to.be.revertedWithCustomError(table, "StakeTableNotOperator")
        .withArgs(id, stranger.address, operator.address);
    }
  });

  it("refuses to be deployed with settings that cannot work", async () => {
    const { world } = await helpers.loadFixture(deploy);
    const config = { token: world.token.target, slasher: stranger.address, ...STAKE_SETTINGS };
    const wrong = {
      slasher: ZeroAddress,
      unbonding: 0,
      minSeatStake: 0,
      launchPenalty: 10n ** 18n + 1n,
      rampDuration: 0,
    };
    for (const [field, value] of Object.entries(wrong)) {
      await expect(ethers.deployContract("StakeTable", [{ ...config, [field]: value }]))
        .to.be.revertedWithCustomError(world.stakeTable, "StakeTableConfigInvalid")
        .withArgs(field);
    }
  });
});
