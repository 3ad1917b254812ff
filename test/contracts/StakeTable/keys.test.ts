import { expect } from "chai";
import { before, beforeEach, describe, it } from "mocha";

import { keyPair, type KeyPair } from "../support/bls.ts";
import { evidence, statement } from "../support/evidence.ts";
import { Network } from "../support/network.ts";
import { accountsOf, DAY, possession, revertsIn, rotate, TOKENS, U, type World } from "../support/world.ts";

const STAKE = 100_000n * TOKENS;
/** Evidence of this epoch never expires. */
const NEVER = { epoch: 2n ** 64n - 1n };
const OFFENCE = [statement("Finalize", NEVER), statement("Nullify", NEVER)] as const;

describe("StakeTable: a new key", () => {
  let reset: () => Promise<Network>;
  let network: Network;
  let world: World;
  let delegator: World["operator"];
  const original = keyPair("validator 0");

  before(async () => {
    reset = await Network.shared([1_000_000n, 3_000_000n, 3_000_000n, 3_000_000n]);
  });

  beforeEach(async () => {
    network = await reset();
    world = network.world;
    [, , delegator] = await accountsOf(world.ethers);
    await network.fund(delegator, 100_000n);
    await world.stakeTable.connect(delegator).delegate(1, STAKE, 0);
  });

  async function setKey(name: string): Promise<KeyPair> {
    const key = keyPair(name);
    world.keys.set(key.hash, key);
    await world.stakeTable.setKey(1, key.packed, possession(world, key, world.operator.address));
    return key;
  }
  const slash = (key: KeyPair) => world.slasher.slash(evidence(world, OFFENCE, [key]));
  const spared = (key: KeyPair) => revertsIn(() => world.slasher)(slash(key), "SlasherNobodySlashed");
  const nextKey = async () => (await rotate(world)).members[0]?.hash;
  async function waitUntilSeated(key: KeyPair): Promise<void> {
    await world.helpers.time.increase(2n * DAY);
    expect(await nextKey()).to.equal(key.hash);
  }
  async function withdrawn(): Promise<bigint> {
    await world.helpers.time.increase(U);
    await world.stakeTable.settle(1);
    await world.stakeTable.withdraw(1);
    return world.token.balanceOf(delegator);
  }

  it("STAKE-14: committees keep the old key for two rotation intervals", async () => {
    const key = await setKey("next");
    const effectiveAt = (await network.now()) + 2n * DAY;
    expect(await world.stakeTable.keyChange(1)).to.deep.equal([original.hash, effectiveAt]);
    await world.helpers.time.increaseTo(effectiveAt - 2n);
    expect(await nextKey()).to.equal(original.hash);
    expect(await nextKey()).to.equal(key.hash);
    expect(await world.stakeTable.keySeatedAt(key.hash)).to.equal(await network.now());
    expect((await world.stakeTable.keyOf(original.hash)).endedAt).to.equal(effectiveAt);
  });

  it("STAKE-14: neither another key nor another seat shortens the wait", async () => {
    const decoy = await setKey("decoy");
    await world.helpers.time.increase(2n * DAY - 100n);
    const key = await setKey("next");
    await world.stakeTable.leaveSeat(1);
    await world.stakeTable.takeSeat(1);
    await world.helpers.time.increase(200n);
    expect(await nextKey()).to.equal(original.hash);
    await waitUntilSeated(key);
    await spared(decoy);
  });

  it("SLASH-5: a thief with the operator's account cannot slash with a key that was in no committee", async () => {
    const key = await setKey("the thief's");
    await spared(key);
    await rotate(world);
    await world.helpers.time.increase(2n * DAY);
    await spared(key);
  });

  it("SLASH-5: a delegator who leaves before the thief's key is seated loses nothing, and is not counted in f", async () => {
    const key = await setKey("the thief's");
    await network.undelegate([1], delegator);
    await waitUntilSeated(key);
    await expect(slash(key))
      .to.emit(world.stakeTable, "ValidatorSlashed")
      .withArgs(1, key.hash, world.operator.address, TOKENS / 10n);
    expect(await withdrawn()).to.equal(STAKE);
  });

  it("SLASH-5: a delegator who leaves after that pays", async () => {
    const key = await setKey("the thief's");
    await waitUntilSeated(key);
    await network.undelegate([1], delegator);
    await slash(key);
    expect(await withdrawn()).to.be.lessThan(STAKE);
  });

  it("SLASH-6: an offender cannot shield a ticket by having its newer key slashed first", async () => {
    await network.undelegate([1], delegator);
    const key = await setKey("shield");
    await waitUntilSeated(key);
    await slash(key);
    expect(await world.stakeTable.isTicketSlashed(1)).to.equal(false);
    const extended = slash(original);
    await expect(extended)
      .to.emit(world.stakeTable, "SlashExtended")
      .withArgs(1, original.hash, TOKENS / 100n);
    await expect(extended).to.changeTokenBalance(world.ethers, world.token, world.operator, 0n);
    await spared(original);
    expect(await withdrawn()).to.be.lessThan(STAKE);
  });

  it("SLASH-6: a thief's second key does not reach tickets from before its first", async () => {
    const first = await setKey("the thief's first");
    await network.undelegate([1], delegator);
    await waitUntilSeated(first);
    await world.stakeTable.undelegate(1, STAKE * 1_000n);
    const second = await setKey("the thief's second");
    await waitUntilSeated(second);
    await slash(second);
    await slash(first);
    expect(await world.stakeTable.isTicketSlashed(2)).to.equal(true);
    expect(await withdrawn()).to.equal(STAKE);
  });

  it("STAKE-3: evidence that comes after a ticket is due does not reach it", async () => {
    await network.undelegate([1], delegator);
    await world.helpers.time.increase(U);
    await slash(original);
    expect(await withdrawn()).to.equal(STAKE);
  });

  it("STAKE-15: keys, network fields, seeds and the number of tickets can be read from state", async () => {
    const { stakeTable } = world;
    await stakeTable.announce(1, "0x1234");
    await network.undelegate([1], delegator);
    await setKey("next");
    const [created] = await stakeTable.queryFilter(stakeTable.filters.CommitteeCreated());
    expect(await stakeTable.randomnessOf(1)).to.equal(created?.args.randomness);
    expect(await stakeTable.keyBytes(original.hash)).to.equal(original.packed);
    expect(await stakeTable.keyBytes(keyPair("unknown").hash)).to.equal("0x");
    expect([await stakeTable.networkOf(1), await stakeTable.ticketCount()]).to.deep.equal(["0x1234", 1n]);
  });
});
