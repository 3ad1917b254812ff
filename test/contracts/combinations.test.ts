import { expect } from "chai";
import { ZeroHash } from "ethers";
import { before, beforeEach, describe, it } from "mocha";

import { keyPair, type KeyPair } from "./support/bls.ts";
import { advance, blockOn, forkAt, GENESIS, historyProof, nextCommittee, resumption } from "./support/branch.ts";
import { createChain } from "./support/chain.ts";
import { evidence, FORK } from "./support/evidence.ts";
import { hashHeader, makeHeader } from "./support/header.ts";
import { rootOf } from "./support/merkle.ts";
import { Network, recordOf, type Totals } from "./support/network.ts";
import * as Remote from "./support/remote.ts";
import {
  accountsOf,
  addValidators,
  checkpointOf,
  DAY,
  deployWorld,
  finalize,
  LATEST,
  possession,
  revertsIn,
  type TestCommittee,
  TOKENS,
  U,
  type World,
} from "./support/world.ts";

const STALL = 42n * 3_600n;
const FOUNDERS = [1, 2, 3, 4, 5];
const WORKING: Totals = [1_000, 1_000];
/** The member in the last seat produces nothing. */
const ONE_ABSENT = recordOf([WORKING, WORKING, WORKING, WORKING, [1_000, 0]]);

function stallOn({ lightClient }: World, { id, createdAt, encoded }: TestCommittee) {
  return lightClient.freezeStalled(id, createdAt, encoded);
}

function checkpointsOf({ lightClient }: World): Promise<string[]> {
  return Promise.all(Array.from({ length: Number(LATEST) + 1 }, (_, position) => lightClient.checkpointAt(position)));
}

describe("the rules in combination", () => {
  let reset: () => Promise<Network>;
  let network: Network;
  let world: World;
  let other: World["operator"];
  const refused = revertsIn(() => world.lightClient);

  before(async () => {
    reset = await Network.shared(Array<bigint>(5).fill(2_000_000n));
  });

  beforeEach(async () => {
    network = await reset();
    world = network.world;
    [, other] = await accountsOf(world.ethers);
  });

  /** Lets a committee wait until the client can be frozen, and freezes it. */
  async function stall(): Promise<void> {
    const waiting = await nextCommittee(world);
    await world.helpers.time.increase(STALL);
    await stallOn(world, waiting);
  }

  async function committeeAtOnce(): Promise<TestCommittee> {
    await world.stakeTable.rotate();
    return network.newestCommittee();
  }

  async function setKey(id: number, name: string): Promise<KeyPair> {
    const key = keyPair(name);
    world.keys.set(key.hash, key);
    await world.stakeTable.setKey(id, key.packed, possession(world, key, world.operator.address));
    return key;
  }

  describe("against a third of the weight", () => {
    it("FINAL-7: a hoarded handover does not restart the wait of the committee without the third", async () => {
      const silent = await network.seat(other, 1, 5_010_000n);
      await network.handOver();
      const withThird = await nextCommittee(world);
      const hoarded = await network.build({ height: network.nextHandover, nextCommittee: withThird.id });
      await network.undelegate(silent, other);
      const without = await nextCommittee(world);
      await world.helpers.time.increaseTo(withThird.createdAt + STALL - 60n);
      await advance(world, network.committee, hoarded);
      await world.helpers.time.increaseTo(without.createdAt + STALL);
      await expect(stallOn(world, without)).to.emit(world.lightClient, "LightClientFroze").withArgs(withThird.id);
    });

    it("FINAL-7, STAKE-14: a third that loses its keys is back within a week, despite the key delay", async () => {
      const haltedAt = await network.now();
      const keys = [await setKey(1, "first replacement"), await setKey(2, "second replacement")];
      await stall();
      const signers = await committeeAtOnce();
      expect(signers.members.slice(0, 2).map(({ hash }) => hash)).to.deep.equal(keys.map(({ hash }) => hash));
      await network.resume(signers);
      await network.post();
      expect((await network.now()) - haltedAt).to.be.lessThan(7n * DAY);
    });

    it("WORK-5: the week of a stall and its resume does not count towards a silence", async () => {
      const attendance = await network.attendance();
      await network.beginAttendance();
      await attendance.prove(...(await network.endCommittee(ONE_ABSENT)));
      await stall();
      await network.resume(await committeeAtOnce());
      await attendance.prove(...(await network.endCommittee(ONE_ABSENT)));
      await world.helpers.time.increase(DAY);
      await attendance.prove(...(await network.endCommittee(ONE_ABSENT)));
      await revertsIn(() => attendance)(attendance.unseat(5), "AttendanceSilenceTooShort");
    });

    it("FINAL-7: a stall does not keep two branches provable, and their fork cancels a resume only once", async () => {
      const { lightClient, helpers } = world;
      const first = network.tip;
      const position = (await checkpointsOf(world)).indexOf(await lightClient.lastHash());
      const sibling = await blockOn(world, GENESIS, { height: 5n, proposer: first.header.proposer + 1n });
      network.tip = await blockOn(world, sibling.branch, { height: 6n });
      await advance(world, network.committee, network.tip);
      await stall();
      await lightClient.resume(...resumption(world, await committeeAtOnce(), 2n, network.tip));

      const [low, high] = [checkpointOf(first.header), checkpointOf(network.tip.header)];
      const proof = historyProof(network.tip.branch, 5n, 6n);
      const freeze = () => lightClient.freezeForked(low, position, high, LATEST, hashHeader(sibling.header), proof);
      await freeze();
      expect(new Set(await checkpointsOf(world))).to.deep.equal(new Set([ZeroHash]));
      await lightClient.resume(...resumption(world, await committeeAtOnce(), 2n, network.tip));
      await helpers.time.increase(4n * DAY);
      await refused(freeze(), "LightClientWrongCheckpoint");
      await expect(lightClient.applyResume()).to.emit(lightClient, "ResumeApplied");
    });
  });

  describe("against a thief with an operator's account", () => {
    it("STAKE-14: the early committee after a freeze does not seat the thief's key sooner", async () => {
      const key = await setKey(1, "the thief's");
      await world.lightClient.freeze(...(await forkAt(world, network.committee, 7n)));
      await committeeAtOnce();
      expect(await world.stakeTable.keySeatedAt(key.hash)).to.equal(0n);
      await revertsIn(() => world.slasher)(world.slasher.slash(evidence(world, FORK, [key])), "SlasherNobodySlashed");
    });

    it("EVID-2: a replaced key stays liable while the floor keeps its committee in office", async () => {
      const { stakeTable, slasher, helpers } = world;
      await setKey(1, "next");
      await network.handOver();
      await network.undelegate(FOUNDERS);
      await helpers.time.increaseTo(network.committee.createdAt + 14n * DAY - 60n);
      await network.post();
      await revertsIn(() => stakeTable)(stakeTable.rotate(), "StakeTableMembersTooFew");
      await helpers.time.increase(7n * DAY);
      await slasher.slash(evidence(world, FORK, [keyPair("validator 0")]));
      expect(await stakeTable.isTicketSlashed(1)).to.equal(true);
    });

    it("SLASH-5: a spared ticket is paid on time and in full, and the table can still pay everyone else", async () => {
      const { stakeTable, slasher, token, helpers } = world;
      await network.fund(other, 100_000n);
      await stakeTable.connect(other).delegate(1, 100_000n * TOKENS, 0);
      const key = await setKey(1, "the thief's");
      await network.undelegate([1], other);
      const dueAt = (await network.now()) + U;
      await helpers.time.increase(2n * DAY);
      await network.handOver();
      await stakeTable.exit(1);
      await slasher.slash(evidence(world, FORK, [key]));
      await helpers.time.increaseTo(dueAt);
      await revertsIn(() => stakeTable)(stakeTable.settle(1), "StakeTableTooEarly");
      await expect(stakeTable.withdraw(1)).to.changeTokenBalance(world.ethers, token, other, 100_000n * TOKENS);

      await helpers.time.increase(3n * DAY);
      await stakeTable.settle(1);
      await network.undelegate(FOUNDERS);
      for (const id of FOUNDERS.slice(1)) await stakeTable.exit(id);
      await helpers.time.increase(U);
      for (const id of FOUNDERS) await stakeTable.withdraw(id + 1);
      for (const id of FOUNDERS.slice(1)) await stakeTable.withdrawBond(id);
      expect(await token.balanceOf(stakeTable)).to.be.lessThan(1_000n);
    });
  });

  describe("against a selfish relayer", () => {
    it("END-1: no certificate above the last height counts while the last block is held back", async () => {
      const { lightClient } = world;
      const isFinal = async (height: bigint, nextCommittee = 0n): Promise<boolean> => {
        const { header } = await network.build({ height, nextCommittee });
        return lightClient.isFinal(header, finalize(world, network.committee, header));
      };
      expect(await isFinal(101n)).to.equal(true);
      await lightClient.retire(...network.retirement(100n));
      expect([await isFinal(100n, network.committee.id), await isFinal(101n)]).to.deep.equal([true, false]);
    });

    it("WORK-3: neither skipped totals, an answer nor a new seat or key restores an absentee's pay", async () => {
      const { stakeTable } = world;
      const attendance = await network.attendance();
      await network.beginAttendance();
      await network.lease(2n, 2n);
      await attendance.prove(...(await network.endCommittee(ONE_ABSENT)));
      await attendance.answer(5);
      await stakeTable.leaveSeat(5);
      await stakeTable.takeSeat(5);
      await setKey(5, "next");
      for (let day = 2; day <= 4; day++) await network.handOver();
      await network.pay();
      const [worker, absentee] = [await stakeTable.validator(4), await stakeTable.validator(5)];
      expect(worker.assets).to.be.greaterThan(2_000_000n * TOKENS);
      expect(absentee.assets).to.equal(2_000_000n * TOKENS);
    });
  });

  describe("against a stranger", () => {
    it("STAKE-6: a stall gives no committee below the floor, so nobody resumes or retires the client", async () => {
      const waiting = await nextCommittee(world);
      await network.undelegate(FOUNDERS);
      await network.seat(other, 4, 100_000n);
      await world.helpers.time.increase(STALL);
      await stallOn(world, waiting);
      await revertsIn(() => world.stakeTable)(world.stakeTable.rotate(), "StakeTableStakeTooLow");
      await world.helpers.time.increase(4n * DAY);
      await refused(world.lightClient.resume(...resumption(world, waiting, 2n, network.tip)), "LightClientExpired");
      await refused(world.lightClient.retire(...network.retirement(5n, waiting)), "LightClientExpired");
      expect(await world.lightClient.checkpointAt(LATEST)).to.equal(await world.lightClient.lastHash());
    });

    it("FINAL-7: a network that is frozen before its first block resumes from genesis", async () => {
      const header = makeHeader({ height: 0n, epoch: 0n, timestamp: 0n, history: rootOf([]) });
      const genesis = { header, branch: [hashHeader(header)] };
      const late = await deployWorld(await createChain(), { genesisHash: hashHeader(header) });
      await addValidators(late, Array<bigint>(4).fill(100_000n));
      await nextCommittee(late);
      const waiting = await nextCommittee(late);
      await late.helpers.time.increase(STALL);
      await stallOn(late, waiting);
      const signers = await nextCommittee(late);
      await late.lightClient.resume(...resumption(late, signers, 2n, genesis));
      await late.helpers.time.increase(4n * DAY);
      await late.lightClient.applyResume();
      await advance(late, signers, await blockOn(late, genesis.branch, { height: 1n, committee: signers.id }, 2n));
      expect(await late.lightClient.isLive(DAY)).to.equal(true);
    });
  });

  describe("on a chain that no relayer serves", () => {
    let remote: Remote.Remote;
    const adopt = () => Remote.adopt(remote, world, network.tip.header);
    const learn = async (committee: TestCommittee) =>
      Remote.learnAndInstall(remote, await Remote.note(remote, await Remote.viewL1(world)), committee);

    beforeEach(async () => {
      remote = await Remote.deployRemote(world);
      await learn(network.committee);
      await adopt();
      // The next checkpoint enters the ring.
      await world.helpers.time.increase(600n);
    });

    async function retireHalted(): Promise<void> {
      const signers = await committeeAtOnce();
      // After exactly four days, the last checkpoint would take the ring position of the one that the test looks for.
      await world.helpers.time.increase(4n * DAY + 3_600n);
      await world.lightClient.retire(...network.retirement(network.tip.header.height, signers));
    }

    it("END-4: a retirement after a fork deletes the losing branch there", async () => {
      await advance(remote.world, network.committee, await network.build({ height: 7n }));
      const losing = await remote.client.lastHash();
      await network.post({ height: 9n });
      await world.lightClient.freeze(...(await forkAt(world, network.committee, 7n)));
      await retireHalted();
      await adopt();
      expect(await checkpointsOf(remote.world)).not.to.include(losing);
      const last = await world.lightClient.lastHash();
      for (const { lightClient } of [world, remote.world]) {
        expect([await lightClient.isRetired(), await lightClient.checkpointAt(LATEST)]).to.deep.equal([true, last]);
      }
    });

    it("END-4: a retirement after a stall keeps the checkpoints there", async () => {
      const kept = await remote.client.lastHash();
      await network.post();
      await stall();
      await retireHalted();
      await adopt();
      expect(await checkpointsOf(remote.world)).to.include.members([kept, await world.lightClient.lastHash()]);
    });

    it("END-4: a later owner of the stake table can freeze the client, but the retirement still arrives", async () => {
      await network.retire();
      await network.undelegate(FOUNDERS);
      await network.seat(other, 4, 700_000n);
      const captured = await nextCommittee(world);
      await learn(captured);
      const invented = await network.build({ committee: captured.id });
      await revertsIn(() => remote.client)(advance(remote.world, captured, invented), "LightClientWrongCommittee");
      await remote.client.freeze(...(await forkAt(world, captured, 7n)));
      await adopt();
      expect(await remote.client.checkpointAt(LATEST)).to.equal(await world.lightClient.lastHash());
    });
  });
});
