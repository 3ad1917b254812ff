import { describe, expect, it } from "vitest";

import { keccakHash } from "../../../../src/base/crypto/hash.ts";
import { Inbox } from "../../../../src/node/engine/inbox/inbox.ts";
import type { PayloadKeeper } from "../../../../src/node/engine/payloads.ts";
import type { EpochMessage } from "../../../../src/node/mesh/message.ts";
import type { Certificate } from "../../../../src/protocol/Certificate.ts";
import { createContext } from "../../../../src/protocol/consensus/context.ts";
import type { Event } from "../../../../src/protocol/consensus/input.ts";
import { initial } from "../../../../src/protocol/consensus/state.ts";
import { step } from "../../../../src/protocol/consensus/step.ts";
import { shardsFor } from "../../../../src/protocol/dispersal/dispersal.ts";
import * as Genesis from "../../../../src/protocol/Genesis.ts";
import * as Header from "../../../../src/protocol/Header.ts";
import * as History from "../../../../src/protocol/History.ts";
import { CommitteeId, Epoch, GENESIS_HEIGHT, View } from "../../../../src/protocol/scalars.ts";
import * as Vote from "../../../../src/protocol/Vote.ts";
import { fakeBls } from "../../../support/fakeBls.ts";
import { committeeOf } from "../support/fixedL1.ts";
import { committee, config, domain, epoch, members, membersFrom, peerOf, signedBy } from "../support/fourMembers.ts";
import { openPayloads } from "../support/openPayloads.ts";
import { certify, chainOf, finalize, leaderIn, proposedBlock } from "../support/signedChain.ts";

const genesis = Genesis.header(config);
const OWN_SEAT = (leaderIn(1n) + 1) % 4;
const LEADER = leaderIn(1n);
const OTHER = (leaderIn(1n) + 2) % 4;

interface SetUp {
  readonly inbox: Inbox;
  readonly payloads: PayloadKeeper;
  /** The inputs that consensus received, in order, except for `start`. */
  readonly events: Event[];
  readonly penalties: string[];
  /** Certificates that were compared with the archive. */
  readonly late: Certificate[];
  /** Verified votes, with the seats that signed them. */
  readonly signed: [Vote.Vote, number[]][];
  readonly hear: (message: EpochMessage, seat: number) => void;
}

/** An inbox that feeds real consensus, in view 1 after genesis. */
async function setUp(given = committee): Promise<SetUp> {
  const own = membersFrom(OWN_SEAT, given);
  const context = createContext({ epoch, above: GENESIS_HEIGHT, committee: given, seat: OWN_SEAT, config });
  const history = History.append(History.EMPTY, Header.hash(genesis));
  const { keeper: payloads } = await openPayloads({ members: own });
  const events: Event[] = [];
  const penalties: string[] = [];
  const late: Certificate[] = [];
  const signed: [Vote.Vote, number[]][] = [];
  let state = initial(context, { header: genesis, history, certificate: undefined });
  const feed = (event: Event): void => {
    events.push(event);
    state = step(context, state, { ...event, nowMs: 0 }).state;
  };
  const inbox = new Inbox({
    members: own,
    domain,
    bls: fakeBls,
    payloads,
    context,
    driver: {
      get state() {
        return state;
      },
      feed,
    },
    inlineBytesMax: config.inlineTotalBytesMax,
    mesh: {
      penalize: (_, offence, why) => penalties.push(`${offence}: ${why}`),
      blame: (_, error) => {
        throw error;
      },
    },
    proposed: () => undefined,
    keys: {
      observe: (vote, keys) => {
        signed.push([vote, keys.map((key) => given.members.findIndex((member) => member.key === key))]);
        return Promise.resolve();
      },
    },
    forks: { compare: (_, certificate) => late.push(certificate) },
  });
  feed({ type: "start" });
  events.length = 0;
  const hear = (message: EpochMessage, seat: number): void => {
    inbox.receive(peerOf(seat), message);
  };
  return { inbox, payloads, events, penalties, late, signed, hear };
}

const nullify = Vote.nullify(epoch, View(1n));

function vote(seat: number, of: Vote.Vote = nullify): EpochMessage {
  return { type: "vote", signed: signedBy(seat, of) };
}

describe("votes", () => {
  it("VOTE-1: are accepted only over the voter's own connection", async () => {
    const { hear, events, penalties } = await setUp();
    hear(vote(0), 1);
    expect([events, penalties]).toEqual([[], ["invalid-message: vote-of-another"]]);
    hear(vote(0), 0);
    expect(events).toMatchObject([{ type: "vote", from: peerOf(0) }]);
  });

  it("VOTE-1: ignores votes from a peer without a seat, but does not penalize it, as it may be a member ahead of L1", async () => {
    const { hear, events, penalties } = await setUp();
    hear(vote(0), 50);
    expect([events, penalties]).toEqual([[], []]);
  });

  it("VOTE-1: accepts votes from two seats that share a transport key", async () => {
    const shared = members.map((member) => ({ ...member, transportKey: new Uint8Array(32).fill(9) }));
    const { hear, events, penalties } = await setUp(committeeOf(shared));
    for (const seat of [0, 1]) hear(vote(seat), 8);
    expect([events.length, penalties]).toEqual([2, []]);
  });

  it("DA-3: penalizes a vote with an invalid shard, but still counts it", async () => {
    const { hear, payloads, events, penalties } = await setUp();
    const { header, block, dispersal } = proposedBlock(5_000);
    payloads.learn(header, View(1n));
    const signed = signedBy(OTHER, Vote.notarize(epoch, View(1n), block));
    hear({ type: "vote", signed, shards: { ...shardsFor(dispersal, OTHER), payloadLengthBytes: 5_001 } }, OTHER);
    expect([events.length, penalties]).toEqual([1, ["invalid-message: shard-length"]]);
  });
});

describe("proposals", () => {
  const { proposal, payload, block, dispersal } = proposedBlock(100);

  it("LIMIT-3: are accepted from the leader's connection, or without a payload in a response", async () => {
    const { hear, inbox, payloads, events, penalties } = await setUp();
    hear({ type: "proposal", proposal, body: { kind: "whole", payload } }, OTHER);
    expect([events, payloads.heldBlocks, penalties]).toEqual([[], 0, ["invalid-message: proposal-of-another"]]);
    inbox.takeView(peerOf(OTHER), { kind: "view", certificates: [], proposal });
    expect(events).toMatchObject([{ type: "proposal", from: peerOf(OTHER) }]);
    expect(payloads.holdsOwnShards(block)).toBe(false);
    hear({ type: "proposal", proposal, body: { kind: "whole", payload } }, LEADER);
    expect([events.length, payloads.holdsOwnShards(block), penalties.length]).toEqual([1, true, 1]);
  });

  it("LIMIT-3: an oversized inline payload is ignored, and its sender is penalized", async () => {
    const { hear, payloads, penalties } = await setUp();
    const long = proposedBlock(config.inlineTotalBytesMax);
    hear({ type: "proposal", proposal: long.proposal, body: { kind: "whole", payload: long.payload } }, LEADER);
    expect([payloads.holdsOwnShards(long.block), penalties]).toEqual([false, ["invalid-message: payload"]]);
  });

  it("DA-5: a repeated proposal delivers lost shards", async () => {
    const { hear, payloads, events, penalties } = await setUp();
    hear({ type: "proposal", proposal, body: { kind: "none" } }, LEADER);
    expect(payloads.holdsOwnShards(block)).toBe(false);
    hear({ type: "proposal", proposal, body: { kind: "shards", shards: shardsFor(dispersal, OWN_SEAT) } }, LEADER);
    expect([events.length, payloads.holdsOwnShards(block), penalties]).toEqual([1, true, []]);
  });

  const forged = { ...proposal, signature: signedBy(OTHER, nullify).signature };

  it("PROP-8: the leader's first is passed on unverified, but a second one must be signed", async () => {
    const { hear, events, penalties } = await setUp();
    hear({ type: "proposal", proposal: forged, body: { kind: "whole", payload } }, LEADER);
    expect([events, penalties]).toMatchObject([[{ type: "proposal", isVerified: false }], []]);
    const other = proposedBlock(101).proposal;
    hear({ type: "proposal", proposal: { ...other, signature: forged.signature }, body: { kind: "none" } }, LEADER);
    expect([events.length, penalties]).toEqual([1, ["invalid-signature: proposal"]]);
    hear({ type: "proposal", proposal: other, body: { kind: "none" } }, LEADER);
    expect(events[1]).toMatchObject({ type: "proposal", isVerified: true });
  });

  it("PROP-8: one in a response is discarded if its signature is invalid, without blaming the sender", async () => {
    const { inbox, payloads, events, penalties } = await setUp();
    inbox.takeView(peerOf(OTHER), { kind: "view", certificates: [], proposal: forged });
    expect([events, payloads.heldBlocks, penalties]).toEqual([[], 0, []]);
  });
});

describe("certificates", () => {
  const [first = genesis, second = genesis] = chainOf(2);

  it("SIGN-8: have their signers reported, like fetched proposals", async () => {
    const { hear, inbox, signed } = await setUp();
    const { proposal } = proposedBlock(100);
    hear({ type: "certificate", certificate: certify(nullify, [0, 1, 3]) }, OTHER);
    inbox.takeView(peerOf(OTHER), { kind: "view", certificates: [], proposal });
    expect(signed).toEqual([
      [nullify, [0, 1, 3]],
      [Vote.notarize(epoch, View(1n), Header.hash(proposal.header)), [LEADER]],
    ]);
  });

  it("ACC-5: rejects forged certificates, whoever relays them", async () => {
    const { hear, inbox, events, signed, penalties } = await setUp();
    const weak = certify(nullify, [0, 1]);
    hear({ type: "certificate", certificate: weak }, OTHER);
    const forged = { ...certify(nullify, [0, 1, 3]), signature: weak.signature };
    inbox.takeView(peerOf(OTHER), { kind: "view", certificates: [forged] });
    expect([events, signed]).toEqual([[], []]);
    expect(penalties).toEqual(["invalid-message: below-quorum", "invalid-signature: aggregate"]);
  });

  it("NOTAR-6: deliver only their own block's header, even if they are duplicates", async () => {
    const { hear, events } = await setUp();
    const certificate = certify(Vote.notarize(epoch, View(1n), Header.hash(first)), [0, 1, 2]);
    hear({ type: "certificate", certificate, header: second }, OTHER);
    expect(events.map(({ type }) => type)).toEqual(["certificate"]);
    for (let time = 0; time < 2; time++) hear({ type: "certificate", certificate, header: first }, OTHER);
    expect(events.map(({ type }) => type)).toEqual(["certificate", "headers"]);
  });

  it("ACC-5: for final views are compared with the archive", async () => {
    const { hear, late, penalties } = await setUp();
    hear({ type: "certificate", certificate: finalize(second, [0, 1, 2]), header: second }, OTHER);
    hear({ type: "certificate", certificate: finalize(first, [0, 1, 2]), header: first }, OTHER);
    expect(late).toEqual([]);
    const other = certify(Vote.finalize(epoch, View(1n), keccakHash(Uint8Array.of(1))), [0, 1, 3]);
    hear({ type: "certificate", certificate: other }, OTHER);
    expect([late, penalties]).toEqual([[other], []]);
  });

  it("ACC-5: are still compared with the archive after the epoch has ended", async () => {
    const { hear, late } = await setUp();
    for (const header of chainOf(config.epochLength)) {
      const isLast = header.height === BigInt(config.epochLength);
      const block = isLast ? { ...header, nextCommittee: CommitteeId(1n) } : header;
      hear({ type: "certificate", certificate: finalize(block, [0, 1, 2]), header: block }, OTHER);
    }
    const other = certify(Vote.finalize(epoch, View(99n), keccakHash(Uint8Array.of(1))), [0, 1, 3]);
    hear({ type: "certificate", certificate: other }, OTHER);
    expect(late).toEqual([other]);
  });

  it("EPOCH-3: for another epoch are ignored in a response", async () => {
    const { inbox, events, penalties } = await setUp();
    const certificates = [certify(Vote.nullify(Epoch(2n), View(1n)), [0, 1, 2])];
    const { proposal } = proposedBlock(100);
    inbox.takeView(peerOf(OTHER), { kind: "view", certificates, proposal: { ...proposal, epoch: Epoch(2n) } });
    expect([events, penalties]).toEqual([[], []]);
  });
});
