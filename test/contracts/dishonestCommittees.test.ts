import { expect } from "chai";
import { concat, toBeHex, ZeroHash } from "ethers";
import { before, beforeEach, describe, it } from "mocha";

import type { ConfirmationVerifier } from "../../types/ethers-contracts/index.js";
import { keyPair, sign, signatureWords } from "./support/bls.ts";
import {
  advance,
  blockOn,
  finalized,
  forkAt,
  worldWithCommittee,
  GENESIS,
  GENESIS_CHECKPOINT,
  historyProof,
  nextCommittee,
  remember,
  resumption,
  type TestBlock,
} from "./support/branch.ts";
import { createChain } from "./support/chain.ts";
import { digestOf, hashHeader, word } from "./support/header.ts";
import {
  checkpointOf,
  commitmentOf,
  DAY,
  finalize,
  headerNow,
  LATEST,
  possession,
  revertsIn,
  type TestCommittee,
  type World,
} from "./support/world.ts";

/** Attacks on the light client by a dishonest quorum, or by anyone with enough gas. */
describe("attacks on the light client", () => {
  let restore: () => Promise<World>;
  let world: World;
  let verifier: ConfirmationVerifier;
  let first: TestCommittee;
  let second: TestCommittee;

  before(async () => {
    const founded = await worldWithCommittee(await createChain());
    first = founded.first;
    second = await nextCommittee(founded.world);
    verifier = await founded.world.ethers.deployContract("ConfirmationVerifier", [founded.world.lightClient.target]);
    restore = await remember(founded.world);
  });

  beforeEach(async () => {
    world = await restore();
  });

  const refused = revertsIn(() => world.lightClient);
  /** Proves a block against the checkpoint `tip`, wherever the light client stores it. */
  const prove = async (block: TestBlock, tip: TestBlock) => {
    const isTip = hashHeader(block.header) === hashHeader(tip.header);
    const history = isTip ? [] : historyProof(tip.branch, block.header.height, tip.header.height);
    const proof = { header: block.header, checkpoint: checkpointOf(tip.header), history };
    for (let position = 0n; position <= LATEST; position++) {
      const answer = await verifier.verifyBlock({ ...proof, position }).catch(() => undefined);
      if (answer !== undefined) return true;
    }
    return false;
  };
  /** The ring position of a checkpoint that was just posted. */
  const ringPosition = async () => (BigInt(await world.helpers.time.latest()) / 600n) % 64n;
  const freeze = (low: TestBlock, lowBy: TestCommittee, high: TestBlock, highBy: TestCommittee) => {
    const [at, top] = [low.header.height, high.header.height];
    const other = high.branch[Number(at)] ?? ZeroHash;
    const proof = historyProof(high.branch, at, top);
    return world.lightClient.freeze(finalized(world, lowBy, low), finalized(world, highBy, high), other, proof);
  };

  it("two blocks at one height: a proven fork stops all proofs, and the resume brings back only one branch", async () => {
    const { lightClient, helpers } = world;
    const one = await blockOn(world, GENESIS, { height: 5n });
    const other = await blockOn(world, GENESIS, { height: 5n, proposer: 1n });
    const tip = await blockOn(world, other.branch, { height: 6n });
    await advance(world, first, one);
    await helpers.time.increase(600);
    await advance(world, first, tip);
    expect([await prove(one, one), await prove(other, tip)]).to.deep.equal([true, true]);

    await freeze(one, first, tip, first);
    expect([await prove(one, one), await prove(other, tip)]).to.deep.equal([false, false]);

    const third = await nextCommittee(world);
    await lightClient.resume(...resumption(world, third, 2n, tip));
    await helpers.time.increase(4n * DAY);
    await lightClient.applyResume();
    expect([await prove(one, one), await prove(other, tip)]).to.deep.equal([false, true]);
  });

  it("a committee that signs past its own handover, and is posted first, is frozen by the two certificates", async () => {
    const handover = await blockOn(world, GENESIS, { height: 100n, nextCommittee: 2n });
    const usurper = await blockOn(world, handover.branch, { height: 101n });
    await advance(world, first, usurper);
    await refused(advance(world, first, handover), "LightClientHeightNotIncreasing");
    await freeze(handover, first, usurper, first);
    expect(await world.lightClient.isLive(DAY)).to.equal(false);
  });

  it("a committee that undoes what its predecessor finalized is frozen by one certificate of each", async () => {
    const handover = await blockOn(world, GENESIS, { height: 100n, nextCommittee: 2n });
    await advance(world, first, handover);
    const other = await blockOn(world, GENESIS, { height: 100n, nextCommittee: 2n, proposer: 1n });
    const tip = await blockOn(world, other.branch, { height: 101n, committee: 2n });
    await advance(world, second, tip);
    expect([await prove(handover, handover), await prove(other, tip)]).to.deep.equal([true, true]);
    await freeze(handover, first, tip, second);
    expect([await prove(handover, handover), await prove(other, tip)]).to.deep.equal([false, false]);
  });

  it("two conflicting checkpoints freeze the client even if the older one's committee has expired", async () => {
    const { lightClient, helpers } = world;
    const one = await blockOn(world, GENESIS, { height: 5n });
    await advance(world, first, one);
    const position = await ringPosition();
    await helpers.time.increaseTo(second.createdAt + 14n * DAY);
    const third = await nextCommittee(world);
    await lightClient.resume(...resumption(world, third, 2n, one));
    await helpers.time.increase(4n * DAY);
    await lightClient.applyResume();
    const other = await blockOn(world, GENESIS, { height: 5n, proposer: 1n });
    const tip = await blockOn(world, other.branch, { height: 6n, committee: third.id }, 2n);
    await advance(world, third, tip);
    expect([await prove(one, one), await prove(other, tip)]).to.deep.equal([true, true]);
    await refused(freeze(one, first, tip, third), "LightClientExpired", 1, 0);

    const proof = historyProof(tip.branch, 5n, 6n);
    const [low, high] = [checkpointOf(one.header), checkpointOf(tip.header)];
    const attempt = (block: string, at = position) => lightClient.freezeForked(low, at, high, LATEST, block, proof);
    await refused(attempt(hashHeader(other.header), position + 1n), "LightClientWrongCheckpoint");
    await refused(attempt(hashHeader(one.header)), "LightClientNotInHistory");
    await attempt(hashHeader(other.header));
    expect([await prove(one, one), await prove(other, tip)]).to.deep.equal([false, false]);
  });

  it("checkpoints on the same chain never freeze the client", async () => {
    const { lightClient } = world;
    const one = await blockOn(world, GENESIS, { height: 5n });
    await advance(world, first, one);
    const position = await ringPosition();
    const tip = await blockOn(world, one.branch, { height: 6n });
    await advance(world, first, tip);
    const [low, high] = [checkpointOf(one.header), checkpointOf(tip.header)];
    const attempt = (block: string) =>
      lightClient.freezeForked(low, position, high, LATEST, block, historyProof(tip.branch, 5n, 6n));
    await refused(attempt(hashHeader(one.header)), "LightClientNoFork", 5, 6);
    await refused(attempt(word("invented")), "LightClientNotInHistory");
    await refused(lightClient.freezeForked(high, LATEST, low, position, low.blockHash, []), "MerkleIndexOutOfBounds");
    await refused(lightClient.freezeForked(high, LATEST, high, LATEST, low.blockHash, []), "MerkleIndexOutOfBounds");
  });

  it("a freeze is not repeated after the resume, with the same evidence or a late copy of the fork", async () => {
    const { lightClient, helpers } = world;
    const fork = await forkAt(world, first, 5n);
    await lightClient.freeze(...fork);
    const third = await nextCommittee(world);
    const from = await blockOn(world, GENESIS, { height: 9n });
    await lightClient.resume(...resumption(world, third, 2n, from, GENESIS_CHECKPOINT));
    await helpers.time.increase(4n * DAY);
    await lightClient.applyResume();
    await refused(lightClient.freeze(...fork), "LightClientExpired", 1, 0);
    // Votes by the current committee for pre-resume epochs do not freeze it either.
    await refused(lightClient.freeze(...(await forkAt(world, third, 5n))), "LightClientMisnumbered", 5, 1, 0);
    const [{ header, certificate }] = fork;
    await refused(lightClient.advance(header, certificate), "LightClientWrongCommittee");
  });

  describe("resumes", () => {
    let third: TestCommittee;
    let fourth: TestCommittee;
    let last: TestBlock;
    let ours: TestBlock;
    let theirs: TestBlock;

    beforeEach(async () => {
      last = await blockOn(world, GENESIS, { height: 5n });
      await advance(world, first, last);
      await world.lightClient.freeze(...(await forkAt(world, first, 5n)));
      third = await nextCommittee(world);
      fourth = await nextCommittee(world);
      ours = await blockOn(world, last.branch, { height: 7n });
      theirs = await blockOn(world, last.branch, { height: 6n, proposer: 1n });
    });

    const resume = (committee: TestCommittee, epoch: bigint, from: TestBlock) =>
      world.lightClient.resume(...resumption(world, committee, epoch, from, checkpointOf(last.header)));

    it("an early resume by a committee with offenders is permanently replaced by the next committee's", async () => {
      const { lightClient, helpers } = world;
      await resume(third, 60_000n, theirs);
      await refused(lightClient.applyResume(), "LightClientResumeNotDue");
      await resume(fourth, 2n, ours);
      await refused(resume(third, 65_000n, theirs), "LightClientResumeSuperseded", 4, 2);
      await helpers.time.increase(4n * DAY);
      await lightClient.applyResume();
      expect([await prove(ours, ours), await prove(theirs, theirs)]).to.deep.equal([true, false]);
    });

    it("replaying old resumes does not keep the client halted", async () => {
      const { lightClient, helpers } = world;
      await resume(third, 2n, ours);
      const due = (await lightClient.pendingResume()).applicableAt;
      await helpers.time.increase(3n * DAY);
      await refused(resume(third, 2n, ours), "LightClientResumeSuperseded", 3, 2);
      // An attacker held back this certificate for the same block and epoch.
      await resume(fourth, 2n, ours);
      await refused(resume(third, 2n, ours), "LightClientResumeSuperseded", 4, 2);
      await helpers.time.increaseTo(due);
      await lightClient.applyResume();
      await refused(resume(fourth, 2n, ours), "LightClientStillTrusted");
    });

    it("the next committee may confirm the same resume, and nobody is slashed for it", async () => {
      const statement = (committee: bigint, blockHash: string) => ({ kind: 3, epoch: 2, number: committee, blockHash });
      const member = keyPair("validator 0");
      const attempt = (first_: ReturnType<typeof statement>, second_: ReturnType<typeof statement>) => {
        const digests = [first_, second_].map(({ number, blockHash }) =>
          digestOf(world.domain, "Resume", { epoch: 2n, block: blockHash, committee: number }),
        );
        const [one = "", two = ""] = digests;
        const signature = signatureWords(sign([member], one).add(sign([member], two)));
        const lists = { both: member.packed, onlyFirst: "0x", onlySecond: "0x" };
        return world.slasher.slash({ first: first_, second: second_, ...lists, signature });
      };
      const block = hashHeader(ours.header);
      await expect(attempt(statement(3n, block), statement(4n, block))).to.be.revertedWithCustomError(
        world.slasher,
        "SlasherNoOffence",
      );
      await attempt(statement(3n, hashHeader(theirs.header)), statement(4n, block));
    });
  });

  it("an invented committee may have a file, but its certificates are rejected", async () => {
    const { lightClient, stakeTable } = world;
    const members = ["a", "b", "c", "d"].map((name, index) => ({ ...keyPair(name), id: index + 1, weight: 65_535 }));
    const encoded = concat(members.map(({ id, weight, hash }) => concat([toBeHex(id, 4), toBeHex(weight, 2), hash])));
    const { createdAt } = first;
    const keys = concat(members.map(({ packed }) => packed));
    await lightClient.install(createdAt, encoded, keys, [], "0x0000000100020003");
    for (const id of [1n, 2n, 3n]) {
      const invented = { id, createdAt, encoded, members };
      const header = await headerNow(world, { height: 1n, committee: id });
      await refused(
        lightClient.advance(header, finalize(world, invented, header)),
        id === 1n ? "LightClientCertificateInvalid" : "LightClientWrongCommittee",
      );
      await refused(
        lightClient.freeze(...(await forkAt(world, invented, 1n))),
        id === 3n ? "LightClientNotInstalled" : "LightClientCertificateInvalid",
      );
    }
    expect(await stakeTable.committeeCount()).to.equal(2);
  });

  it("a checked key cannot be replaced: nobody can run a file, and a new key waits for the next committee", async () => {
    const { lightClient, ethers, operator, stakeTable } = world;
    // If executed, this creation time would decode as CALLER, SELFDESTRUCT.
    const createdAt = 0x33ff00000000n;
    const { hash, packed } = keyPair("a");
    const encoded = concat([toBeHex(1, 4), toBeHex(1, 2), hash]);
    await lightClient.install(createdAt, encoded, packed, [], "0x0000");
    const file = await lightClient.fileOf(commitmentOf({ createdAt, encoded }));
    await operator.sendTransaction({ to: file, value: 1n });
    expect(await ethers.provider.getBalance(file)).to.equal(1n);
    expect(await ethers.provider.getCode(file)).to.include(packed.slice(2));

    const next = keyPair("a new key");
    await stakeTable.setKey(1, next.packed, possession(world, next, operator.address));
    await advance(world, first, { header: await headerNow(world, { height: 1n }) });
    const members = first.members.map((member) => (member.id === 1 ? { ...member, ...next } : member));
    const header = await headerNow(world, { height: 2n });
    const attempt = lightClient.advance(header, finalize(world, { ...first, members }, header));
    await refused(attempt, "LightClientCertificateInvalid");
  });

  it("a committee that refuses to hand over expires 14 days after its creation", async () => {
    const { lightClient, helpers, stakeTable } = world;
    const stay = await headerNow(world, { height: 100n, nextCommittee: 1n });
    await refused(advance(world, first, { header: stay }), "LightClientNextCommitteeNotNewest", 1, stay.l1Number);
    // An old L1 anchor keeps the committee in office, but only until it expires, whatever it signs.
    const [created] = await stakeTable.committee(1n);
    await advance(world, first, { header: { ...stay, l1Number: created } });
    const end = first.createdAt + 14n * DAY;
    await helpers.time.increaseTo(end);
    const more = await headerNow(world, { height: 200n, nextCommittee: 1n, l1Number: created });
    await refused(advance(world, first, { header: more }), "LightClientExpired", 1, end);
    const last = { header: { ...stay, l1Number: created }, branch: [] };
    const third = await nextCommittee(world);
    await lightClient.resume(...resumption(world, third, 3n, last));
  });

  it("trust ends a day after a third of the members were slashed, since they have nothing left to lose", async () => {
    const { lightClient, helpers, slasher, domain } = world;
    const offenders = first.members.slice(0, 2);
    const statement = (name: string) => ({ kind: 0, epoch: 1, number: 1, blockHash: word(name) });
    const [one = "", two = ""] = ["a", "b"].map((name) =>
      digestOf(domain, "Notarize", { epoch: 1n, viewNumber: 1n, block: word(name) }),
    );
    await slasher.slash({
      first: statement("a"),
      second: statement("b"),
      both: concat(offenders.map(({ packed }) => packed)),
      onlyFirst: "0x",
      onlySecond: "0x",
      signature: signatureWords(sign(offenders, one).add(sign(offenders, two))),
    });
    await advance(world, first, { header: await headerNow(world, { height: 1n }) });
    await helpers.time.increase(DAY + 1n);
    await lightClient.freezeSlashed(first.createdAt, first.encoded);
    await refused(advance(world, first, { header: await headerNow(world, { height: 2n }) }), "LightClientFrozen");
  });
});
