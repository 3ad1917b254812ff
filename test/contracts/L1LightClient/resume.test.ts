import { expect } from "chai";
import { concat, keccak256 } from "ethers";
import { before, beforeEach, describe, it } from "mocha";

import {
  advance,
  blockOn,
  forkAt,
  worldWithCommittee,
  GENESIS,
  GENESIS_CHECKPOINT,
  nextCommittee,
  remember,
  resumption,
  type TestBlock,
} from "../support/branch.ts";
import { createChain } from "../support/chain.ts";
import { hashHeader, type TestHeader, word } from "../support/header.ts";
import { leafOf } from "../support/merkle.ts";
import {
  checkpointOf,
  DAY,
  finalize,
  headerNow,
  install,
  LATEST,
  rotate,
  revertsIn,
  type TestCommittee,
  type World,
} from "../support/world.ts";

const DELAY = 4n * DAY;

describe("L1LightClient: resume", () => {
  let restore: () => Promise<World>;
  let world: World;
  let first: TestCommittee;
  /** The latest checkpoint, at height 150 in epoch 2. */
  let last: TestBlock;
  /** Committees that the freeze did not touch, a day apart. */
  let third: TestCommittee;
  let fourth: TestCommittee;

  before(async () => {
    const founded = await worldWithCommittee(await createChain());
    first = founded.first;
    const before = founded.world;
    await nextCommittee(before);
    last = await blockOn(before, GENESIS, { height: 150n });
    await advance(before, first, last);
    await before.lightClient.freeze(...(await forkAt(before, first, 150n)));
    third = await nextCommittee(before);
    fourth = await nextCommittee(before);
    restore = await remember(before);
  });

  beforeEach(async () => {
    world = await restore();
  });

  const refused = revertsIn(() => world.lightClient);
  const resume = (committee: TestCommittee, epoch: bigint, from = last) =>
    world.lightClient.resume(...resumption(world, committee, epoch, from, checkpointOf(last.header)));
  const above = (fields: Partial<TestHeader> & { height: bigint }) => blockOn(world, last.branch, fields);

  it("FINAL-3: is refused while the client can advance", async () => {
    const { world: running, first: only } = await worldWithCommittee(await createChain());
    const from = await blockOn(running, GENESIS, { height: 5n });
    await nextCommittee(running);
    const second = await nextCommittee(running);
    const args = resumption(running, second, 2n, from, GENESIS_CHECKPOINT);
    const end = only.createdAt + 14n * DAY;
    await expect(running.lightClient.resume(...args))
      .to.be.revertedWithCustomError(running.lightClient, "LightClientStillTrusted")
      .withArgs(end);

    // The first committee expired before the client ever advanced. Recovery works the same way.
    await running.helpers.time.increaseTo(end);
    await running.lightClient.resume(...args);
    expect((await running.lightClient.state()).committee).to.equal(1);
    await running.helpers.time.increase(DELAY);
    const newest = await nextCommittee(running);
    await running.lightClient.applyResume();
    const next = await headerNow(running, { height: 6n, committee: newest.id }, 2n);
    await running.lightClient.advance(next, finalize(running, newest, next));
  });

  it("FINAL-3: only a trusted committee that is newer than the installed one certifies it", async () => {
    await refused(resume(first, 3n), "LightClientCommitteeNotNewer", 1, 1);
    await refused(resume({ ...first, id: 2n }, 3n), "LightClientExpired", 2, 0);
    await refused(resume({ ...third, id: 5n }, 3n), "LightClientNotInstalled", 5);
    const [epoch, from, id, , latest, proof] = resumption(world, third, 3n, last);
    const foreign = resumption(world, { ...third, id: 4n }, 3n, last)[3];
    const attempt = world.lightClient.resume(epoch, from, id, foreign, latest, proof);
    await refused(attempt, "LightClientCertificateInvalid", hashHeader(from));
    await world.helpers.time.increaseTo(third.createdAt + 14n * DAY);
    await refused(resume(third, 3n), "LightClientExpired", 3, third.createdAt + 14n * DAY);
  });

  it("FINAL-2: it builds on the last hash", async () => {
    const { lightClient } = world;
    const other = await blockOn(world, GENESIS, { height: 170n });
    const [epoch, from, id, certificate] = resumption(world, third, 3n, other);
    const latest = checkpointOf(last.header);
    await refused(lightClient.resume(epoch, from, id, certificate, latest, []), "MerkleProofLengthWrong");
    await refused(resume(third, 3n, other), "LightClientNotInHistory", latest.blockHash, other.header.history);
    const invented = lightClient.resume(epoch, from, id, certificate, checkpointOf(other.header), []);
    await refused(invented, "LightClientWrongCheckpoint");
    await refused(resume(third, 3n, await blockOn(world, GENESIS, { height: 140n })), "MerkleIndexOutOfBounds");
    await resume(third, 3n, await above({ height: 170n }));
  });

  it("rejects a header from the future or with a height too large to store", async () => {
    const time = BigInt(await world.helpers.time.latest());
    const early = await above({ height: 160n, timestamp: (time + 10_000n) * 1000n });
    await refused(resume(third, 3n, early), "LightClientFromFuture");
    // Truncated to 48 bits, this height would be 7: the client would go back, and epoch numbers would repeat. The
    // resume's signers also choose the history, so the proof of the last checkpoint would be valid.
    const height = 2n ** 48n + 7n;
    const path = Array.from({ length: 49 }, (_, level) => word(`sibling ${String(level)}`));
    const history = path.reduce(
      (node, sibling, level) => {
        const isRight = Math.floor(150 / 2 ** level) % 2 === 1;
        return keccak256(concat(["0x01", ...(isRight ? [sibling, node] : [node, sibling])]));
      },
      leafOf(hashHeader(last.header)),
    );
    const header = { ...last.header, height, history };
    const [epoch, from, id, certificate] = resumption(world, third, height / 100n + 2n, { header, branch: [] });
    const attempt = world.lightClient.resume(epoch, from, id, certificate, checkpointOf(last.header), path);
    await refused(attempt, "SafeCastOverflowedUintDowncast", 48, height);
  });

  it("FINAL-5: the shift increases by 1 to 65,536, so no epoch number repeats", async () => {
    await refused(resume(third, 2n), "LightClientResumeEpochOutOfBounds", 2, 3, 65_538);
    await refused(resume(third, 65_539n), "LightClientResumeEpochOutOfBounds", 65_539, 3, 65_538);
    await resume(third, 3n);
    await resume(third, 65_538n);
  });

  it("FINAL-5: epoch numbers continue from the resume's epoch, and no epoch is longer than usual", async () => {
    const { lightClient, helpers } = world;
    const from = await above({ height: 160n });
    await resume(third, 9n, from);
    await helpers.time.increase(DELAY);
    await lightClient.applyResume();
    const post = async (fields: Partial<TestHeader> & { height: bigint }) =>
      advance(world, fourth, await blockOn(world, from.branch, { committee: 4n, ...fields }));
    await refused(post({ height: 161n, epoch: 2n }), "LightClientMisnumbered", 161, 2, 0);
    await post({ height: 161n, epoch: 9n });
    await refused(post({ height: 200n, epoch: 9n }), "LightClientMisnumbered", 200, 9, 0);
    await post({ height: 200n, epoch: 9n, nextCommittee: 4n });
    await refused(post({ height: 201n, epoch: 3n }), "LightClientMisnumbered", 201, 3, 0);
    await post({ height: 201n, epoch: 10n });
  });

  it("FINAL-5: a resume after the last block of an epoch starts a full epoch", async () => {
    const { lightClient, helpers } = world;
    const from = await above({ height: 200n, nextCommittee: 1n });
    await refused(resume(third, 3n, from), "LightClientResumeEpochOutOfBounds", 3, 4, 65_539);
    await resume(third, 4n, from);
    await helpers.time.increase(DELAY);
    await lightClient.applyResume();
    const next = await blockOn(world, from.branch, { height: 300n, committee: 4n, epoch: 4n, nextCommittee: 4n });
    await advance(world, fourth, next);
  });

  describe("FINAL-4: which resume replaces a pending one", () => {
    // Each row is a sequence of [committee, epoch, whether it is accepted].
    const orders: [string, [3 | 4, bigint, boolean][]][] = [
      [
        "the same committee needs a higher epoch",
        [
          [3, 5n, true],
          [3, 5n, false],
          [3, 4n, false],
          [3, 6n, true],
          [3, 5n, false],
        ],
      ],
      [
        "a newer committee does not need a higher epoch",
        [
          [3, 5n, true],
          [4, 3n, true],
          [4, 3n, false],
          [4, 4n, true],
        ],
      ],
      [
        "an older committee never replaces it",
        [
          [4, 3n, true],
          [3, 3n, false],
          [3, 60_000n, false],
        ],
      ],
    ];
    for (const [title, order] of orders) {
      it(title, async () => {
        let [committee, epoch] = [0n, 0n];
        for (const [id, given, isTaken] of order) {
          const call = resume(id === 3 ? third : fourth, given);
          if (isTaken) {
            await call;
            [committee, epoch] = [BigInt(id), given];
          } else {
            await refused(call, "LightClientResumeSuperseded", committee, epoch);
          }
          const pending = await world.lightClient.pendingResume();
          expect([pending.committee, pending.epoch]).to.deep.equal([committee, epoch]);
        }
      });
    }
  });

  it("FINAL-4: a resume waits 4 days, and a newer committee that confirms it does not restart the delay", async () => {
    const { lightClient, helpers } = world;
    await refused(lightClient.applyResume(), "LightClientNoPendingResume");
    await resume(third, 3n);
    const due = BigInt(await helpers.time.latest()) + DELAY;
    await helpers.time.increase(3n * DAY);
    await expect(resume(fourth, 3n))
      .to.emit(lightClient, "ResumeProposed")
      .withArgs(3, 4, hashHeader(last.header), due);
    await helpers.time.setNextBlockTimestamp(due - 1n);
    await refused(lightClient.applyResume(), "LightClientResumeNotDue", due);
    await helpers.time.setNextBlockTimestamp(due);
    await lightClient.applyResume();

    world = await restore();
    await resume(third, 3n);
    await helpers.time.increase(3n * DAY);
    await resume(fourth, 3n, await above({ height: 160n }));
    const changed = BigInt(await helpers.time.latest());
    expect((await lightClient.pendingResume()).applicableAt).to.equal(changed + DELAY);
  });

  it("FINAL-4: the newest committee takes over, provided that it is trusted and its file is installed", async () => {
    const { lightClient, helpers } = world;
    await resume(third, 3n);
    await helpers.time.increase(DELAY);
    const fifth = await rotate(world);
    await refused(lightClient.applyResume(), "LightClientNotInstalled", 5);
    const restoreWithFifth = await remember(world);
    await nextCommittee(world);
    await expect(lightClient.applyResume())
      .to.emit(lightClient, "ResumeApplied")
      .withArgs(3, 6, hashHeader(last.header));
    expect(await lightClient.trustedFrom()).to.equal(6);
    expect(await lightClient.isFrozen()).to.equal(false);
    expect((await lightClient.pendingResume()).committee).to.equal(0);

    world = await restoreWithFifth();
    await install(world, fifth);
    await helpers.time.increaseTo(fifth.createdAt + 14n * DAY);
    await refused(lightClient.applyResume(), "LightClientExpired", 5, fifth.createdAt + 14n * DAY);
  });

  it("FINAL-2: after a resume, its block is provable, older checkpoints are not, and evidence from before is void", async () => {
    const { lightClient, helpers } = world;
    const old = await world.lightClient.lastHash();
    const from = await above({ height: 160n });
    await resume(third, 3n, from);
    await helpers.time.increase(DELAY);
    await lightClient.applyResume();
    const all = await Promise.all(Array.from({ length: 65 }, (_, position) => lightClient.checkpointAt(position)));
    expect(all).not.to.include(old);
    expect(await lightClient.checkpointAt(LATEST)).to.equal(await lightClient.lastHash());
    // Committee 4 is trusted, but this is how epochs were numbered before the resume.
    const fork = await forkAt(world, fourth, 150n);
    await refused(lightClient.freeze(...fork), "LightClientMisnumbered", 150, 2, 0);
  });
});
