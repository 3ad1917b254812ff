import { expect } from "chai";
import { dataSlice, ZeroAddress, ZeroHash } from "ethers";
import { before, beforeEach, describe, it } from "mocha";

import { advance, forkAt, worldWithCommittee, nextCommittee, remember } from "../support/branch.ts";
import { createChain } from "../support/chain.ts";
import {
  commitmentOf,
  DAY,
  GENESIS_HASH,
  headerNow,
  LATEST,
  type TestCommittee,
  type World,
} from "../support/world.ts";

const INTERVAL = 600n;

describe("L1LightClient: state", () => {
  let restore: () => Promise<World>;
  let world: World;
  let first: TestCommittee;
  let second: TestCommittee;

  before(async () => {
    const founded = await worldWithCommittee(await createChain());
    first = founded.first;
    second = await nextCommittee(founded.world);
    restore = await remember(founded.world);
  });

  beforeEach(async () => {
    world = await restore();
  });

  const post = async (height: bigint, fields = {}, committee = first) =>
    advance(world, committee, { header: await headerNow(world, { height, ...fields }) });

  it("REMOTE-4: the state, trust and last hash are in slots 0 to 2, and are never zero", async () => {
    const { lightClient, ethers } = world;
    const slot = (index: number) => ethers.provider.getStorage(lightClient.target, index);
    for (const index of [0, 1, 2]) expect(await slot(index)).not.to.equal(ZeroHash);

    await post(7n);
    const state = await lightClient.state();
    const file = await lightClient.fileOf(commitmentOf(first));
    const number = (word: string, from: number, to: number) => BigInt(dataSlice(word, from, to));
    // Solidity packs a slot from the low-order bits.
    const zero = await slot(0);
    expect(number(zero, 26, 32)).to.equal(7n);
    expect(number(zero, 22, 26)).to.equal(1n);
    expect(number(zero, 18, 22)).to.equal(1n);
    expect(number(zero, 12, 18)).to.equal(first.createdAt + 14n * DAY);
    expect(number(zero, 6, 12)).to.equal(state.freshAt);
    expect(number(zero, 0, 6)).to.equal(state.keptAt);
    const one = await slot(1);
    expect(dataSlice(one, 12)).to.equal(file.toLowerCase());
    expect(number(one, 11, 12)).to.equal(0n);
    expect(number(one, 3, 11)).to.equal(1n);
    expect(await slot(2)).to.equal(await lightClient.lastHash());

    await lightClient.freeze(...(await forkAt(world, first, 8n)));
    expect(number(await slot(1), 11, 12)).to.equal(1n);
    expect(number(await slot(1), 3, 11)).to.equal(3n);
    for (const index of [0, 1, 2]) expect(await slot(index)).not.to.equal(ZeroHash);
  });

  it("LC-33: keeps a checkpoint in the ring once an interval, for at least 63 intervals, however often others advance", async () => {
    const { lightClient, helpers } = world;
    const now = () => helpers.time.latest().then(BigInt);
    await post(1n);
    const kept = await lightClient.lastHash();
    const position = ((await now()) / INTERVAL) % 64n;
    const time = await now();
    expect(await lightClient.checkpointAt(position)).to.equal(kept);
    await helpers.time.setNextBlockTimestamp(time + INTERVAL - 1n);
    await expect(post(2n)).not.to.emit(lightClient, "CheckpointKept");
    for (let i = 1n; i <= 63n; i++) {
      await helpers.time.setNextBlockTimestamp(time + i * INTERVAL);
      await expect(post(2n + i))
        .to.emit(lightClient, "CheckpointKept")
        .withArgs(2n + i, (position + i) % 64n);
    }
    expect(await lightClient.checkpointAt(position)).to.equal(kept);
    expect(await lightClient.checkpointAt(LATEST)).to.equal(await lightClient.lastHash());
    expect(await lightClient.checkpointAt(65)).to.equal(ZeroHash);
    await helpers.time.setNextBlockTimestamp(time + 64n * INTERVAL);
    await post(66n);
    expect(await lightClient.checkpointAt(position)).not.to.equal(kept);
  });

  it("LC-31: measures a checkpoint's age from its timestamp or its posting, whichever is earlier", async () => {
    const { lightClient, helpers } = world;
    expect(await lightClient.isLive(2n ** 40n)).to.equal(false);
    const deployedAt = await lightClient.freshAt();
    expect(deployedAt).to.be.greaterThan(0n).and.lessThan(first.createdAt);
    const now = BigInt(await helpers.time.latest()) + 1000n;
    await helpers.time.setNextBlockTimestamp(now);
    await post(1n, { timestamp: (now - 100n) * 1000n + 999n });
    expect(await lightClient.freshAt()).to.equal(now - 100n);
    await helpers.time.setNextBlockTimestamp(now + 1000n);
    await post(2n, { timestamp: (now + 1100n) * 1000n });
    expect(await lightClient.freshAt()).to.equal(now + 1000n);
    await helpers.time.increaseTo(now + 1010n);
    expect(await lightClient.isLive(10)).to.equal(true);
    expect(await lightClient.isLive(9)).to.equal(false);
  });

  it("epochAt returns the epoch in which a committee took over, never a higher one", async () => {
    const { lightClient, helpers } = world;
    const now = () => helpers.time.latest().then(BigInt);
    await post(1n);
    const begun = await now();
    await post(300n, { nextCommittee: 2n });
    const changed = await now();
    await post(501n, { committee: 2n }, second);
    expect(await lightClient.epochAt(begun - 1n)).to.equal(0);
    expect(await lightClient.epochAt(begun)).to.equal(1);
    expect(await lightClient.epochAt(changed - 1n)).to.equal(1);
    expect(await lightClient.epochAt(changed)).to.equal(4);
    expect(await lightClient.epochAt((await now()) + 1000n)).to.equal(4);
  });

  it("begins at genesis, and refuses settings that could never work", async () => {
    const { ethers, stakeTable, lightClient } = world;
    expect(await lightClient.DOMAIN()).not.to.equal(ZeroHash);
    expect(await lightClient.fileOf(1)).to.equal(ZeroAddress);
    const right = { genesisHash: GENESIS_HASH, epochLength: 100n, maxDrift: 130n, ringInterval: 600n };
    for (const [field, value] of [
      ["genesisHash", ZeroHash],
      ["epochLength", 0n],
      ["ringInterval", 0n],
    ] as const) {
      const deployment = ethers.deployContract("L1LightClient", [stakeTable.target, { ...right, [field]: value }]);
      await expect(deployment).to.be.revertedWithCustomError(lightClient, "LightClientConfigInvalid").withArgs(field);
    }
  });
});
