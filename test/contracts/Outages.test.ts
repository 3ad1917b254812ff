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
    await helpers.mine(BLOCKS);
    // The block after the next one is a day of L1 blocks later.
    const header = await post({ l1Number: (await currentBlock(world)) + 3n - BLOCKS });
    await refused(record(header), "OutagesNone");
    await helpers.mine(1);
    await record(header);
  });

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
