import { expect } from "chai";
import { before, beforeEach, describe, it } from "mocha";

import { forkAt, nextCommittee } from "./support/branch.ts";
import { word } from "./support/header.ts";
import { BURNED, Network } from "./support/network.ts";
import { accountsOf, DAY, revertsIn } from "./support/world.ts";

describe("Leases: days without a live client", () => {
  let reset: () => Promise<Network>;
  let network: Network;
  const refused = revertsIn(() => network.leases);
  const freeze = async () => network.world.lightClient.freeze(...(await forkAt(network.world, network.committee, 7n)));

  before(async () => {
    reset = await Network.shared();
  });

  beforeEach(async () => {
    network = await reset();
  });

  it("LEASE-12: nothing is sold while the client is stale, frozen or expired", async () => {
    const { helpers } = network.world;
    await helpers.time.increase(DAY);
    await refused(network.lease(1n, 1n), "LeasesNotLive");
    await network.post();
    await network.lease(1n, 1n);
    const snapshot = await helpers.takeSnapshot();
    await freeze();
    await refused(network.lease(1n, 1n), "LeasesNotLive");
    await snapshot.restore();
    await helpers.time.increaseTo(network.committee.createdAt + 14n * DAY - 60n);
    await network.post();
    await helpers.time.increase(60n);
    await refused(network.lease(1n, 1n), "LeasesNotLive");
  });

  it("LEASE-12: a lessee gets back all that it paid for an outage, and the committee gets none of it", async () => {
    const { world, leases } = network;
    const [, stranger] = await accountsOf(world.ethers);
    const { id, cost } = await network.lease(1n, 17n);
    await freeze();
    await world.helpers.time.increase(14n * DAY);
    await network.resume(await nextCommittee(world));
    await network.post();
    await expect(network.pay()).to.changeTokenBalances(world.ethers, world.token, [world.stakeTable, BURNED], [0n, 0n]);
    await expect(leases.connect(stranger).refund(id)).to.changeTokenBalance(
      world.ethers,
      world.token,
      world.operator,
      cost,
    );
    await refused(leases.refund(id), "LeasesNothingToRefund", id);
  });

  it("LEASE-12: each lease gets back its own price, during the outage or after it, and the other days are paid", async () => {
    const { world, leases } = network;
    const [early, late] = [await network.lease(1n, 6n), await network.lease(1n, 6n, 2_000_000n)];
    await network.handOver();
    await refused(leases.refund(early.id), "LeasesNothingToRefund");
    await refused(leases.refund(99n), "LeasesNothingToRefund");
    // The last block is at noon on day 1, so the client is down from noon on day 2.
    await world.helpers.time.increase(2n * DAY);
    await expect(leases.refund(early.id))
      .to.emit(leases, "LeaseRefunded")
      .withArgs(early.id, world.operator.address, early.cost / 3n);
    await world.helpers.time.increase(DAY);
    for (let day = 4; day <= 7; day++) {
      await network.handOver();
      await network.pay();
    }
    expect(await leases.refundable(early.id)).to.equal(early.cost / 6n);
    expect(await leases.refundable(late.id)).to.equal(late.cost / 2n);
    for (const { id } of [early, late]) await leases.refund(id);
    expect(await world.token.balanceOf(leases)).to.equal(0n);
  });

  it("LC-43: the client knows each day on which it was down, also across years", async () => {
    const { world } = network;
    const start = await network.today();
    await world.helpers.time.increase(600n * DAY);
    const offsets = [0n, 1n, 255n, 256n, 257n, 600n, 604n, 605n, 606n];
    const down = () => Promise.all(offsets.map((offset) => world.lightClient.wasDown(start + offset)));
    expect(await down()).to.deep.equal([false, true, true, true, true, true, false, false, false]);
    await network.resume(await nextCommittee(world));
    await network.post();
    await network.handOver();
    await network.handOver();
    await network.handOver();
    expect(await down()).to.deep.equal([false, true, true, true, true, true, true, false, false]);
  });

  it("STAKE-15: a lease can be read from state, with its current submitter", async () => {
    const { id } = await network.lease(2n, 3n);
    await network.leases.setSubmitter(id, word("other"));
    const [owner, today] = [network.world.operator.address, await network.today()];
    expect(await network.leases.leaseOf(id)).to.deep.equal([
      owner,
      100_000n,
      today + 2n,
      word("other"),
      4242n,
      today + 3n,
      0n,
    ]);
  });
});
