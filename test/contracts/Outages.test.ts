import { expect } from "chai";
import { before, beforeEach, describe, it } from "mocha";

import type { Outages } from "../../types/ethers-contracts/index.js";
import { advance, blockOn, forkAt, worldWithCommittee, GENESIS, remember } from "./support/branch.ts";
import { createChain } from "./support/chain.ts";
import { hashHeader, makeHeader, type TestHeader } from "./support/header.ts";
import { rootOf } from "./support/merkle.ts";
import { checkpointOf, currentBlock, DAY, revertsIn, type TestCommittee, type World } from "./support/world.ts";

const BLOCKS = 7200n;

describe("Outages", () => {
  let restore: () => Promise<World>;
  let world: World;
  let first: TestCommittee;
  let outages: Outages;

  before(async () => {
    const founded = await worldWithCommittee(await createChain());
    first = founded.first;
    outages = await founded.world.ethers.deployContract("Outages", [founded.world.lightClient.target]);
    restore = await remember(founded.world);
  });

  beforeEach(async () => {
    world = await restore();
  });

  /** Makes a block the latest checkpoint. */
  async function post(fields: Partial<TestHeader> = {}): Promise<TestHeader> {
    const { header } = await blockOn(world, GENESIS, { height: 5n, ...fields });
    await advance(world, first, { header });
    return header;
  }
  const record = (header: TestHeader) => outages.record(checkpointOf(header), header);
  const refused = revertsIn(() => outages);

  it("OUTAGE-1: records an outage once the latest checkpoint is a day old; later calls only move its L1 block", async () => {
    const { helpers, lightClient } = world;
    const header = await post();
    const freshAt = await lightClient.freshAt();
    await helpers.time.setNextBlockTimestamp(freshAt + DAY - 1n);
    await refused(record(header), "OutagesNone", freshAt, header.l1Number);
    expect(await outages.l1NumberAfter(hashHeader(header))).to.equal(0);

    await helpers.time.setNextBlockTimestamp(freshAt + DAY);
    const at = (await currentBlock(world)) + 1n;
    await expect(record(header)).to.emit(outages, "OutageRecorded").withArgs(hashHeader(header), 5, at);
    await helpers.mine(10);
    await record(header);
    expect(await outages.l1NumberAfter(hashHeader(header))).to.equal(at + 11n);
  });

  it("OUTAGE-1: works while the light client is frozen", async () => {
    const header = await post();
    await world.lightClient.freeze(...(await forkAt(world, first, 5n)));
    await refused(record(header), "OutagesNone");
    await world.helpers.time.increase(DAY);
    await record(header);
  });

  it("OUTAGE-1: a third of the weight cannot keep L1 entries out with fresh blocks that name an old L1 block", async () => {
    const { helpers } = world;
    const l1Number = await currentBlock(world);
    await helpers.mine(7_490, { interval: 12 });
    await refused(record(await post({ l1Number })), "OutagesNone");
    await helpers.mine(20, { interval: 12 });
    const header = await post({ height: 6n, l1Number });
    await record(header);
    await record(header);
    expect(await outages.outageCount()).to.equal(1);
    expect(await outages.outageAt(0)).to.deep.equal(Object.values(checkpointOf(header)));
  });

  for (const interval of [12, 6]) {
    it(`OUTAGE-1: one advance a day prevents an outage, with an L1 block every ${String(interval)} seconds`, async () => {
      const { helpers } = world;
      await helpers.mine(100, { interval });
      // A block is anchored at L1's finalized block, which is up to 96 blocks old.
      const header = await post({ l1Number: (await currentBlock(world)) - 96n });
      await helpers.mine(Number(DAY) / interval - 10, { interval });
      await refused(record(header), "OutagesNone");
    });
  }

  it("accepts only the latest checkpoint, with its own header", async () => {
    const header = await post();
    const latest = await post({ height: 6n });
    await world.helpers.time.increase(DAY);
    await refused(record(header), "OutagesWrongCheckpoint");
    const foreign = outages.record(checkpointOf(latest), header);
    await refused(foreign, "OutagesWrongHeader", hashHeader(header), hashHeader(latest));
  });

  it("OUTAGE-2: no outage can be recorded on the first day, although genesis has no L1 anchor", async () => {
    const { ethers, helpers, stakeTable } = world;
    await helpers.mine(BLOCKS);
    const genesis = makeHeader({ height: 0n, epoch: 0n, committee: 0n, history: rootOf([]) });
    const config = { genesisHash: hashHeader(genesis), epochLength: 100, maxDrift: 130, ringInterval: 600 };
    const lightClient = await ethers.deployContract("L1LightClient", [stakeTable.target, config]);
    outages = await ethers.deployContract("Outages", [lightClient.target]);
    await refused(record(genesis), "OutagesNone", await lightClient.freshAt(), 0);
    await helpers.time.increase(DAY);
    await record(genesis);
  });
});
