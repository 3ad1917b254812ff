import { expect } from "chai";
import { ZeroHash } from "ethers";
import { before, beforeEach, describe, it } from "mocha";

import { advance, forkAt, nextCommittee, resumption } from "./support/branch.ts";
import { evidence, FORK } from "./support/evidence.ts";
import { latestProof, Network } from "./support/network.ts";
import * as Remote from "./support/remote.ts";
import { accountsOf, checkpointOf, DAY, finalize, LATEST, revertsIn, TOKENS, U } from "./support/world.ts";

const FOUNDERS = [1, 2, 3, 4];
const FLOOR = 2_500_000n * TOKENS;

describe("how a deployment ends", () => {
  let reset: () => Promise<Network>;
  let network: Network;
  const refused = revertsIn(() => network.world.lightClient);

  before(async () => {
    reset = await Network.shared();
  });

  beforeEach(async () => {
    network = await reset();
  });

  const retire = (...args: Parameters<Network["retirement"]>) =>
    network.world.lightClient.retire(...network.retirement(...args));

  describe("without its stake", () => {
    for (const how of ["has left", "was slashed"]) {
      it(`STAKE-6: once the stake ${how}, 440,000 tokens get no committee, and the client expires`, async () => {
        const { world, committee } = network;
        const { stakeTable, lightClient, slasher, helpers } = world;
        const [, stranger] = await accountsOf(world.ethers);
        if (how === "has left") await network.undelegate(FOUNDERS);
        else await slasher.slash(evidence(world, FORK, committee.members));
        await network.seat(stranger, 4, 100_000n);
        for (const wait of [DAY, U]) {
          await helpers.time.increase(wait);
          await revertsIn(() => stakeTable)(stakeTable.rotate(), "StakeTableStakeTooLow", 400_000n * TOKENS, FLOOR);
        }
        expect(await lightClient.isLive(2n * U)).to.equal(false);
      });
    }

    it("STAKE-6: a quarter of the first stake is enough to recover, and one unit less is not", async () => {
      const { stakeTable, helpers } = network.world;
      for (const id of FOUNDERS) await stakeTable.undelegate(id, 1_875_000n * TOKENS * 1_000n);
      expect((await nextCommittee(network.world)).members).to.have.length(4);
      await stakeTable.undelegate(1, 1_000n);
      await helpers.time.increase(DAY);
      await revertsIn(() => stakeTable)(stakeTable.rotate(), "StakeTableStakeTooLow", FLOOR - 1n, FLOOR);
    });
  });

  describe("by retiring", () => {
    it("END-1: the client follows up to the signed handover, and no further", async () => {
      const { lightClient } = network.world;
      await expect(retire(200n)).to.emit(lightClient, "RetirementScheduled").withArgs(200, 1);
      await network.handOver();
      await refused(network.post({ height: 201n }), "LightClientAboveLastHeight", 201, 200);
      expect(await lightClient.isRetired()).to.equal(false);
      const last = await network.build({ height: 200n, nextCommittee: network.committee.id });
      await expect(advance(network.world, network.committee, last))
        .to.emit(lightClient, "LightClientRetired")
        .withArgs(200);
    });

    it("END-1: needs a quorum of the installed committee, for a handover that is not behind", async () => {
      const { world, committee: first } = network;
      await network.handOver();
      await network.post();
      await refused(retire(100n), "LightClientLastHeightInvalid", 100, 101);
      await refused(retire(150n), "LightClientLastHeightInvalid", 150, 101);
      await refused(retire(200n, network.committee, [0, 1]), "LightClientCertificateInvalid");
      await refused(retire(200n, first), "LightClientWrongCommittee");
      await refused(retire(200n, await nextCommittee(world)), "LightClientWrongCommittee");
      const [, id, certificate] = network.retirement(300n);
      await refused(world.lightClient.retire(200n, id, certificate), "LightClientCertificateInvalid");
    });

    it("END-1: the end can be brought forward, but not put off", async () => {
      await network.handOver();
      await retire(300n);
      await refused(retire(400n), "LightClientAboveLastHeight", 400, 300);
      await expect(retire(100n)).to.emit(network.world.lightClient, "LightClientRetired").withArgs(100);
    });

    it("END-1: a freeze and a resume do not get past the end", async () => {
      const { world } = network;
      await retire(100n);
      await world.lightClient.freeze(...(await forkAt(world, network.committee, 7n)));
      const next = await nextCommittee(world);
      const latest = checkpointOf(network.tip.header);
      const above = resumption(world, next, 3n, await network.build({ height: 101n }), latest);
      await refused(world.lightClient.resume(...above), "LightClientAboveLastHeight", 101, 100);
      await world.lightClient.resume(...resumption(world, next, 3n, await network.build({ height: 100n }), latest));
      await world.helpers.time.increase(4n * DAY);
      await expect(world.lightClient.applyResume()).to.emit(world.lightClient, "LightClientRetired").withArgs(100);
    });

    it("END-1: a newer committee ends a halted client at its checkpoint, unless a still newer one resumes it", async () => {
      const { world, committee: first } = network;
      const { lightClient, helpers } = world;
      await lightClient.freeze(...(await forkAt(world, first, 7n)));
      const dueAt = (await network.now()) + 4n * DAY;
      const [second, third] = [await nextCommittee(world), await nextCommittee(world)];
      await refused(retire(5n, second), "LightClientRetirementNotDue", dueAt);
      await lightClient.resume(...resumption(world, third, 2n, network.tip));
      await helpers.time.increaseTo(dueAt);
      await refused(retire(5n, first), "LightClientCommitteeNotNewer");
      await refused(retire(5n, second), "LightClientResumeSuperseded");
      await refused(retire(100n, third), "LightClientLastHeightInvalid");
      await retire(5n, third);
      expect(await lightClient.checkpointAt(LATEST)).to.equal(await lightClient.lastHash());
      await refused(lightClient.applyResume(), "LightClientNoPendingResume");
    });

    it("END-2: old proofs stay valid, whatever later owners of the stake table sign", async () => {
      const { world } = network;
      const { lightClient, helpers, ethers } = world;
      const verifier = await ethers.deployContract("ConfirmationVerifier", [lightClient.target]);
      const [, stranger] = await accountsOf(ethers);
      const last = await network.retire();
      const next = await network.build();
      expect(await lightClient.isFinal(next.header, finalize(world, network.committee, next.header))).to.equal(false);
      expect(await lightClient.isLive(U)).to.equal(false);
      await refused(network.post(), "LightClientEnded", 100);
      await refused(lightClient.freeze(...(await forkAt(world, network.committee, 7n))), "LightClientEnded");

      await network.undelegate(FOUNDERS);
      await network.seat(stranger, 4, 3_000_000n);
      const captured = await nextCommittee(world);
      await helpers.time.increase(5n * DAY);
      await refused(lightClient.resume(...resumption(world, captured, 3n, network.tip)), "LightClientEnded");
      await refused(lightClient.freeze(...(await forkAt(world, captured, 7n))), "LightClientEnded");
      await refused(lightClient.freezeStalled(captured.id, captured.createdAt, captured.encoded), "LightClientEnded");
      await refused(retire(100n, captured), "LightClientEnded");
      await verifier.verifyBlock(latestProof(last));
    });

    it("END-3: all stake, bonds and lease money leave", async () => {
      const { world, leases } = network;
      const { stakeTable, token, helpers } = world;
      const { id, cost } = await network.lease(1n, 10n);
      await network.handOver();
      await network.handOver();
      await network.retire();
      await revertsIn(() => leases)(network.lease(1n, 1n), "LeasesNotLive");
      await expect(leases.refund(id)).to.changeTokenBalance(world.ethers, token, world.operator, (9n * cost) / 10n);
      await network.pay();
      expect(await token.balanceOf(leases)).to.equal(0n);

      await network.undelegate(FOUNDERS);
      for (const validator of FOUNDERS) await stakeTable.exit(validator);
      await helpers.time.increase(U);
      for (const number of FOUNDERS) await stakeTable.withdraw(number);
      for (const validator of FOUNDERS) await stakeTable.withdrawBond(validator);
      expect(await token.balanceOf(stakeTable)).to.be.lessThan(1_000n);
    });
  });

  describe("on other chains", () => {
    let remote: Remote.Remote;
    const refusedThere = revertsIn(() => remote.client);
    const adopt = () => Remote.adopt(remote, network.world, network.tip.header);

    beforeEach(async () => {
      remote = await Remote.deployRemote(network.world);
      await Remote.learnAndInstall(
        remote,
        await Remote.note(remote, await Remote.viewL1(network.world)),
        network.committee,
      );
      await adopt();
    });

    it("END-4: adopt copies the end for good, from a view of any age, and keeps the ring", async () => {
      const { client } = remote;
      const [kept] = await client.queryFilter(client.filters.CheckpointKept());
      const earlier = await Remote.note(remote, await Remote.viewL1(network.world));
      const last = await network.retire();
      const view = await Remote.note(remote, await Remote.viewL1(network.world));
      await network.world.helpers.time.increase(2n * DAY + 1_200n);
      await expect(client.adopt(...(await Remote.adoption(remote, view, checkpointOf(last)))))
        .to.emit(client, "LightClientRetired")
        .withArgs(100);
      expect(await client.checkpointAt(kept?.args.position ?? 0n)).not.to.equal(ZeroHash);
      expect(await client.checkpointAt(LATEST)).to.equal(await network.world.lightClient.lastHash());
      await refusedThere(advance(remote.world, network.committee, await network.build()), "LightClientEnded");
      await refusedThere(client.freeze(...(await forkAt(network.world, network.committee, 7n))), "LightClientEnded");
      await refusedThere(
        client.adopt(...(await Remote.adoption(remote, earlier, checkpointOf(last)))),
        "LightClientEnded",
      );
    });

    it("END-4: a client that went past the end forgets those blocks", async () => {
      await network.retire();
      await network.world.helpers.time.increase(600n);
      await advance(remote.world, network.committee, await network.build());
      const beyond = await remote.client.lastHash();
      await adopt();
      const stored = await Promise.all(
        Array.from({ length: 65 }, (_, position) => remote.client.checkpointAt(position)),
      );
      expect(stored).not.to.include(beyond);
      expect((await remote.client.state()).height).to.equal(100n);
    });

    it("REMOTE-3: a stall keeps the checkpoints there too, and a later fork deletes them", async () => {
      const { world } = network;
      const { id, createdAt, encoded } = await nextCommittee(world);
      await world.helpers.time.increase(2n * DAY);
      await world.lightClient.freezeStalled(id, createdAt, encoded);
      await adopt();
      expect(await remote.client.isFrozen()).to.equal(true);
      expect(await remote.client.checkpointAt(LATEST)).to.equal(await world.lightClient.lastHash());
      await refusedThere(adopt(), "LightClientNothingToAdopt");
      await world.lightClient.freeze(...(await forkAt(world, await nextCommittee(world), 7n)));
      await adopt();
      expect(await remote.client.checkpointAt(LATEST)).to.equal(ZeroHash);
    });

    it("REMOTE-6: learns and adopts from leaves that are lists", async () => {
      await network.handOver();
      const view = await Remote.note(remote, await Remote.viewL1(network.world, new Map(), 25_000_000n));
      await Remote.learnAndInstall(remote, view, network.committee);
      await remote.client.adopt(...(await Remote.adoption(remote, view, checkpointOf(network.tip.header))));
      expect(await remote.client.lastHash()).to.equal(await network.world.lightClient.lastHash());
    });

    for (const how of ["only the resume", "the freeze and the resume"]) {
      it(`REMOTE-3: an old view of L1 does not revive a client that missed ${how}`, async () => {
        const { world } = network;
        await world.lightClient.freeze(...(await forkAt(world, network.committee, 7n)));
        if (how === "only the resume") await adopt();
        await network.resume(await nextCommittee(world));
        const stale = await Remote.note(remote, await Remote.viewL1(world));
        await world.lightClient.freeze(...(await forkAt(world, network.committee, 7n, { epoch: 2n })));
        await Remote.learnAndInstall(remote, stale, network.committee);
        await world.helpers.time.increase(3_600n);
        const adoption = await Remote.adoption(remote, stale, checkpointOf(network.tip.header));
        await refusedThere(remote.client.adopt(...adoption), "LightClientL1BlockTooOld");
      });
    }
  });
});
