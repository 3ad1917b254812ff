import { expect } from "chai";
import { Signature, ZeroAddress } from "ethers";

import { keyPair } from "../support/bls.ts";
import { createChain } from "../support/chain.ts";
import { accountsOf, addValidators, deployWorld, rotate, TOKENS, U, type World } from "../support/world.ts";

const connection = await createChain();
const { ethers, networkHelpers: helpers } = connection;
const [operator, alice, bob] = await accountsOf(ethers);

/** Four validators with 100,000 tokens each and a committee. Alice and Bob have tokens. */
async function deploy() {
  const world = await deployWorld(connection);
  const [id = 0, other = 0] = await addValidators(world, [100_000n, 100_000n, 100_000n, 100_000n]);
  await rotate(world);
  for (const account of [alice, bob]) {
    await world.token.mint(account.address, 1_000_000n * TOKENS);
    await world.token.connect(account).approve(world.stakeTable.target, 2n ** 256n - 1n);
  }
  return { world, id, other, table: world.stakeTable };
}

const at = (time: bigint): Promise<void> => helpers.time.setNextBlockTimestamp(time);
const now = async (): Promise<bigint> => BigInt(await helpers.time.latest());

/** Calls `slash` directly as the slasher, without evidence. */
async function slash({ stakeTable, slasher }: World, key: string): Promise<bigint> {
  const address = await slasher.getAddress();
  await helpers.setBalance(address, 10n ** 18n);
  await helpers.impersonateAccount(address);
  await stakeTable.connect(await ethers.getSigner(address)).slash(keyPair(key).hash, bob.address);
  return now();
}

describe("StakeTable: stake", () => {
  describe("delegate", () => {
    it("STAKE-1: mints shares at the price of the pool, rounded down", async () => {
      const { table, id, world } = await helpers.loadFixture(deploy);
      await table.reward([id], [77_777n * TOKENS + 1n]);
      const { assets, shares } = await table.validator(id);
      const amount = 12_345n * TOKENS + 7n;
      const minted = (amount * (shares + 1000n)) / (assets + 1n);
      const sent = table.connect(alice).delegate(id, amount, minted);
      await expect(sent).to.emit(table, "Delegated").withArgs(id, alice.address, amount, minted);
      await expect(sent).to.changeTokenBalances(ethers, world.token, [alice, table], [-amount, amount]);
      expect(await table.sharesOf(alice.address, id)).to.equal(minted);
    });

    it("refuses to mint fewer shares than the caller accepts, or none at all", async () => {
      const { table, id } = await helpers.loadFixture(deploy);
      const tooFew = [table, "StakeTableSharesTooFew"] as const;
      await expect(table.delegate(id, 5, 5001))
        .to.be.revertedWithCustomError(...tooFew)
        .withArgs(5000, 5001);
      await expect(table.delegate(id, 0, 0))
        .to.be.revertedWithCustomError(...tooFew)
        .withArgs(0, 1);
    });

    it("refuses a validator that does not exist", async () => {
      const { table } = await helpers.loadFixture(deploy);
      for (const id of [0, 99]) {
        await expect(table.delegate(id, 1, 0))
          .to.be.revertedWithCustomError(table, "StakeTableValidatorUnknown")
          .withArgs(id);
      }
    });

    it("STAKE-1: a donation changes nothing", async () => {
      const { table, id, world } = await helpers.loadFixture(deploy);
      const before = await table.toAssets(id, 10n ** 20n);
      await world.token.transfer(table.target, 10n ** 6n * TOKENS);
      expect(await table.toAssets(id, 10n ** 20n)).to.equal(before);
    });

    it("works with a permit, even if it was front-run", async () => {
      const { table, id, world } = await helpers.loadFixture(deploy);
      await world.token.connect(alice).approve(table.target, 0);
      const types = ["owner", "spender", "value", "nonce", "deadline"].map((name) => ({
        name,
        type: name === "owner" || name === "spender" ? "address" : "uint256",
      }));
      const { name, version, chainId, verifyingContract } = await world.token.eip712Domain();
      const sign = async (nonce: bigint): Promise<Signature> => {
        const value = { owner: alice.address, spender: table.target, value: 5n, nonce, deadline: 2n ** 60n };
        const domain = { name, version, chainId, verifyingContract };
        return Signature.from(await alice.signTypedData(domain, { Permit: types }, value));
      };
      const delegate = ({ v, r, s }: Signature) =>
        table.connect(alice).delegateWithPermit(id, 5, 0, 2n ** 60n, v, r, s);
      await expect(delegate(await sign(0n))).to.emit(table, "Delegated");
      const used = await sign(1n);
      await world.token.connect(bob).permit(alice.address, table.target, 5, 2n ** 60n, used.v, used.r, used.s);
      await expect(delegate(used)).to.emit(table, "Delegated");
      await expect(delegate(used)).to.be.revertedWithCustomError(world.token, "ERC20InsufficientAllowance");
    });
  });

  describe("undelegate and withdraw", () => {
    it("STAKE-2, STAKE-3: a ticket has a fixed amount, and after U anyone can have it paid to its owner", async () => {
      const { table, id, world } = await helpers.loadFixture(deploy);
      await table.connect(alice).delegate(id, 1000n * TOKENS, 0);
      const shares = await table.sharesOf(alice.address, id);
      const value = await table.toAssets(id, shares);
      await expect(table.connect(alice).undelegate(id, shares))
        .to.emit(table, "Undelegated")
        .withArgs(id, alice.address, 1, value, shares);
      const openedAt = await now();
      await table.reward([id], [500_000n * TOKENS]);
      expect(await table.ticket(1)).to.deep.equal([alice.address, BigInt(id), openedAt, openedAt + U, value]);
      await at(openedAt + U - 1n);
      await expect(table.withdraw(1))
        .to.be.revertedWithCustomError(table, "StakeTableTooEarly")
        .withArgs(openedAt + U - 1n, openedAt + U);
      await at(openedAt + U);
      const sent = table.connect(bob).withdraw(1);
      await expect(sent).to.emit(table, "Withdrawn").withArgs(1, alice.address, value, 0);
      await expect(sent).to.changeTokenBalance(ethers, world.token, alice, value);
      await expect(table.withdraw(1)).to.be.revertedWithCustomError(table, "StakeTableTicketUnknown").withArgs(1);
    });

    it("STAKE-2: after an exit, all stake unlocks at exit + U, regardless of when it is undelegated", async () => {
      const { table, id } = await helpers.loadFixture(deploy);
      const half = (await table.sharesOf(operator.address, id)) / 2n;
      await table.exit(id);
      const due = (await now()) + U;
      await table.undelegate(id, half);
      expect((await table.ticket(1)).unlockAt).to.equal(due);
      await helpers.time.increaseTo(due + 100n);
      await table.undelegate(id, half);
      await expect(table.withdraw(2)).to.emit(table, "Withdrawn");
    });

    it("rounds withdrawals down, and rejects worthless shares or more than the caller owns", async () => {
      const { table, id } = await helpers.loadFixture(deploy);
      await expect(table.undelegate(id, 1999)).to.emit(table, "Undelegated").withArgs(id, operator.address, 1, 1, 1999);
      await expect(table.undelegate(id, 999))
        .to.be.revertedWithCustomError(table, "StakeTableSharesTooFew")
        .withArgs(999, 1);
      await expect(table.connect(alice).undelegate(id, 1))
        .to.be.revertedWithCustomError(table, "StakeTableSharesExceeded")
        .withArgs(1, 0);
    });

    it("only its owner can give a ticket away, and not to the zero address", async () => {
      const { table, id, world } = await helpers.loadFixture(deploy);
      await table.undelegate(id, 10n ** 20n);
      await expect(table.connect(alice).transferTicket(1, alice.address))
        .to.be.revertedWithCustomError(table, "StakeTableNotTicketOwner")
        .withArgs(1, alice.address, operator.address);
      await expect(table.transferTicket(1, ZeroAddress)).to.be.revertedWithCustomError(
        table,
        "StakeTableRecipientZero",
      );
      await expect(table.transferTicket(1, alice.address))
        .to.emit(table, "TicketTransferred")
        .withArgs(1, operator.address, alice.address);
      await helpers.time.increase(U);
      await expect(table.withdraw(1)).to.changeTokenBalance(ethers, world.token, alice, 10n ** 17n);
    });
  });

  describe("reward", () => {
    it("STAKE-4: delegators come first, then the commission buys shares at the new price", async () => {
      const { table, id, world } = await helpers.loadFixture(deploy);
      await table.connect(alice).delegate(id, 100_000n * TOKENS, 0);
      const { assets, shares } = await table.validator(id);
      const held = await table.sharesOf(operator.address, id);
      const amount = 20_000n * TOKENS;
      const commission = amount / 20n;
      const minted = (commission * (shares + 1000n)) / (assets + amount - commission + 1n);
      const sent = table.reward([id], [amount]);
      await expect(sent).to.emit(table, "Rewarded").withArgs(id, amount, minted);
      await expect(sent).to.changeTokenBalance(ethers, world.token, table, amount);
      expect((await table.sharesOf(operator.address, id)) - held).to.equal(minted);
      const gain = (await table.toAssets(id, await table.sharesOf(alice.address, id))) - 100_000n * TOKENS;
      expect(gain).to.be.closeTo((amount - commission) / 2n, 1000n);
    });

    it("a commission increase applies from the exact second that it takes effect", async () => {
      const { table, id } = await helpers.loadFixture(deploy);
      await table.setCommission(id, 0);
      await table.setCommission(id, 10_000);
      const effectiveAt = (await now()) + U;
      await at(effectiveAt - 1n);
      await expect(table.reward([id], [TOKENS]))
        .to.emit(table, "Rewarded")
        .withArgs(id, TOKENS, 0);
      await at(effectiveAt);
      const { assets, shares } = await table.validator(id);
      const minted = (TOKENS * (shares + 1000n)) / (assets + 1n);
      await expect(table.reward([id], [TOKENS]))
        .to.emit(table, "Rewarded")
        .withArgs(id, TOKENS, minted);
    });

    it("STAKE-4: skips validators that have exited, were slashed or have too little stake for a seat", async () => {
      const { table, id, other, world } = await helpers.loadFixture(deploy);
      await table.exit(id);
      await slash(world, "validator 1");
      await table.undelegate(other + 1, 1000);
      const sent = table.reward([id, other, other + 1, other + 2, 0, 99], [1, 2, 4, 8, 16, 32]);
      await expect(sent).to.changeTokenBalance(ethers, world.token, operator, -8);
      expect((await table.validator(other + 2)).assets).to.equal(100_000n * TOKENS + 8n);
    });

    it("refuses lists of different length", async () => {
      const { table, id } = await helpers.loadFixture(deploy);
      await expect(table.reward([id], []))
        .to.be.revertedWithCustomError(table, "StakeTableListsDiffer")
        .withArgs(1, 0);
    });
  });

  describe("after a slash", () => {
    it("STAKE-1: nothing enters the pool, ever, and nothing leaves it before it is settled", async () => {
      const { table, id, world } = await helpers.loadFixture(deploy);
      const slashedAt = await slash(world, "validator 0");
      const refused = [table, "StakeTableValidatorSlashed"] as const;
      for (const call of [() => table.delegate(id, 1, 0), () => table.undelegate(id, 10n ** 20n)]) {
        await expect(call())
          .to.be.revertedWithCustomError(...refused)
          .withArgs(id, slashedAt);
      }
      await helpers.time.increase(U);
      await table.settle(id);
      await expect(table.delegate(id, 1, 0)).to.be.revertedWithCustomError(...refused);
      await expect(table.reward([id], [100])).not.to.emit(table, "Rewarded");
    });

    it("STAKE-2: stake that leaves after settlement is paid immediately and is not penalized again", async () => {
      const { table, id, world } = await helpers.loadFixture(deploy);
      await slash(world, "validator 0");
      await helpers.time.increase(U);
      await table.settle(id);
      const { assets, shares } = await table.validator(id);
      await table.undelegate(id, shares);
      await expect(table.withdraw(1)).to.changeTokenBalance(ethers, world.token, operator, assets);
    });

    it("STAKE-2: a ticket that was liable is not paid before its validator is settled", async () => {
      const { table, id, world } = await helpers.loadFixture(deploy);
      await table.undelegate(id, 10n ** 20n);
      await slash(world, "validator 0");
      await at((await table.ticket(1)).unlockAt);
      await expect(table.withdraw(1)).to.be.revertedWithCustomError(table, "StakeTableNotSettled").withArgs(id);
      await helpers.time.increase(U);
      await table.settle(id);
      const { penalty } = await table.validator(id);
      const burned = (10n ** 17n * penalty + TOKENS - 1n) / TOKENS;
      await expect(table.withdraw(1))
        .to.emit(table, "Withdrawn")
        .withArgs(1, operator.address, 10n ** 17n - burned, burned);
    });

    it("STAKE-3: a ticket is liable until the second in which it can be paid", async () => {
      const { table, id, world } = await helpers.loadFixture(deploy);
      await table.undelegate(id, 10n ** 20n);
      await table.undelegate(id, 10n ** 20n);
      await at((await table.ticket(2)).unlockAt - 1n);
      await slash(world, "validator 0");
      await expect(table.withdraw(1)).to.changeTokenBalance(ethers, world.token, operator, 10n ** 17n);
      await expect(table.withdraw(2)).to.be.revertedWithCustomError(table, "StakeTableNotSettled");
    });
  });
});
