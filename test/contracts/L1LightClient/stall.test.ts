import { expect } from "chai";
import { ZeroHash } from "ethers";
import { before, beforeEach, describe, it } from "mocha";

import { advance, forkAt, nextCommittee, resumption } from "../support/branch.ts";
import { hashHeader } from "../support/header.ts";
import { Network } from "../support/network.ts";
import { accountsOf, DAY, finalize, LATEST, revertsIn, type TestCommittee } from "../support/world.ts";

const STALL = 42n * 3_600n;

describe("L1LightClient: a stalled network", () => {
  let reset: () => Promise<Network>;
  let network: Network;
  const refused = revertsIn(() => network.world.lightClient);
  const freeze = ({ id, createdAt, encoded }: TestCommittee) =>
    network.world.lightClient.freezeStalled(id, createdAt, encoded);

  before(async () => {
    reset = await Network.shared();
  });

  beforeEach(async () => {
    network = await reset();
  });

  async function stall(): Promise<void> {
    const waiting = await nextCommittee(network.world);
    await network.world.helpers.time.increase(STALL);
    await freeze(waiting);
  }

  it("FINAL-7: a third that is seated for one rotation halts the chain for less than a week", async () => {
    const { world } = network;
    const [, stranger] = await accountsOf(world.ethers);
    const silent = await network.seat(stranger, 1, 5_010_000n);
    await network.handOver();
    const haltedAt = await network.now();
    await network.undelegate(silent, stranger);
    const { header } = await network.build();
    const honest = finalize(world, network.committee, header, [4]);
    await refused(world.lightClient.advance(header, honest), "LightClientCertificateInvalid");

    const waiting = await nextCommittee(world);
    await world.helpers.time.increaseTo(waiting.createdAt + STALL - 10n);
    // The third uses up the day's rotation just before the freeze.
    await world.stakeTable.rotate();
    await world.helpers.time.increase(10n);
    await freeze(waiting);
    await world.stakeTable.rotate();
    await network.resume(await network.newestCommittee());
    await network.post();
    expect((await network.now()) - haltedAt).to.be.lessThan(7n * DAY - 5n * 3_600n);
  });

  it("FINAL-7: needs a newer committee that has waited 42 hours, to the second", async () => {
    const { world, committee } = network;
    const waiting = await nextCommittee(world);
    await world.helpers.time.setNextBlockTimestamp(waiting.createdAt + STALL - 1n);
    await refused(freeze(waiting), "LightClientNotStalled", waiting.createdAt + STALL);
    await refused(freeze(committee), "LightClientCommitteeNotNewer");
    await refused(freeze({ ...waiting, createdAt: committee.createdAt }), "LightClientWrongMembers");
    await world.helpers.time.setNextBlockTimestamp(waiting.createdAt + STALL);
    await expect(freeze(waiting)).to.emit(world.lightClient, "LightClientFroze").withArgs(committee.id);
    expect(await world.lightClient.trustedFrom()).to.equal(waiting.id + 1n);
  });

  it("FINAL-7: keeps the checkpoints, until a fork is proven", async () => {
    const { lightClient, stakeTable } = network.world;
    const positions = Array.from({ length: Number(LATEST) + 1 }, (_, position) => position);
    const stored = () => Promise.all(positions.map((position) => lightClient.checkpointAt(position)));
    const before = await stored();
    await stall();
    expect(await stored()).to.deep.equal(before);
    expect(await lightClient.isLive(14n * DAY)).to.equal(false);
    await stakeTable.rotate();
    await lightClient.freeze(...(await forkAt(network.world, await network.newestCommittee(), 7n)));
    expect(new Set(await stored())).to.deep.equal(new Set([ZeroHash]));
  });

  it("FINAL-7: neither a hoarded block nor a second call cancels the resume", async () => {
    const { world } = network;
    const hoarded = await network.build();
    await stall();
    const next = await nextCommittee(world);
    await world.lightClient.resume(...resumption(world, next, 2n, network.tip));
    await world.helpers.time.increase(4n * DAY);
    await refused(advance(world, network.committee, hoarded), "LightClientFrozen");
    await refused(freeze(next), "LightClientFrozen");
    await world.lightClient.applyResume();
    expect(await world.lightClient.resumes()).to.deep.equal([[2n, next.id, 5n, hashHeader(network.tip.header)]]);
  });

  it("FINAL-7: cannot cancel the resume of an expired client", async () => {
    const { world } = network;
    const waiting = await nextCommittee(world);
    await world.helpers.time.increase(13n * DAY);
    await refused(freeze(waiting), "LightClientExpired");
  });

  it("STAKE-6: a freeze allows one new committee at once", async () => {
    const { stakeTable, lightClient } = network.world;
    await lightClient.freeze(...(await forkAt(network.world, network.committee, 7n)));
    await expect(stakeTable.rotate()).to.emit(stakeTable, "CommitteeCreated");
    await revertsIn(() => stakeTable)(stakeTable.rotate(), "StakeTableTooEarly");
  });
});
