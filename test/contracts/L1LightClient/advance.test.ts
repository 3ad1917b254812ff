import { expect } from "chai";
import { ZeroAddress } from "ethers";
import fc from "fast-check";
import { before, beforeEach, describe, it } from "mocha";

import { campaignSize } from "../../support/campaignSize.ts";
import { NO_SIGNATURE, sign, signatureWords } from "../support/bls.ts";
import {
  advance,
  blockOn,
  finalized,
  worldWithCommittee,
  GENESIS,
  nextCommittee,
  remember,
} from "../support/branch.ts";
import { createChain } from "../support/chain.ts";
import { digestOf, hashHeader, type TestHeader, word } from "../support/header.ts";
import {
  absentBitmap,
  certify,
  currentBlock,
  DAY,
  deployWorld,
  finalize,
  headerNow,
  install,
  rotate,
  revertsIn,
  type TestCommittee,
  type World,
} from "../support/world.ts";

const TRUST_PERIOD = 14n * DAY;

describe("L1LightClient: advance", () => {
  let restore: () => Promise<World>;
  let world: World;
  let first: TestCommittee;

  before(async () => {
    // Members 0 and 1 have exactly a quorum, members 1 to 3 have one unit of weight less.
    const founded = await worldWithCommittee(
      await createChain(),
      [65_535n, 65_534n, 32_767n, 32_767n].map((w) => 4n * w),
    );
    first = founded.first;
    restore = await remember(founded.world);
  });

  beforeEach(async () => {
    world = await restore();
  });

  const refused = revertsIn(() => world.lightClient);
  const attempt = (header: TestHeader, committee = first) => advance(world, committee, { header });

  it("LC-34: installs committee 1 with the first block, and makes each block the latest checkpoint", async () => {
    const { lightClient } = world;
    const one = await headerNow(world, { height: 7n });
    await expect(attempt(one))
      .to.emit(lightClient, "CommitteeTookOver")
      .withArgs(1, 1, first.createdAt + TRUST_PERIOD)
      .and.to.emit(lightClient, "CheckpointAdvanced")
      .withArgs(7, hashHeader(one));
    const two = await headerNow(world, { height: 9n });
    await expect(attempt(two)).not.to.emit(lightClient, "CommitteeTookOver");
    expect((await lightClient.state()).height).to.equal(9);
  });

  it("LC-34: needs committee 1 to exist and to be installed", async () => {
    const empty = await deployWorld(await createChain());
    const header = await headerNow(empty, { height: 1n });
    await expect(advance(empty, first, { header }))
      .to.be.revertedWithCustomError(empty.lightClient, "LightClientNotInstalled")
      .withArgs(1);
  });

  it("LC-35: requires a greater height, the installed committee and a timestamp close to L1's", async () => {
    await attempt(await headerNow(world, { height: 9n }));
    await refused(attempt(await headerNow(world, { height: 9n })), "LightClientHeightNotIncreasing", 9, 9);
    await refused(attempt(await headerNow(world, { height: 8n })), "LightClientHeightNotIncreasing", 8, 9);
    await refused(attempt(await headerNow(world, { height: 10n, committee: 2n })), "LightClientWrongCommittee", 2, 1);
    const time = BigInt(await world.helpers.time.latest()) + 1000n;
    const early = await headerNow(world, { height: 10n, timestamp: (time + 131n) * 1000n });
    await world.helpers.time.setNextBlockTimestamp(time);
    await refused(attempt(early), "LightClientFromFuture", time + 131n, time + 130n);
    await world.helpers.time.setNextBlockTimestamp(time + 1n);
    await attempt(early);
  });

  it("FINAL-5: the epoch follows from the height, and exactly the last block of an epoch is a handover", async () => {
    const misnumbered = async (fields: Partial<TestHeader> & { height: bigint }) => {
      const header = await headerNow(world, fields);
      await refused(attempt(header), "LightClientMisnumbered", header.height, header.epoch, header.nextCommittee);
    };
    await misnumbered({ height: 100n });
    await misnumbered({ height: 99n, nextCommittee: 1n });
    await misnumbered({ height: 101n, nextCommittee: 1n, epoch: 1n });
    await misnumbered({ height: 101n, epoch: 1n });
    await misnumbered({ height: 100n, epoch: 2n, nextCommittee: 1n });
    await attempt(await headerNow(world, { height: 99n }));
    await attempt(await headerNow(world, { height: 100n, nextCommittee: 1n }));
    const next = await headerNow(world, { height: 101n });
    expect(next.epoch).to.equal(2n);
    await attempt(next);
  });

  it("LC-30: a committee is trusted for 14 days, to the second", async () => {
    const { time } = world.helpers;
    await attempt(await headerNow(world, { height: 1n }));
    const end = first.createdAt + TRUST_PERIOD;
    await time.increaseTo(end - 2n);
    const header = await headerNow(world, { height: 2n });
    await time.setNextBlockTimestamp(end);
    await refused(attempt(header), "LightClientExpired", 1, end);
    // It may also expire before anybody advanced the client.
    world = await restore();
    await time.increaseTo(end);
    await refused(attempt(header), "LightClientExpired", 1, end);
    world = await restore();
    await time.increaseTo(end - 2n);
    await time.setNextBlockTimestamp(end - 1n);
    await attempt(header);
  });

  describe("handovers", () => {
    let second: TestCommittee;
    beforeEach(async () => {
      second = await rotate(world);
    });

    it("LC-34: the next committee must be installed first", async () => {
      const { lightClient } = world;
      const handover = await blockOn(world, GENESIS, { height: 100n, nextCommittee: 2n });
      await refused(advance(world, first, handover), "LightClientNotInstalled", 2);
      expect((await lightClient.state()).height).to.equal(0);
      await install(world, second);
      await expect(advance(world, first, handover))
        .to.emit(lightClient, "CommitteeTookOver")
        .withArgs(2, 2, second.createdAt + TRUST_PERIOD);
      await refused(attempt(await headerNow(world, { height: 101n })), "LightClientWrongCommittee", 1, 2);
      await attempt(await headerNow(world, { height: 101n, committee: 2n }), second);
    });

    it("LC-38: the next committee is the newest one that existed in the header's L1 block", async () => {
      await install(world, second);
      const third = await nextCommittee(world);
      const created = (id: bigint) => world.stakeTable.committee(id).then(([block]) => block);
      const [two, three] = [await created(2n), await created(3n)];
      const handover = async (nextCommittee: bigint, l1Number: bigint) =>
        attempt(await headerNow(world, { height: 100n, nextCommittee, l1Number }));
      await refused(handover(2n, two - 1n), "LightClientNextCommitteeNotNewest", 2, two - 1n);
      await refused(handover(2n, three), "LightClientNextCommitteeNotNewest", 2, three);
      await refused(handover(1n, two), "LightClientNextCommitteeNotNewest", 1, two);
      await refused(handover(4n, three), "LightClientNextCommitteeNotNewest", 4, three);
      const ahead = (await currentBlock(world)) + 2n;
      await refused(handover(3n, ahead), "LightClientAnchorFromFuture", ahead, ahead - 1n);
      await handover(2n, three - 1n);
      const back = await headerNow(world, { height: 200n, committee: 2n, nextCommittee: 1n, l1Number: two - 1n });
      await refused(attempt(back, second), "LightClientNextCommitteeTooOld", 1, 2);
      const on = await headerNow(world, { height: 200n, committee: 2n, nextCommittee: 3n });
      await attempt(on, second);
      await attempt(await headerNow(world, { height: 201n, committee: 3n }), third);
    });

    it("LC-38: a handover may be skipped only if it keeps the committee", async () => {
      await install(world, second);
      await attempt(await headerNow(world, { height: 350n }));
      const beyond = await headerNow(world, { height: 401n, committee: 2n });
      await refused(attempt(beyond, second), "LightClientWrongCommittee", 2, 1);
    });
  });

  describe("certificates", () => {
    it("CERT-1: the signers need floor(2W/3) + 1, and one less is not enough", async () => {
      const [a, b, c, d] = first.members.map(({ weight }) => weight);
      expect([a, b, c, d]).to.deep.equal([65_535, 65_534, 32_767, 32_767]);
      const header = await headerNow(world, { height: 1n });
      const short = finalize(world, first, header, [0]);
      await refused(world.lightClient.advance(header, short), "LightClientCertificateInvalid", hashHeader(header));
      await world.lightClient.advance(header, finalize(world, first, header, [2, 3]));
    });

    it("CERT-1: agrees with an independent count for every set of absent members", async () => {
      await attempt(await headerNow(world, { height: 1n }));
      const header = await headerNow(world, { height: 2n });
      const total = first.members.reduce((sum, { weight }) => sum + weight, 0);
      await fc.assert(
        fc.asyncProperty(fc.subarray([0, 1, 2, 3]), async (absent) => {
          const weight = first.members.reduce((sum, member, i) => sum + (absent.includes(i) ? 0 : member.weight), 0);
          const answer = await world.lightClient.isFinal(header, finalize(world, first, header, absent));
          expect(answer).to.equal(3 * weight > 2 * total);
        }),
        { numRuns: campaignSize({ short: 4, full: 16 }) },
      );
    });

    it("CERT-3: the bitmap has exactly ceil(n / 8) bytes, and no bit at or beyond n", async () => {
      const header = await headerNow(world, { height: 1n });
      const right = finalize(world, first, header);
      for (const absent of ["0x", "0x0000", "0x10", "0x80", `0x${"00".repeat(33)}`]) {
        const wrong = { ...right, absent };
        await refused(world.lightClient.advance(header, wrong), "CertificateBitmapInvalid", absent, 4);
      }
    });

    it("CERT-2: the signature is by exactly the members that are not absent", async () => {
      const header = await headerNow(world, { height: 1n });
      const right = finalize(world, first, header);
      const invalid = [
        { ...right, absent: absentBitmap(4, [3]) },
        { ...finalize(world, first, header, [3]), absent: "0x00" },
        { ...finalize(world, first, header, [3]), absent: absentBitmap(4, [2]) },
        { ...right, signature: NO_SIGNATURE },
      ];
      for (const wrong of invalid) {
        await refused(world.lightClient.advance(header, wrong), "LightClientCertificateInvalid", hashHeader(header));
      }
    });

    it("CERT-2: the signature is bound to the domain, epoch, view, block and kind", async () => {
      const { domain } = world;
      const header = await headerNow(world, { height: 5n });
      const { epoch, viewNumber } = header;
      const vote = { epoch, viewNumber, block: hashHeader(header) };
      const digests = [
        digestOf({ ...domain, chainId: 1n }, "Finalize", vote),
        digestOf({ ...domain, verifyingContract: ZeroAddress }, "Finalize", vote),
        digestOf({ ...domain, salt: word("another genesis") }, "Finalize", vote),
        digestOf(domain, "Finalize", { ...vote, epoch: 2n }),
        digestOf(domain, "Finalize", { ...vote, viewNumber: 6n }),
        digestOf(domain, "Finalize", { ...vote, block: word("another") }),
        digestOf(domain, "Notarize", vote),
      ];
      for (const digest of digests) {
        const wrong = certify(first, digest, viewNumber);
        await refused(world.lightClient.advance(header, wrong), "LightClientCertificateInvalid");
      }
      await world.lightClient.advance(header, certify(first, digestOf(domain, "Finalize", vote), viewNumber));
    });

    it("LC-37: only a handover may become final in a later view than its own", async () => {
      const block = await headerNow(world, { height: 99n, viewNumber: 99n });
      const later = finalize(world, first, block, [], 100n);
      await refused(world.lightClient.advance(block, later), "LightClientCertificateInvalid");
      const handover = await headerNow(world, { height: 100n, viewNumber: 100n, nextCommittee: 1n });
      const earlier = finalize(world, first, handover, [], 99n);
      await refused(world.lightClient.advance(handover, earlier), "LightClientCertificateInvalid");
      await world.lightClient.advance(handover, finalize(world, first, handover, [], 123n));
    });

    it("BLS-3: the error for a malformed signature names the precompile that rejected it", async () => {
      const header = await headerNow(world, { height: 1n });
      const [, ...rest] = signatureWords(sign(first.members, word("x")));
      const signature = [word("no coordinate"), ...rest] as typeof NO_SIGNATURE;
      const wrong = { viewNumber: 1n, absent: "0x00", signature };
      await refused(world.lightClient.advance(header, wrong), "BlsPrecompileFailed", 0x0f);
    });
  });

  describe("isFinal", () => {
    it("LC-2: works for any correctly numbered block of the installed committee, and stores nothing", async () => {
      const { lightClient } = world;
      const low = await headerNow(world, { height: 3n });
      const answer = async (header: TestHeader, committee = first) => {
        const block = finalized(world, committee, { header });
        return lightClient.isFinal(block.header, block.certificate);
      };
      expect(await answer(low)).to.equal(false);
      await attempt(await headerNow(world, { height: 50n }));
      expect(await answer(low)).to.equal(true);
      expect(await answer(await headerNow(world, { height: 170n }))).to.equal(true);
      expect(await answer({ ...low, epoch: 2n })).to.equal(false);
      expect(await answer({ ...low, committee: 2n })).to.equal(false);
      expect(await lightClient.isFinal(low, finalize(world, first, low, [0, 1]))).to.equal(false);
      expect((await lightClient.state()).height).to.equal(50);
      await world.helpers.time.increaseTo(first.createdAt + TRUST_PERIOD);
      expect(await answer(low)).to.equal(false);
    });

    it("LC-42: running out of gas reverts, and never makes a valid certificate look invalid", async () => {
      await attempt(await headerNow(world, { height: 1n }));
      const header = await headerNow(world, { height: 2n });
      const certificate = finalize(world, first, header, [3]);
      const answers = new Set<boolean | undefined>();
      for (let gasLimit = 40_000; gasLimit <= 400_000; gasLimit += 5000) {
        answers.add(await world.lightClient.isFinal(header, certificate, { gasLimit }).catch(() => undefined));
      }
      expect([...answers]).to.deep.equal([undefined, true]);
    });
  });
});
