import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from "vitest";

import { toHex } from "../../../src/base/codec/hex.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { silentLogger as logger } from "../../../src/base/runtime/logger.ts";
import { AddedLeasesFollower } from "../../../src/l1/follower/addedLeases.ts";
import { FinalizedState, type FinalizedStateOptions } from "../../../src/l1/follower/finalizedState.ts";
import { committeeOf } from "../../../src/l1/follower/stakeTableFold.ts";
import { CommitteeId } from "../../../src/protocol/scalars.ts";
import { keyPair } from "../../contracts/support/bls.ts";
import { nextCommittee } from "../../contracts/support/branch.ts";
import { word } from "../../contracts/support/header.ts";
import { Network } from "../../contracts/support/network.ts";
import { DAY, possession, register, rotate } from "../../contracts/support/world.ts";
import { failureOf, serveEvm, type ServedEvm } from "../servedEvm.ts";

let reset: () => Promise<Network>;
let network: Network;
let l1: ServedEvm;

beforeAll(async () => {
  reset = await Network.shared();
  l1 = await serveEvm(await reset());
});
beforeEach(async () => void (network = await reset()));
afterAll(() => l1.close());

async function read(
  oldestLog: number,
  options: Partial<FinalizedStateOptions> = {},
  served = l1,
): Promise<FinalizedState> {
  served.oldestLog = oldestLog;
  const state = new FinalizedState({ client: served.client, book: served.book, logger, ...options });
  await state.advance();
  return state;
}

/** A node compares its events with the state only after this many blocks. Returns the number of the next block. */
async function age({ world }: Network = network): Promise<number> {
  for (let block = 0; block < 130; block++) await world.helpers.mine();
  return (await world.ethers.provider.getBlockNumber()) + 1;
}

function viewOf({ block, stake, leases, lightClient, resumes, lastHeight }: FinalizedState, passedOver = 0n) {
  const committees = stake.committees.map(({ id, createdNumber }) =>
    id === passedOver ? createdNumber : committeeOf(stake, id, () => undefined),
  );
  return { block, validators: stake.validators, committees, leases, lightClient, resumes, lastHeight };
}

describe("ETH-21: behind an endpoint that has dropped all events", () => {
  it("a new node gets the same view from the state, follows on from there, and restarts from its cache", async () => {
    const { world, leases } = network;
    const { stakeTable } = world;
    const key = keyPair("second key");
    world.keys.set(key.hash, key);
    await stakeTable.setKey(2, key.packed, possession(world, key, world.operator.address));
    await stakeTable.announce(3, "0x1234");
    await stakeTable.exit(await register(world, "leaver"));
    await network.handOver();
    await rotate(world);
    await network.handOver();
    await network.lease(1n, 3n);
    await leases.setSubmitter((await network.lease(2n, 30n)).id, word("another submitter"));
    const oldest = await age();

    const cacheFile = l1.at("l1-events");
    const fresh = await read(oldest, { cacheFile });
    expect(viewOf(fresh, 3n)).toEqual(viewOf(await read(0), 3n));
    expect([fresh.leases.length, committeeOf(fresh.stake, CommitteeId(3n), () => undefined)]).toEqual([2, undefined]);

    await network.handOver();
    await network.lease(1n, 1n);
    await world.lightClient.retire(...network.retirement(network.nextHandover));
    const full = viewOf(await read(0), 3n);
    l1.oldestLog = oldest;
    await fresh.advance();
    expect(full.lastHeight).toBe(network.nextHandover);
    for (const state of [fresh, await read(oldest, { cacheFile })]) expect(viewOf(state, 3n)).toEqual(full);
    expect(await l1.crema("l1-snapshot", "check", "--in", cacheFile)).toMatchObject({ committees: 5 });
  });

  it("it sees a freeze and a resume", async () => {
    const { lightClient, helpers } = network.world;
    const waiting = await nextCommittee(network.world);
    await helpers.time.increase(2n * DAY);
    await lightClient.freezeStalled(waiting.id, waiting.createdAt, waiting.encoded);
    const successor = await nextCommittee(network.world);
    const frozen = viewOf(await read(await age()));
    expect(frozen.lightClient).toMatchObject({ isFrozen: true, trustedFrom: 3n });
    expect(frozen).toEqual(viewOf(await read(0)));
    await network.resume(successor);
    const resumed = viewOf(await read(await age()));
    expect(resumed.resumes).toHaveLength(1);
    expect(resumed).toEqual(viewOf(await read(0)));
  });

  it("it reads only the recent leases, and continues their numbers", async () => {
    for (let count = 0; count < 34; count++) await network.lease(1n, 1n, 3_200n);
    for (let week = 0; week < 5; week++) {
      await network.world.helpers.time.increase(7n * DAY);
      await network.handOver();
    }
    const cacheFile = l1.at("few leases");
    const oldest = await age();
    const fresh = await read(oldest, { cacheFile });
    await network.lease(1n, 1n);
    await fresh.advance();
    for (const state of [fresh, await read(oldest, { cacheFile })]) expect(state.leases).toMatchObject([{ id: 35n }]);
  });

  it("a committee that nobody has installed is read from its event, or is named if that is gone", async () => {
    const created = await age();
    await rotate(network.world);
    expect(viewOf(await read(created))).toEqual(viewOf(await read(0)));
    expect(await failureOf(read(await age()))).toContain("committee 2 are only in its event");
  });
});

it("ETH-20, ETH-21: the contracts of release 0.1.0 still need their events, but a further Leases beside them does not", async () => {
  const released = await Network.start(undefined, "released");
  const address = toHex(Buffer.from((await released.leases.getAddress()).slice(2), "hex"));
  const served = await serveEvm(released, { leases: released.world.token.target });
  onTestFinished(served.close);
  const { id } = await released.lease(1n, 2n);
  expect(await failureOf(read(await age(released), {}, served))).toContain("l1Snapshot");

  const contract = { number: 1, address, deployedAtBlock: 1 };
  const added = new AddedLeasesFollower(served.client, logger);
  added.follow([contract]);
  await added.advance(expectPresent(await served.client.finalizedBlock(), "a block"));
  expect(added.leasesOf(contract)).toMatchObject([{ id, namespace: 4242n }]);
});
