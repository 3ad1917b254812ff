import { expect } from "chai";
import { ZeroHash } from "ethers";
import { before, beforeEach, describe, it } from "mocha";

import { sign, signatureWords } from "../support/bls.ts";
import {
  advance,
  type Branch,
  blockOn,
  finalized,
  worldWithCommittee,
  GENESIS,
  historyProof,
  nextCommittee,
  remember,
  type TestBlock,
} from "../support/branch.ts";
import { createChain } from "../support/chain.ts";
import { digestOf, type TestHeader, word } from "../support/header.ts";
import { certify, DAY, finalize, LATEST, revertsIn, type TestCommittee, type World } from "../support/world.ts";

describe("L1LightClient: freeze", () => {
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

  const refused = revertsIn(() => world.lightClient);
  const block = (parent: Branch, fields: Partial<TestHeader> & { height: bigint }) => blockOn(world, parent, fields);

  const final = (made: TestBlock) => finalized(world, made.header.committee === 1n ? first : second, made);

  /** Builds the arguments of `freeze`. The ancestor at the lower height comes from the higher block's branch. */
  function evidence(lower: TestBlock, higher: TestBlock, [low, high] = [final(lower), final(higher)]) {
    const [at, top] = [lower.header.height, higher.header.height];
    const [other, proof] = at < top ? [higher.branch[Number(at)], historyProof(higher.branch, at, top)] : [];
    return [low, high, other ?? ZeroHash, proof ?? []] as const;
  }
  const freeze = (lower: TestBlock, higher: TestBlock) => world.lightClient.freeze(...evidence(lower, higher));

  describe("FINAL-1: two finalizations contradict each other", () => {
    async function expectFreeze(lower: TestBlock, higher: TestBlock): Promise<void> {
      const { lightClient } = world;
      expect(await lightClient.isFrozen()).to.equal(false);
      await expect(freeze(lower, higher)).to.emit(lightClient, "LightClientFroze").withArgs(0);
      expect(await lightClient.isFrozen()).to.equal(true);
      const { header, certificate } = final(lower);
      await refused(lightClient.advance(header, certificate), "LightClientFrozen");
    }

    it("if they are for different blocks at the same height", async () => {
      const one = await block(GENESIS, { height: 5n });
      const other = await block(GENESIS, { height: 5n, proposer: 1n });
      await expectFreeze(one, other);
    });

    it("if the higher block has a different ancestor at the lower block's height", async () => {
      const one = await block(GENESIS, { height: 5n });
      const other = await block(GENESIS, { height: 5n, proposer: 1n });
      await expectFreeze(one, await block(other.branch, { height: 17n }));
    });

    it("if a committee finalizes a block above its handover to another one, even on top of it", async () => {
      const handover = await block(GENESIS, { height: 100n, nextCommittee: 2n });
      await expectFreeze(handover, await block(handover.branch, { height: 101n }));
    });

    it("if the next committee does not build on its predecessor's branch", async () => {
      const handover = await block(GENESIS, { height: 100n, nextCommittee: 2n });
      const other = await block(GENESIS, { height: 100n, nextCommittee: 2n, proposer: 1n });
      await expectFreeze(handover, await block(other.branch, { height: 101n, committee: 2n }));
    });
  });

  it("FINAL-1: blocks on the same chain never freeze the client, in any order", async () => {
    const chain: TestBlock[] = [];
    let tip = GENESIS;
    for (const fields of [
      { height: 5n },
      { height: 100n, nextCommittee: 1n },
      { height: 101n },
      { height: 200n, nextCommittee: 2n },
      { height: 201n, committee: 2n },
    ]) {
      const made = await block(tip, fields);
      chain.push(made);
      tip = made.branch;
    }
    const finalizations = chain.map(final);
    for (const [i, lower] of chain.entries()) {
      for (const [j, higher] of chain.entries()) {
        const [low = final(lower), high = final(higher)] = [finalizations[i], finalizations[j]];
        const attempt = world.lightClient.freeze.staticCall(...evidence(lower, higher, [low, high]));
        await refused(attempt, "LightClientNoFork", lower.header.height, higher.header.height);
      }
    }
  });

  it("FINAL-1: requires a proof of the ancestor, and two final, correctly numbered blocks", async () => {
    const { lightClient, domain } = world;
    const one = await block(GENESIS, { height: 5n });
    const high = await block(one.branch, { height: 7n });
    const [lower, higher] = [finalized(world, first, one), finalized(world, first, high)];
    const proof = historyProof(high.branch, 5n, 7n);
    await refused(lightClient.freeze(lower, higher, word("invented"), proof), "LightClientNotInHistory");

    const other = await block(GENESIS, { height: 5n, proposer: 1n });
    const few = { header: other.header, certificate: finalize(world, first, other.header, [0, 1]) };
    await refused(lightClient.freeze(lower, few, ZeroHash, []), "LightClientCertificateInvalid");
    await refused(lightClient.freeze(few, lower, ZeroHash, []), "LightClientCertificateInvalid");
    const vote = { epoch: 1n, viewNumber: 5n, block: other.branch[5] };
    const notarized = certify(first, digestOf(domain, "Notarize", vote), 5n);
    const { header } = other;
    const attempt = lightClient.freeze(lower, { header, certificate: notarized }, ZeroHash, []);
    await refused(attempt, "LightClientCertificateInvalid");
    await refused(freeze(one, await block(GENESIS, { height: 5n, epoch: 2n })), "LightClientMisnumbered", 5, 2, 0);
  });

  it("FINAL-1: requires both committees to be trusted", async () => {
    const one = await block(GENESIS, { height: 5n });
    const other = await block(GENESIS, { height: 5n, proposer: 1n });
    const successor = await block(GENESIS, { height: 5n, committee: 2n });
    const end = first.createdAt + 14n * DAY;
    await world.helpers.time.increaseTo(end);
    await refused(freeze(one, other), "LightClientExpired", 1, end);
    await refused(freeze(successor, one), "LightClientExpired", 1, end);
  });

  it("FINAL-2: deletes all checkpoints but the last hash, and ends trust in every committee", async () => {
    const { lightClient, helpers } = world;
    await advance(world, first, await block(GENESIS, { height: 1n }));
    await helpers.time.increase(600);
    const one = await block(GENESIS, { height: 5n });
    await advance(world, first, one);
    const last = await lightClient.lastHash();
    const positions = Array.from({ length: 65 }, (_, position) => position);
    const kept = () => Promise.all(positions.map((position) => lightClient.checkpointAt(position)));
    expect((await kept()).filter((hash) => hash !== ZeroHash).length).to.equal(3);
    expect(await lightClient.checkpointAt(LATEST)).to.equal(last);

    await freeze(one, await block(GENESIS, { height: 5n, proposer: 1n }));
    expect((await kept()).filter((hash) => hash !== ZeroHash)).to.deep.equal([]);
    expect(await lightClient.lastHash()).to.equal(last);
    expect(await lightClient.trustedFrom()).to.equal(3);
    expect(await lightClient.isLive(2n ** 40n)).to.equal(false);
    const next = finalized(world, first, await block(one.branch, { height: 6n }));
    expect(await lightClient.isFinal(next.header, next.certificate)).to.equal(false);
    await refused(lightClient.advance(next.header, next.certificate), "LightClientFrozen");
    await refused(freeze(one, await block(GENESIS, { height: 5n, proposer: 1n })), "LightClientExpired", 1, 0);
  });

  describe("FINAL-6: freezeSlashed", () => {
    /** Slashes a member for two votes in one view. */
    async function slash(index: number) {
      const member = first.members[index];
      if (member === undefined) throw new Error("no such member");
      const round = { epoch: 1n, viewNumber: 1n };
      const digests = ["a", "b"].map((name) =>
        digestOf(world.domain, "Notarize", { ...round, block: word(`${name} ${String(index)}`) }),
      );
      const [one = ZeroHash, two = ZeroHash] = digests;
      const statement = (name: string) => ({
        kind: 0,
        epoch: 1,
        number: 1,
        blockHash: word(`${name} ${String(index)}`),
      });
      await world.slasher.slash({
        first: statement("a"),
        second: statement("b"),
        both: member.packed,
        onlyFirst: "0x",
        onlySecond: "0x",
        signature: signatureWords(sign([member], one).add(sign([member], two))),
      });
    }

    it("freezes the client once a third of its committee was slashed more than a day ago", async () => {
      const { lightClient, helpers } = world;
      await slash(0);
      await slash(1);
      const slashedAt = BigInt(await helpers.time.latest());
      await helpers.time.setNextBlockTimestamp(slashedAt + DAY);
      const call = () => lightClient.freezeSlashed(first.createdAt, first.encoded);
      // One of the four members was slashed a second earlier, and already counts.
      await refused(call(), "LightClientTooFewSlashed", 65_535, 4 * 65_535);
      await helpers.time.setNextBlockTimestamp(slashedAt + DAY + 1n);
      // The freeze applies to the first committee even though the client has never advanced.
      await expect(call()).to.emit(lightClient, "LightClientFroze").withArgs(1);
      await refused(call(), "LightClientFrozen");
    });

    it("accepts only the installed committee's members, and only while it is trusted", async () => {
      const { lightClient, helpers } = world;
      await slash(0);
      await slash(1);
      await helpers.time.increase(2n * DAY);
      const { createdAt, encoded } = first;
      await refused(lightClient.freezeSlashed(createdAt + 1n, encoded), "LightClientWrongMembers");
      await refused(lightClient.freezeSlashed(second.createdAt, second.encoded), "LightClientWrongMembers");
      await helpers.time.increaseTo(createdAt + 14n * DAY);
      await refused(lightClient.freezeSlashed(createdAt, encoded), "LightClientExpired", 1, createdAt + 14n * DAY);
    });
  });
});
