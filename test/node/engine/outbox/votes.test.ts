import { describe, expect, it } from "vitest";

import type { Event } from "../../../../src/protocol/consensus/input.ts";

import { expectPresent } from "../../../../src/base/runtime/assert.ts";
import { silentLogger } from "../../../../src/base/runtime/logger.ts";
import { SIGNING_MAX, Votes } from "../../../../src/node/engine/outbox/votes.ts";
import { openPayload } from "../../../../src/node/mempool/openPayload.ts";
import type { Message } from "../../../../src/node/mesh/message.ts";
import type { PeerId } from "../../../../src/node/network/transport.ts";
import { shardsFor } from "../../../../src/protocol/dispersal/dispersal.ts";
import * as Genesis from "../../../../src/protocol/Genesis.ts";
import * as Header from "../../../../src/protocol/Header.ts";
import { View } from "../../../../src/protocol/scalars.ts";
import * as Vote from "../../../../src/protocol/Vote.ts";
import { fakeBls } from "../../../support/fakeBls.ts";
import { config, domain, epoch, membersFrom, peerOf, secrets } from "../support/fourMembers.ts";
import { openPayloads, type OpenPayloads } from "../support/openPayloads.ts";
import { plainSigner } from "../support/plainSigner.ts";
import { leaderIn, proposedBlock, type ProposedBlock } from "../support/signedChain.ts";

const SEAT = leaderIn(1n);
const OTHERS = [0, 1, 2, 3].filter((seat) => seat !== SEAT);
const genesis = Genesis.header(config);

interface SetUp extends OpenPayloads {
  readonly votes: Votes;
  readonly signed: Vote.Vote[];
  readonly sent: [PeerId, Message][];
  readonly events: Event[];
  readonly faults: unknown[];
  /** Controls the behaviour of the disk and the signer. */
  readonly world: { sync: () => Promise<void>; isRunning: boolean; refuses: boolean };
}

async function setUp(inlineBytesMax = 0): Promise<SetUp> {
  const members = membersFrom(SEAT);
  const payloads = await openPayloads({ members, inlineBytesMax });
  const [signed, sent, events, faults]: [Vote.Vote[], [PeerId, Message][], Event[], unknown[]] = [[], [], [], []];
  const world = { sync: () => Promise.resolve(), isRunning: true, refuses: false };
  const signer = plainSigner(fakeBls, expectPresent(secrets[SEAT], "a secret"), domain);
  const votes = new Votes({
    clock: payloads.clock,
    logger: silentLogger,
    members,
    bls: fakeBls,
    payloads: payloads.keeper,
    signer: {
      sign: async (vote) => {
        if (vote.kind !== "resume") signed.push(vote);
        return world.refuses ? { ok: false, refusal: { code: "awaits-peers" } } : signer.sign(vote);
      },
    },
    voteLog: { sync: () => world.sync() },
    mesh: {
      send: (to, message) => {
        sent.push([to, message]);
        return true;
      },
      sendToAll: (peers, message) => {
        for (const peer of peers) if (peer !== peerOf(SEAT)) sent.push([peer, message]);
      },
    },
    driver: {
      isRunning: () => world.isRunning,
      feed: (event) => events.push(event),
      fail: (error) => faults.push(error),
    },
  });
  return { ...payloads, votes, signed, sent, events, faults, world };
}

const nullify = (view: bigint): Vote.Vote => Vote.nullify(epoch, View(view));

describe("Votes", () => {
  it("SAFE-1: sends votes in order, once all earlier records are on disk", async () => {
    const { votes, signed, sent, events, world } = await setUp();
    votes.sign(nullify(9n));
    await votes.settled();
    signed.length = sent.length = events.length = 0;
    let resolve = (): void => undefined;
    world.sync = () => new Promise((synced) => (resolve = synced));
    votes.sign(nullify(1n));
    world.sync = () => Promise.resolve();
    votes.sign(nullify(2n));
    await new Promise((then) => setImmediate(then));
    expect([signed, sent, events]).toEqual([[nullify(1n)], [], []]);
    resolve();
    await votes.settled();
    expect(signed).toEqual([nullify(1n), nullify(2n)]);
    expect(sent.map(([to]) => to)).toEqual([...OTHERS, ...OTHERS].map(peerOf));
    expect(events).toMatchObject([{ type: "vote", from: "self" }, { type: "vote", from: "self" }]); // prettier-ignore
  });

  it("SAFE-1: signs finalize only once the certificate is on disk, so that the view can end after a crash", async () => {
    const { votes, signed, world } = await setUp();
    votes.sign(nullify(1n));
    await votes.settled();
    let resolve = (): void => undefined;
    world.sync = () => new Promise((synced) => (resolve = synced));
    const finalize = Vote.finalize(epoch, View(2n), Header.hash(genesis));
    votes.sign(finalize);
    await new Promise((then) => setImmediate(then));
    expect(signed).toEqual([nullify(1n)]);
    resolve();
    await votes.settled();
    expect(signed).toEqual([nullify(1n), finalize]);
  });

  it("SAFE-1: sends nothing if the disk fails or the epoch has ended", async () => {
    const { votes, sent, faults, world } = await setUp();
    const gone = new Error("the disk is gone");
    world.sync = () => Promise.reject(gone);
    votes.sign(nullify(1n));
    await votes.settled();
    world.sync = () => Promise.resolve();
    votes.sign(nullify(2n));
    world.isRunning = false;
    await votes.settled();
    expect([sent, faults]).toEqual([[], [gone]]);
  });

  it("VIEW-5: rebroadcasts a repeated vote without signing it again", async () => {
    const { votes, signed, sent, events } = await setUp();
    for (let time = 0; time < 2; time++) {
      votes.sign(nullify(1n));
      await votes.settled();
    }
    expect([signed.length, sent.length, events.length]).toEqual([1, 2 * OTHERS.length, 1]);
  });

  it("SIGN-2: skips a vote that the signer refuses, and continues", async () => {
    const { votes, sent, world } = await setUp();
    world.refuses = true;
    votes.sign(nullify(1n));
    await votes.settled();
    expect(sent).toEqual([]);
    world.refuses = false;
    votes.sign(nullify(2n));
    await votes.settled();
    expect(sent).toHaveLength(OTHERS.length);
  });

  it("limits the number of votes waiting for the signer", async () => {
    const { votes, signed } = await setUp();
    for (let view = 1; view <= SIGNING_MAX + 1; view++) votes.sign(nullify(BigInt(view)));
    await votes.settled();
    expect(signed).toHaveLength(SIGNING_MAX);
  });
});

describe("proposals", () => {
  async function propose({ votes, keeper }: SetUp, built: ProposedBlock, view = 1n): Promise<void> {
    const { header, dispersal, payload } = built;
    const opened = expectPresent(openPayload(payload, header.namespaces, config.limits), "a good payload");
    keeper.keepBuilt(header, header.viewNumber, dispersal, opened);
    votes.propose({ type: "propose", epoch, view: View(view), parentView: View(0n), header });
    await votes.settled();
  }

  it("DA-8: a small payload is sent whole, and votes for it carry no shards", async () => {
    const set = await setUp(config.inlineTotalBytesMax);
    const built = proposedBlock(100);
    await propose(set, built);
    const { proposal, payload, block } = built;
    const message = { type: "proposal", proposal, body: { kind: "whole", payload } };
    expect(set.sent).toEqual(OTHERS.map((seat) => [peerOf(seat), message]));
    expect(set.keeper.shardsOf(block, OTHERS[0] ?? 0)).toBeUndefined();
  });

  it("DA-8: for a large payload, each member gets its own shards, and the leader's arrive with its vote", async () => {
    const set = await setUp(config.inlineTotalBytesMax);
    const built = proposedBlock(5_000);
    await propose(set, built);
    const { proposal, dispersal, block } = built;
    const vote = Vote.notarize(epoch, View(1n), block);
    const signed = { vote, signer: SEAT, signature: proposal.signature };
    expect(set.sent).toEqual([
      ...OTHERS.map((seat) => {
        const body = { kind: "shards", shards: shardsFor(dispersal, seat) };
        return [peerOf(seat), { type: "proposal", proposal, body }];
      }),
      ...OTHERS.map((seat) => [peerOf(seat), { type: "vote", signed, shards: shardsFor(dispersal, SEAT) }]),
    ]);
  });

  it("DA-8: a vote carries no shards to the leader that built the block, unless it is proposed again", async () => {
    const { votes, keeper, sent } = await setUp();
    const { header: own, dispersal } = proposedBlock(5_000);
    const [proposer = 0] = OTHERS;
    const header = { ...own, proposer };
    const block = Header.hash(header);
    keeper.learn(header, View(1n));
    keeper.takeShards(block, SEAT, shardsFor(dispersal, SEAT));
    for (const view of [1n, 2n]) {
      votes.sign(Vote.notarize(epoch, View(view), block));
      await votes.settled();
      const carried = sent.splice(0).map(([to, message]) => [to, message.type === "vote" && "shards" in message]);
      expect(carried).toEqual(OTHERS.map((seat) => [peerOf(seat), view === 2n || seat !== proposer]));
    }
  });

  it("HAND-2: a re-proposed block needs no payload, because its voters have already certified it", async () => {
    const set = await setUp(config.inlineTotalBytesMax);
    await propose(set, proposedBlock(100), 3n);
    expect(set.sent.map(([, message]) => message.type === "proposal" && message.body.kind)).toContain("none");
  });

  it("certification starts once this node's vote has been sent", async () => {
    const { votes, keeper, clock, chain } = await setUp();
    const { header, block, payload } = proposedBlock(100);
    keeper.learn(header, View(1n));
    keeper.takeWhole(block, payload, true);
    votes.sign(Vote.notarize(epoch, View(1n), block));
    await votes.settled();
    expect(chain.saving(block)).toBeUndefined();
    clock.advance(0);
    expect(chain.saving(block)).toBeDefined();
  });
});
