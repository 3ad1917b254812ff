import { expect } from "chai";
import { ZeroHash } from "ethers";
import { before, beforeEach, describe, it } from "mocha";

import { expectPresent } from "../../src/base/runtime/assert.ts";
import { immutablesOf } from "../../src/l1/deployment/deployedCode.ts";
import { releasedCode } from "../../src/l1/deployment/releasedCode.ts";
import { forkAt, nextCommittee } from "./support/branch.ts";
import { word } from "./support/header.ts";
import { CAPACITY, Network, PRICE, recordOf } from "./support/network.ts";
import * as Remote from "./support/remote.ts";
import { DAY, LATEST, revertsIn, TOKENS } from "./support/world.ts";

describe("contracts of different releases", () => {
  describe("beside this build's", () => {
    let network: Network;

    before(async () => {
      network = await Network.start();
    });

    it("LEASE-13: further leases have their own ids and capacity, and share the network's attendance", async () => {
      const { ethers, stakeTable, lightClient, token } = network.world;
      const args = [stakeTable.target, lightClient.target, CAPACITY, PRICE] as const;
      await revertsIn(() => network.leases)(
        ethers.deployContract("FurtherLeases", [...args, 0]),
        "LeasesConfigInvalid",
      );
      const further = await ethers.deployContract("FurtherLeases", [...args, 3]);
      const day = (await network.today()) + 1n;
      const { id, cost } = await network.lease(1n, 1n, 3_000_000n);
      await token.approve(further, cost);
      await further.lease(7n, word("submitter"), 3_000_000n, day, day, cost);
      expect([id, await further.newest()]).to.deep.equal([1n, 3n * 2n ** 32n + 1n]);
      expect([await network.leases.NUMBER(), await further.NUMBER()]).to.deep.equal([0n, 3n]);
      expect(await further.ATTENDANCE()).to.equal(await network.world.slasher.ATTENDANCE());
    });

    it("REMOTE-4: a released remote client follows this build's L1 client through a stall and a resume", async () => {
      const { world } = network;
      const remote = await Remote.deployRemote(world, {}, "released");
      const follow = async (): Promise<void> => {
        await Remote.learnAndInstall(remote, await Remote.note(remote, await Remote.viewL1(world)), network.committee);
        await Remote.adopt(remote, world, network.tip.header);
      };
      await world.lightClient.retire(...network.retirement(1_000n));
      await follow();
      const { id, createdAt, encoded } = await nextCommittee(world);
      await world.helpers.time.increase(2n * DAY);
      await world.lightClient.freezeStalled(id, createdAt, encoded);
      await Remote.adopt(remote, world, network.tip.header);
      expect(await remote.client.isFrozen()).to.equal(true);
      await network.resume(await nextCommittee(world));
      await follow();
      expect([await remote.client.isFrozen(), await remote.client.trustedFrom()]).to.deep.equal([false, 3n]);
    });
  });

  describe("beside the released ones", () => {
    let reset: () => Promise<Network>;
    let network: Network;

    before(async () => {
      reset = await Network.shared(undefined, "released");
    });

    beforeEach(async () => {
      network = await reset();
    });

    it("the released contracts are recognized by their code", async () => {
      const { ethers, stakeTable, lightClient, slasher } = network.world;
      const named = [
        ["StakeTable", stakeTable],
        ["L1LightClient", lightClient],
        ["Slasher", slasher],
      ] as const;
      for (const [name, contract] of named) {
        const { deployed } = expectPresent(releasedCode(name), name);
        const immutables = immutablesOf(await ethers.provider.getCode(contract), deployed);
        expect(immutables?.size).to.be.greaterThan(0);
      }
    });

    it("LEASE-13: further leases pay for work, with an attendance of their own", async () => {
      await network.beginAttendance();
      expect((await network.lease(1n, 1n)).id).to.equal(2n ** 32n + 1n);
      await network.handOver();
      const record = recordOf([
        [9, 9],
        [9, 9],
        [9, 9],
        [9, 0],
      ]);
      await (await network.attendance()).prove(...(await network.endCommittee(record)));
      await network.pay();
      const pools = await Promise.all([3, 4].map((id) => network.world.stakeTable.validator(id)));
      expect(pools.map(({ assets }) => assets / TOKENS)).to.deep.equal([2_500_108n, 2_500_000n]);
    });

    it("LEASE-13: further leases refund an outage while it lasts, and unclaimed days after it", async () => {
      const { world, leases } = network;
      const [early, late] = [await network.lease(1n, 8n), await network.lease(1n, 8n)];
      await world.helpers.time.increase(3n * DAY);
      await revertsIn(() => leases)(network.lease(1n, 1n), "LeasesNotLive");
      await expect(leases.refund(early.id)).to.changeTokenBalance(
        world.ethers,
        world.token,
        world.operator,
        (3n * early.cost) / 8n,
      );
      await world.helpers.time.increase(6n * DAY);
      await network.handOver();
      await network.pay();
      expect(await leases.refundable(late.id)).to.equal((5n * late.cost) / 8n);
      for (const { id } of [early, late]) await leases.refund(id);
      expect(await world.token.balanceOf(leases)).to.equal(0n);
    });

    it("REMOTE-4: this build's remote client follows a released L1 client, and its freeze", async () => {
      const { world } = network;
      const remote = await Remote.deployRemote(world);
      await Remote.learnAndInstall(remote, await Remote.note(remote, await Remote.viewL1(world)), network.committee);
      await Remote.adopt(remote, world, network.tip.header);
      expect(await remote.client.checkpointAt(LATEST)).to.equal(await world.lightClient.lastHash());
      await world.lightClient.freeze(...(await forkAt(world, network.committee, 7n)));
      await Remote.adopt(remote, world, network.tip.header);
      expect([await remote.client.checkpointAt(LATEST), await remote.client.isRetired()]).to.deep.equal([
        ZeroHash,
        false,
      ]);
    });
  });
});
