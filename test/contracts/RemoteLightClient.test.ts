import { expect } from "chai";
import { ZeroHash } from "ethers";
import fc from "fast-check";
import { before, beforeEach, describe, it } from "mocha";

import { toHash } from "../../src/base/crypto/hash.ts";
import { adoptArguments, learnArguments, proveClient } from "../../src/l1/lightClient/remoteLightClient.ts";
import { shouldAdopt, type Standing } from "../../src/protocol/lightclient/adoption.ts";
import { CommitteeId, Height } from "../../src/protocol/scalars.ts";
import { campaignSize } from "../support/campaignSize.ts";
import {
  advance,
  type Branch,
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
import { hashHeader, type TestHeader, word } from "./support/header.ts";
import { viewOf } from "./support/l1View.ts";
import {
  adopt,
  adoption,
  committeeSlot,
  deployRemote,
  learnAndInstall,
  lesson,
  note,
  type Remote,
  viewL1,
} from "./support/remote.ts";
import {
  checkpointOf,
  commitmentOf,
  DAY,
  finalize,
  LATEST,
  revertsIn,
  type TestCommittee,
  type World,
  STAKE_SETTINGS,
} from "./support/world.ts";
import vectors from "../vectors/storageProofs.json" with { type: "json" };

describe("RemoteLightClient", () => {
  let restore: () => Promise<World>;
  let world: World;
  let remote: Remote;
  let first: TestCommittee;
  let second: TestCommittee;
  /** L1's latest checkpoint, which the other chain has adopted. */
  let tip: TestBlock;

  before(async () => {
    const founded = await worldWithCommittee(await createChain());
    first = founded.first;
    second = await nextCommittee(founded.world);
    tip = await blockOn(founded.world, GENESIS, { height: 5n });
    await advance(founded.world, first, tip);
    remote = await deployRemote(founded.world);
    const view = await note(remote, await viewL1(founded.world));
    for (const committee of [first, second]) await learnAndInstall(remote, view, committee);
    await remote.client.adopt(...(await adoption(remote, view, checkpointOf(tip.header))));
    restore = await remember(founded.world);
  });

  const places = () => new Map(remote.world.places);
  let savedPlaces: ReturnType<typeof places> | undefined;

  beforeEach(async () => {
    savedPlaces ??= places();
    world = await restore();
    remote = { ...remote, world: { ...remote.world, places: new Map(savedPlaces) } };
  });

  const refused = revertsIn(() => remote.client);
  const block = (parent: Branch, fields: Partial<TestHeader> & { height: bigint }) => blockOn(world, parent, fields);
  const now = async () => BigInt(await world.helpers.time.latest());
  /** A view of the newest L1 block, noted on the other chain. */
  const look = async () => note(remote, await viewL1(world));
  const attempt = async (view: Awaited<ReturnType<typeof look>>, latest = checkpointOf(tip.header)) =>
    remote.client.adopt(...(await adoption(remote, view, latest)));

  describe("learn", () => {
    it("REMOTE-5: proves a committee of the stake table, with the L1 block that created it, once", async () => {
      const third = await nextCommittee(world);
      const { client } = remote;
      const [createdBlock, commitment] = await world.stakeTable.committee(third.id);
      const args = await lesson(remote, await look(), third.id);
      await expect(client.learn(...args))
        .to.emit(client, "CommitteeLearned")
        .withArgs(third.id, commitment);
      expect(await client.committee(third.id)).to.deep.equal([createdBlock, commitmentOf(third)]);
      await refused(client.learn(...args), "LightClientCommitteeKnown", third.id);
      expect(await client.committee(4)).to.deep.equal([0n, 0n]);
    });

    it("REMOTE-5: rejects any L1 header that the chain has not seen", async () => {
      await nextCommittee(world);
      const view = await viewL1(world);
      await refused(remote.client.learn(...(await lesson(remote, view, 3n))), "LightClientL1BlockUnknown", view.hash);
      await refused(attempt(view), "LightClientL1BlockUnknown", view.hash);
    });

    it("REMOTE-5: rejects a proof of the wrong account, the wrong slot or an absent slot", async () => {
      await nextCommittee(world);
      const { client } = remote;
      const table = await client.STAKE_TABLE();
      const invented = `0x${"ee".repeat(20)}`;
      // An L1 block in which another contract claims committee 4.
      const storage = new Map([
        [table, new Map([[committeeSlot(3n), 7n]])],
        [invented, new Map([[committeeSlot(4n), (1n << 48n) + 1n]])],
      ]);
      const view = await note(remote, viewOf(storage, 100n, await now()));
      const slot = view.slot(invented, committeeSlot(4n));
      await refused(client.learn(view.header, view.account(invented), 4n, slot), "TrieProofTraversalError");
      await refused(client.learn(view.header, view.account(table), 4n, slot), "TrieProofTraversalError");
      const other = view.slot(table, committeeSlot(3n));
      await refused(client.learn(view.header, view.account(table), 4n, other), "TrieProofTraversalError");
      await refused(client.learn(...(await lesson(remote, view, 4n))), "TrieProofTraversalError");
      await refused(client.learn(...(await lesson(remote, view, 0n))), "TrieProofTraversalError");
      await refused(client.learn(view.header, [], 3n, other), "TrieProofTraversalError");
      await refused(client.learn(view.header, view.account(table), 3n, other.slice(0, -1)), "TrieProofTraversalError");
    });
  });

  it("REMOTE-3: starts frozen, and then adopts L1's state", async () => {
    const { client, ...fresh } = await deployRemote(world);
    const made: Remote = { client, ...fresh };
    expect(await client.isFrozen()).to.equal(true);
    const view = await note(made, await viewL1(world));
    await learnAndInstall(made, view, second);
    const one = finalized(world, first, tip);
    await refused(client.advance(one.header, one.certificate), "LightClientFrozen");
    const args = await adoption(made, view, checkpointOf(tip.header));
    await refused(client.adopt(...args), "LightClientNotInstalled", 1);
    await learnAndInstall(made, view, first);
    await refused(client.adopt(args[0], args[1], args[2], GENESIS_CHECKPOINT), "LightClientWrongCheckpoint");
    await expect(client.adopt(...args))
      .to.emit(client, "CheckpointAdvanced")
      .withArgs(5, hashHeader(tip.header));

    const [own, l1] = [await client.state(), await world.lightClient.state()];
    expect(own.slice(0, 5)).to.deep.equal(l1.slice(0, 5));
    expect(await client.lastHash()).to.equal(await world.lightClient.lastHash());
    expect(await client.checkpointAt(LATEST)).to.equal(await client.lastHash());
    expect(await client.trustedFrom()).to.equal(1);
    expect(await client.isLive(DAY)).to.equal(true);
    await refused(client.adopt(...args), "LightClientNothingToAdopt");
  });

  it("REMOTE-1: follows handovers to learned committees on its own, and trusts each for 14 days", async () => {
    const { client, world: there } = remote;
    const handover = await block(tip.branch, { height: 100n, nextCommittee: 2n });
    await advance(there, first, handover);
    await advance(there, second, await block(handover.branch, { height: 101n, committee: 2n }));
    expect((await client.state()).committee).to.equal(2);
    expect((await world.lightClient.state()).committee).to.equal(1);

    const third = await nextCommittee(world);
    const next = await block(handover.branch, { height: 200n, committee: 2n, nextCommittee: 3n });
    const unknown = advance(there, second, next);
    await refused(unknown, "LightClientNextCommitteeNotNewest", 3, next.header.l1Number);
    await learnAndInstall(remote, await look(), third);
    const kept = { ...next.header, nextCommittee: 2n };
    await refused(advance(there, second, { header: kept }), "LightClientNextCommitteeNotNewest", 2, kept.l1Number);
    await advance(there, second, next);

    await world.helpers.time.increaseTo(third.createdAt + 14n * DAY);
    const late = advance(there, third, await block(next.branch, { height: 201n, committee: 3n }));
    await refused(late, "LightClientExpired", 3, third.createdAt + 14n * DAY);
  });

  it("REMOTE-2: the evidence that freezes L1's client freezes this one, and ends trust in every committee", async () => {
    const { client } = remote;
    const evidence = await forkAt(world, first, 7n);
    await expect(client.freeze(...evidence))
      .to.emit(client, "LightClientFroze")
      .withArgs(1);
    expect(await client.checkpointAt(LATEST)).to.equal(ZeroHash);
    expect(await client.frozenAt()).to.equal(await now());
    // Freezing again would extend the freeze.
    await refused(client.freeze(...evidence), "LightClientExpired", 1, 0);
    await world.lightClient.freeze(...evidence);
  });

  it("REMOTE-3: a freeze that L1 does not share can be lifted with an L1 block from exactly a day later", async () => {
    const { client } = remote;
    const before = await look();
    await client.freeze(...(await forkAt(world, first, 7n)));
    const end = (await now()) + DAY;
    await refused(attempt(before), "LightClientNothingToAdopt");
    await world.helpers.time.increaseTo(end - 1n);
    await refused(attempt(await look()), "LightClientNothingToAdopt");
    await world.helpers.time.increase(DAY);
    await refused(attempt(before), "LightClientNothingToAdopt");
    await attempt(await look());
    expect(await client.isFrozen()).to.equal(false);
    await advance(remote.world, first, await block(tip.branch, { height: 8n }));
  });

  it("REMOTE-3: adopts L1's freeze and resume, and rejects replays of older L1 state", async () => {
    const { client, world: there } = remote;
    // This block is posted here but not on L1, so the resume abandons it.
    const dropped = await block(tip.branch, { height: 9n });
    await world.helpers.time.increase(600);
    await advance(there, first, dropped);
    const working = await look();
    await world.lightClient.freeze(...(await forkAt(world, first, 7n)));
    const frozen = await look();
    await attempt(frozen, { blockHash: ZeroHash, history: ZeroHash, height: 0n });
    expect(await client.isFrozen()).to.equal(true);
    await refused(attempt(working), "LightClientNothingToAdopt");
    await refused(attempt(frozen), "LightClientNothingToAdopt");

    const third = await nextCommittee(world);
    const from = await block(tip.branch, { height: 8n });
    await world.lightClient.resume(...resumption(world, third, 2n, from, checkpointOf(tip.header)));
    await world.helpers.time.increase(4n * DAY);
    await world.lightClient.applyResume();
    await learnAndInstall(remote, await look(), third);
    await adopt(remote, world, from.header);
    for (const view of [working, frozen]) await refused(attempt(view), "LightClientNothingToAdopt");
    expect((await client.state()).slice(0, 5)).to.deep.equal((await world.lightClient.state()).slice(0, 5));
    expect(await client.trustedFrom()).to.equal(3);
    const kept = await Promise.all(Array.from({ length: 65 }, (_, position) => client.checkpointAt(position)));
    expect(new Set(kept)).to.deep.equal(new Set([ZeroHash, await client.lastHash()]));
    // The offenders' committee is no longer trusted.
    await refused(advance(there, first, dropped), "LightClientWrongCommittee", 1, 3);
  });

  it("REMOTE-3: a committee that signs a block far above its handover, for this chain alone, does not stop the client", async () => {
    const { client, world: there } = remote;
    const far = { ...(await block(tip.branch, { height: 99n })).header, height: 2n ** 40n + 1n };
    const epoch = (far.height - 1n) / 100n + 1n;
    await advance(there, first, { header: { ...far, epoch } });
    const handover = await block(tip.branch, { height: 100n, nextCommittee: 2n });
    await refused(advance(there, first, handover), "LightClientHeightNotIncreasing");
    await advance(world, first, handover);
    await adopt(remote, world, handover.header);
    const { height, committee } = await client.state();
    expect([height, committee]).to.deep.equal([100n, 2n]);
    const kept = await Promise.all(Array.from({ length: 65 }, (_, position) => client.checkpointAt(position)));
    expect(new Set(kept)).to.deep.equal(new Set([ZeroHash, await client.lastHash()]));
  });

  it("rejects certificates that were signed for another network or another L1", async () => {
    const next = await block(tip.branch, { height: 6n });
    for (const domain of [
      { ...world.domain, chainId: 5n },
      { ...world.domain, verifyingContract: `0x${"11".repeat(20)}` },
      { ...world.domain, salt: word("another genesis") },
    ]) {
      const certificate = finalize({ domain }, first, next.header);
      await refused(remote.client.advance(next.header, certificate), "LightClientCertificateInvalid");
    }
    expect(await remote.client.DOMAIN()).to.equal(await world.lightClient.DOMAIN());
    const { header, certificate } = finalized(world, first, next);
    await remote.client.advance(header, certificate);
    await world.lightClient.advance(header, certificate);
  });

  it("freezes if two of its own checkpoints are not on the same chain", async () => {
    const { client, world: there } = remote;
    await world.helpers.time.increase(600);
    const one = await block(tip.branch, { height: 6n });
    await advance(there, first, one);
    const position = ((await now()) / 600n) % 64n;
    const other = await block(tip.branch, { height: 6n, proposer: 1n });
    const high = await block(other.branch, { height: 7n });
    await advance(world, first, high);
    await adopt(remote, world, high.header);
    const [low, top] = [checkpointOf(one.header), checkpointOf(high.header)];
    const proof = historyProof(high.branch, 6n, 7n);
    await client.freezeForked(low, position, top, LATEST, hashHeader(other.header), proof);
    expect(await client.isFrozen()).to.equal(true);
  });

  it("REMOTE-3: agrees with the relayer on whether to adopt any given L1 state", async () => {
    const { client } = remote;
    const { lightClient } = world;
    const slots = await Promise.all(
      [0, 1, 2].map((slot) => world.ethers.provider.getStorage(lightClient.target, slot)),
    );
    const [state = 0n, trust = 0n] = slots.map(BigInt);
    const runs = fc.record({
      epochShift: fc.bigInt(0n, 2n),
      isFrozen: fc.boolean(),
      committee: fc.bigInt(0n, 2n),
      height: fc.bigInt(4n, 6n),
      later: fc.constantFrom(0n, DAY - 1n, DAY, DAY + 1n),
      isOwnFrozen: fc.boolean(),
    });
    const evidence = await forkAt(world, first, 7n);
    const snapshot = await world.helpers.takeSnapshot();
    const seen = new Set<boolean>();
    await fc.assert(
      fc.asyncProperty(runs, async ({ later, isOwnFrozen, epochShift, isFrozen, committee, height }) => {
        if (isOwnFrozen) await client.freeze(...evidence);
        const frozenAt = await client.frozenAt();
        const time = (isOwnFrozen ? frozenAt : await now()) + later;
        const low = (1n << 112n) - 1n;
        const changes = new Map([
          [0n, (state & ~low) | (committee << 80n) | (epochShift << 48n) | height],
          [1n, (trust & ~(0xffn << 160n)) | (BigInt(isFrozen) << 160n)],
        ]);
        const storage = new Map([[await lightClient.getAddress(), new Map([...changes, [2n, 1n]])]]);
        const view = await note(remote, viewOf(storage, 100n, time));
        const own: Standing = { epochShift: 1n, isFrozen: isOwnFrozen, committee: CommitteeId(1n), height: Height(5n) };
        const l1 = { epochShift, isFrozen, committee: CommitteeId(committee), height: Height(height), time };
        const isAdopted = shouldAdopt({ ...own, frozenAt }, l1);
        // No checkpoint matches this L1 state, so a client that would adopt it fails at the checkpoint check.
        const call = client.adopt.staticCall(...(await adoption(remote, view, GENESIS_CHECKPOINT)));
        if (!isAdopted) await refused(call, "LightClientNothingToAdopt");
        else if (isFrozen) await call;
        else await refused(call, "LightClientWrongCheckpoint");
        seen.add(isAdopted);
        await snapshot.restore();
      }),
      { seed: 1, numRuns: campaignSize({ short: 12, full: 60 }) },
    );
    expect(seen.size).to.equal(2);
  });

  it("has no function by which anyone could change or pause it", () => {
    const { client } = remote;
    const changing = client.interface.fragments.flatMap((part) =>
      "constant" in part && part.constant === false && "name" in part ? [String(part.name)] : [],
    );
    expect(changing.sort()).to.deep.equal(["adopt", "advance", "freeze", "freezeForked", "install", "learn", "note"]);
  });
});

describe("RemoteLightClient: responses from real L1 nodes", () => {
  for (const node of vectors.nodes) {
    it(`REMOTE-4, REMOTE-5: accepts the proofs of ${node.source}`, async () => {
      const { ethers } = await createChain({ initialDate: new Date(Number(node.block.timestamp) * 1_000) });
      const { stakeTable, lightClient, committee } = vectors;
      const l1Block = await ethers.deployContract("L1BlockDouble");
      const l1 = { l1Block: l1Block.target, chainId: 1, stakeTable, lightClient, unbonding: 21n * DAY };
      const client = await ethers.deployContract("RemoteLightClient", [l1, STAKE_SETTINGS]);
      const l1Hash = toHash(node.block.hash);
      await l1Block.set(l1Hash);
      await client.note();
      const ask = (method: string, [address]: readonly unknown[]): Promise<unknown> =>
        Promise.resolve(
          method === "eth_getBlockByHash" ? node.block : address === lightClient ? node.client : node.committee,
        );
      await client.learn(...(await learnArguments(ask, l1Hash, stakeTable, CommitteeId(1n))));
      const { createdBlock, commitment } = committee;
      expect(await client.committee(1)).to.deep.equal([BigInt(createdBlock), BigInt(commitment)]);

      const [header, account, slots] = adoptArguments({
        ...(await proveClient(ask, l1Hash, lightClient)),
        isFrozen: true,
      });
      const adopted = (latest: Parameters<typeof client.adopt>[3]) => client.adopt(header, account, slots, latest);
      // The proofs are valid, but the committee's keys are not installed.
      await expect(adopted(vectors.latest))
        .to.be.revertedWithCustomError(client, "LightClientNotInstalled")
        .withArgs(1);
      const other = { ...vectors.latest, height: 4 };
      await expect(adopted(other)).to.be.revertedWithCustomError(client, "LightClientWrongCheckpoint");
      const absent = node.absent.storageProof[0]?.proof ?? [];
      const learned = client.learn(header, node.absent.accountProof, 2, absent);
      await expect(learned).to.be.revertedWithCustomError(client, "RLPInvalidEncoding");
    });
  }
});
