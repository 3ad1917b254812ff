import { afterEach, describe, expect, it } from "vitest";

import { numberOf, type Answer, type Question } from "../../src/node/chain/question.ts";
import type { Message } from "../../src/node/mesh/message.ts";
import { NEAR_BLOCKS } from "../../src/node/sync/catchUp.ts";
import * as Genesis from "../../src/protocol/Genesis.ts";
import * as Header from "../../src/protocol/Header.ts";
import { CommitteeId, Epoch, Height, NamespaceId, U64_MAX, View } from "../../src/protocol/scalars.ts";
import * as Transaction from "../../src/protocol/Transaction.ts";
import * as Vote from "../../src/protocol/Vote.ts";
import { config, epoch, members, peerOf, signedBy } from "./engine/support/fourMembers.ts";
import {
  isolatedCore,
  stopAll,
  type IsolatedCore,
  type IsolatedOptions,
  type Said,
} from "./engine/support/isolatedCore.ts";
import { certify, chainOf, finalize, leaderIn } from "./engine/support/signedChain.ts";

afterEach(stopAll);

const genesis = Genesis.header(config);
const signature = new Uint8Array(96);
const seats = [0, 1, 2, 3];
/** A peer without a seat. */
const STRANGER = 50;
const question = { kind: "headers", block: Header.hash(genesis), count: 1 } as const;

describe("a message that our code cannot handle", () => {
  it("ACC-5: a finalization in the epoch of genesis, which has no committee, is ignored", async () => {
    const { hear, errors, penalties } = await isolatedCore(3);
    const header = { ...genesis, timestamp: genesis.timestamp + 1n };
    const vote = Vote.finalize(Epoch(0n), View(1n), Header.hash(header));
    await hear({ type: "certificate", certificate: { vote, absent: new Uint8Array(1), signature }, header }, STRANGER);
    expect([errors, penalties]).toEqual([[], []]);
    expect(await hear({ type: "question", question })).toHaveLength(1);
  });

  it("PAYLOAD-6: an envelope of an unknown kind gets its sender penalized", async () => {
    const { hear, penalties } = await isolatedCore(3);
    await hear({ type: "transactions", transactions: [{ namespace: NamespaceId(1n), envelope: Uint8Array.of(1, 2) }] });
    expect(penalties).toEqual(["invalid-message"]);
  });

  /** Reading the committee's weight throws while `isBroken` is set. */
  function fragileCommittee() {
    const world = { isBroken: false };
    const committee = members.map((member) => ({
      ...member,
      get weight() {
        if (world.isBroken) throw new RangeError("a fault in our code");
        return 1n;
      },
    }));
    return { world, committee };
  }

  it.each<readonly [string, Message]>([
    ["at the door", { type: "certificate", certificate: certify(Vote.nullify(epoch, View(3n)), [0, 1, 2]) }],
    ["in the core", { type: "vote", signed: signedBy(0, Vote.nullify(epoch, View(3n))) }],
  ])("WIRE-4: disconnects its sender without stopping the node: %s", async (_, message) => {
    const { world, committee } = fragileCommittee();
    const { hear, core, faults, penalties } = await isolatedCore(3, { committee });
    // Consensus reads the weights only once there may be a quorum.
    for (const seat of [1, 2])
      await hear({ type: "vote", signed: signedBy(seat, Vote.nullify(epoch, View(3n))) }, seat);
    world.isBroken = true;
    await hear(message);
    world.isBroken = false;
    expect([penalties, faults]).toEqual([["unhandled-message"], []]);
    await hear({ type: "certificate", certificate: certify(Vote.nullify(epoch, View(2n)), [0, 1, 2]) });
    expect(core.status().view).toBe(3n);
  });

  it("WIRE-4: also disconnects its sender if it is a response during catch-up", async () => {
    const { world, committee } = fragileCommittee();
    const isolated = await lateCore({ committee });
    const headers = chainOf(1);
    const answer = { kind: "blocks", headers, certificate: finalize(headers[0], [0, 1, 2]) } as const;
    const asked = await isolated.wait(config.deltaMs);
    world.isBroken = true;
    await answerAll(isolated, asked.slice(0, 1), answer);
    world.isBroken = false;
    expect([isolated.penalties, isolated.errors]).toEqual([["unhandled-message"], ["a message could not be handled"]]);
    await answerAll(isolated, asked.slice(1), answer);
    expect(isolated.core.chain.height).toBe(1n);
  });
});

/** Returns one message of each kind, with every number set to `value`, or as much of it as fits. */
function extremes(value: bigint): { readonly messages: Message[]; readonly answers: Answer[] } {
  const [height, view, about] = [Height(value), View(value), Epoch(value)];
  const byte = Number(value & 0xffn);
  const count = Number(value & 0xffff_ffffn);
  const header: Header.Header = {
    ...genesis,
    height,
    epoch: about,
    viewNumber: view,
    timestamp: value,
    l1Number: value,
    proposer: byte,
    committee: CommitteeId(value),
    nextCommittee: CommitteeId(value),
  };
  const block = Header.hash(header);
  const payload = new Uint8Array(byte);
  const shards = { payloadLengthBytes: byte, shards: [{ index: byte, bytes: new Uint8Array(1), proof: [] }] };
  const transaction = Transaction.plain(NamespaceId(value), payload);
  const inEpoch = (of: Epoch): { messages: Message[]; answers: Answer[] } => {
    const votes = [Vote.notarize(of, view, block), Vote.nullify(of, view), Vote.finalize(of, view, block)];
    const certificates = votes.map((vote) => ({ vote, absent: Uint8Array.of(0), signature }));
    const proposal = { epoch: of, view, header, parentView: view, leader: byte, signature };
    return {
      messages: [
        { type: "proposal", proposal, body: { kind: "shards", shards } },
        ...certificates.map((certificate): Message => ({ type: "certificate", certificate, header })),
        ...votes.flatMap((vote): Message[] => {
          return [0, 1].map((seat) => ({ type: "vote", signed: signedBy(seat, vote), shards }));
        }),
        { type: "question", question: { kind: "view", epoch: of, view } },
      ],
      answers: [
        { kind: "view", certificates, proposal, header },
        { kind: "blocks", headers: [header], certificate: finalize(header, [0, 1, 2], of) },
      ],
    };
  };
  const [theirs, ours] = [inEpoch(about), inEpoch(epoch)];
  const questions: Question[] = [
    { kind: "blocks", from: height, count },
    { kind: "headers", block, count },
    { kind: "payloads", blocks: [block] },
    { kind: "submit", transaction },
  ];
  const resume = { epoch: about, block, committee: CommitteeId(value) };
  return {
    messages: [
      ...questions.map((asked): Message => ({ type: "question", question: asked })),
      { type: "transactions", transactions: [transaction] },
      { type: "resumes", votes: [{ resume, signer: byte, signature }] },
      ...[...theirs.messages, ...ours.messages],
    ],
    answers: [
      { kind: "nothing" },
      { kind: "headers", headers: [header] },
      { kind: "payloads", payloads: [{ block, payload }], missing: [block] },
      { kind: "submitted", outcome: { kind: "accepted" } },
      ...[...theirs.answers, ...ours.answers],
    ],
  };
}

/** A member that is missing every kind of data that it could request. */
async function lackingCore(): Promise<IsolatedCore> {
  const isolated = await isolatedCore(3);
  const [first = genesis, second = genesis, , fourth = genesis] = chainOf(4, 0n, { namespaces: Header.hash(genesis) });
  const tell = (vote: Vote.Vote, header?: Header.Header): Promise<Said[]> => {
    return isolated.hear({ type: "certificate", certificate: certify(vote, [0, 1, 2]), ...(header && { header }) });
  };
  await tell(Vote.finalize(epoch, View(1n), Header.hash(first)), first);
  await tell(Vote.notarize(epoch, View(2n), Header.hash(second)), second);
  await tell(Vote.notarize(epoch, View(4n), Header.hash(fourth)), fourth);
  await tell(Vote.notarize(epoch, View(5n), Header.hash(genesis)));
  return isolated;
}

/** A member that has learned from its peers that it is far behind. */
async function lateCore(options?: IsolatedOptions): Promise<IsolatedCore> {
  const isolated = await isolatedCore(3, options);
  const header = chainOf(Number(NEAR_BLOCKS) + 1).at(-1) ?? genesis;
  const certificate = finalize(header, [0, 1, 2]);
  const said = await isolated.hear({ type: "certificate", certificate, header });
  await answerAll(isolated, said, { kind: "blocks", headers: [header], certificate });
  return isolated;
}

/** Sends the same response to all of a core's requests, and returns what was requested. */
async function answerAll({ hear }: IsolatedCore, said: readonly Said[], answer: Answer): Promise<Question["kind"][]> {
  const asked: Question["kind"][] = [];
  for (const message of said) {
    if (message.type !== "question") continue;
    asked.push(message.question.kind);
    const seat = seats.find((each) => peerOf(each) === message.to) ?? 0;
    await hear({ type: "answer", number: numberOf(message.question), answer }, seat);
  }
  return asked;
}

const VALUES = [0n, 1n, U64_MAX];

describe("extreme numbers", () => {
  it.each(VALUES)("WIRE-4: cause no internal error in any kind of message: %s", async (value) => {
    const { hear, errors, faults, penalties } = await isolatedCore(3);
    for (const message of extremes(value).messages) for (const from of [0, STRANGER]) await hear(message, from);
    expect([errors, faults]).toEqual([[], []]);
    expect(penalties).not.toContain("unhandled-message");
    expect(await hear({ type: "question", question })).toHaveLength(1);
  });

  it.each(VALUES)("WIRE-4: cause no internal error in any kind of response: %s", async (value) => {
    const asked = new Set<Question["kind"]>();
    for (const isolated of [await lackingCore(), await lateCore()]) {
      for (const answer of extremes(value).answers) {
        for (const kind of await answerAll(isolated, await isolated.wait(1_000), answer)) asked.add(kind);
      }
      expect([isolated.errors, isolated.faults]).toEqual([[], []]);
      expect(isolated.penalties).not.toContain("unhandled-message");
    }
    expect(asked).toEqual(new Set(["view", "headers", "payloads", "blocks"]));
  });

  it("WIRE-4: cause no internal error in a leader's proposal", async () => {
    const view = View(1n);
    const leader = leaderIn(view);
    for (const value of VALUES) {
      for (const field of ["height", "epoch", "viewNumber", "committee", "timestamp", "l1Number", "nextCommittee"]) {
        const [header = genesis] = chainOf(1, 0n, { proposer: leader, [field]: value });
        const { hear, wait, errors, faults, penalties } = await isolatedCore((leader + 1) % members.length);
        const { signature: signed } = signedBy(leader, Vote.notarize(epoch, view, Header.hash(header)));
        const proposal = { epoch, view, header, parentView: View(value), leader, signature: signed };
        await hear({ type: "proposal", proposal, body: { kind: "whole", payload: new Uint8Array(0) } }, leader);
        for (let i = 0; i < 4; i++) await wait(1_000);
        expect([field, value, ...errors, ...faults, ...penalties]).toEqual([field, value]);
      }
    }
  });
});
