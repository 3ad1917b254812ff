import { describe, expect, it } from "vitest";

import { keccakHash, type Hash } from "../../../src/base/crypto/hash.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { numberOf, type Answer, type Question } from "../../../src/node/chain/question.ts";
import { ANSWERS_MAX, ANSWERS_PER_PEER_MAX, ASKED_MAX, BYTES_PER_PEER_MAX } from "../../../src/node/mesh/mesh.ts";
import { encode, type Message } from "../../../src/node/mesh/message.ts";
import { Height, View } from "../../../src/protocol/scalars.ts";
import * as Vote from "../../../src/protocol/Vote.ts";
import { config, epoch, peerOf, signedBy } from "../engine/support/fourMembers.ts";
import { chainOf } from "../engine/support/signedChain.ts";
import { newest, scriptedMesh } from "./scriptedMesh.ts";

const never = new AbortController().signal;
const nothing: Answer = { kind: "nothing" };
const answerTo = (question: Question, answer: Answer = nothing): Message => {
  return { type: "answer", number: numberOf(question), answer };
};
const vote: Message = { type: "vote", signed: signedBy(1, Vote.nullify(epoch, View(1n))) };

describe("outgoing requests", () => {
  it("LIMIT-6: are answered only by the member that was asked", async () => {
    const { mesh, hear, settle, penalties } = scriptedMesh();
    const answers: (Answer | undefined)[] = [];
    void mesh.ask(peerOf(1), newest, never).then((answer) => answers.push(answer));
    hear(peerOf(2), answerTo(newest));
    hear(peerOf(1), answerTo({ kind: "headers", block: keccakHash(Uint8Array.of(1)), count: 1 }));
    await settle();
    expect(answers).toEqual([]);
    hear(peerOf(1), answerTo(newest));
    await settle();
    expect(answers).toEqual([nothing]);
    expect([penalties, mesh.sizes["askedQuestions"]]).toEqual([[], 0]);
  });

  it("LIMIT-6: decode only one response each, however many arrive", async () => {
    const { mesh, hear, settle, penalties } = scriptedMesh();
    const asked = mesh.ask(peerOf(1), newest, never);
    const good = encode(answerTo(newest));
    hear(peerOf(1), good);
    // The second response would be penalized if it were decoded.
    hear(peerOf(1), Uint8Array.from([...good, 0]));
    expect(await asked).toEqual(nothing);
    await settle();
    expect(penalties).toEqual([]);
  });

  it("end when the member disconnects or is unreachable, or when the signal aborts", async () => {
    const { mesh, leave } = scriptedMesh();
    const control = new AbortController();
    const asked = [mesh.ask(peerOf(1), newest, never), mesh.ask(peerOf(2), newest, control.signal)];
    leave(peerOf(1));
    control.abort();
    expect(await Promise.all([...asked, mesh.ask(peerOf(9), newest, never)])).toEqual([
      undefined,
      undefined,
      undefined,
    ]);
    expect(mesh.sizes["askedQuestions"]).toBe(0);
  });

  it(`are limited to ${String(ASKED_MAX)} in flight`, async () => {
    const { mesh } = scriptedMesh();
    const about = (height: number): Question => ({ kind: "blocks", from: Height(BigInt(height)), count: 1 });
    for (let height = 0; height < ASKED_MAX; height++) void mesh.ask(peerOf(1), about(height), never);
    expect(await mesh.ask(peerOf(2), newest, never)).toBeUndefined();
    mesh.close();
    expect(mesh.sizes["askedQuestions"]).toBe(0);
  });
});

describe("incoming requests", () => {
  const payloadOf = (block: Hash): Uint8Array => new Uint8Array(100).fill(Number.parseInt(block.slice(2, 4), 16));
  const answer = (question: Question): Promise<Answer> => {
    const blocks = question.kind === "payloads" ? question.blocks : [];
    return Promise.resolve({
      kind: "payloads",
      payloads: blocks.map((block) => ({ block, payload: payloadOf(block) })),
      missing: [],
    });
  };

  it("LIMIT-4: are limited per member, but a member with none in progress is always served", async () => {
    const waiting: ((answer: Answer) => void)[] = [];
    const made = scriptedMesh({ answer: () => new Promise((resolve) => waiting.push(resolve)) });
    const greedy = Array.from({ length: ANSWERS_MAX / ANSWERS_PER_PEER_MAX }, (_, index) => peerOf(10 + index));
    const ask = (from: ReturnType<typeof peerOf>, height: number): void => {
      made.hear(from, { type: "question", question: { kind: "blocks", from: Height(BigInt(height)), count: 1 } });
    };
    for (const peer of greedy) for (let height = 0; height <= ANSWERS_PER_PEER_MAX; height++) ask(peer, height);
    await made.settle();
    expect(waiting).toHaveLength(ANSWERS_MAX);
    for (const peer of [peerOf(1), peerOf(1), peerOf(2)]) ask(peer, 1);
    await made.settle();
    expect(waiting).toHaveLength(ANSWERS_MAX + 2);
    for (const release of waiting.splice(0)) release(nothing);
    await made.settle();
    ask(peerOf(1), 1);
    await made.settle();
    expect(waiting).toHaveLength(1);
  });

  it("LIMIT-1: for headers are charged for the read time as well as the bytes", async () => {
    const block = keccakHash(Uint8Array.of(1));
    const payload = new Uint8Array(config.limits.payloadBytesMax);
    const payloads: Answer = {
      kind: "payloads",
      payloads: Array.from({ length: 8 }, () => ({ block, payload })),
      missing: [],
    };
    const headers: Answer = { kind: "headers", headers: chainOf(1_000) };
    const { mesh, hear, settle } = scriptedMesh({
      answer: ({ kind }) => Promise.resolve(kind === "payloads" ? payloads : headers),
    });
    // The first requester also pays for warming up the code.
    for (const [one, two] of [
      [3, 3],
      [1, 2],
    ] as const) {
      hear(peerOf(one), { type: "question", question: { kind: "headers", block, count: 1_000 } });
      hear(peerOf(two), { type: "question", question: { kind: "payloads", blocks: [block] } });
      await settle();
    }
    const order: number[] = [];
    for (const seat of [1, 2]) mesh.work(peerOf(seat), "vote", 0, () => order.push(seat));
    await settle();
    expect(order).toEqual([2, 1]);
  });

  it("DA-11: for the same payload share one read and one encoded response", async () => {
    let count = 0;
    const made = scriptedMesh({ answer: (question) => ((count += 1), answer(question)) });
    const question: Question = { kind: "payloads", blocks: [keccakHash(Uint8Array.of(1))] };
    for (const seat of [1, 2, 3]) made.hear(peerOf(seat), { type: "question", question });
    await made.settle();
    expect([made.sent.length, count]).toEqual([3, 1]);
  });

  it("DA-11: requests with the same id each get a response", async () => {
    const numbers = new Map<number, Question>();
    let pair: readonly [Question, Question] | undefined;
    for (let tries = 0; pair === undefined; tries++) {
      const question: Question = { kind: "payloads", blocks: [keccakHash(Buffer.from(String(tries)))] };
      const other = numbers.get(numberOf(question));
      if (other !== undefined) pair = [other, question];
      numbers.set(numberOf(question), question);
    }
    const made = scriptedMesh({ answer });
    for (const question of pair) {
      made.hear(peerOf(1), { type: "question", question });
      await made.settle();
    }
    const answers = made.sent.map(({ message }) => message);
    expect(answers).toEqual(await Promise.all(pair.map(async (each) => answerTo(each, await answer(each)))));
  });
});

describe("messages from members", () => {
  it("WIRE-1: malformed messages are penalized, and do no harm", async () => {
    const heard: Message[] = [];
    const { hear, settle, penalties } = scriptedMesh({ epoch: (_, message) => void heard.push(message) });
    for (const bytes of [new Uint8Array(0), Uint8Array.of(255, 1), encode(vote).slice(0, 9)]) hear(peerOf(1), bytes);
    hear(peerOf(1), vote);
    await settle();
    expect(penalties).toEqual(["malformed-message", "malformed-message", "malformed-message"]);
    expect(heard).toEqual([vote]);
  });

  it("LIMIT-1: beyond a member's quota are dropped, and reading from it pauses", async () => {
    const heard: Message["type"][] = [];
    const { mesh, hear, settle, rested } = scriptedMesh({ epoch: (_, { type }) => void heard.push(type) });
    mesh.work(peerOf(1), "vote", BYTES_PER_PEER_MAX, () => undefined);
    hear(peerOf(1), vote);
    hear(peerOf(2), vote);
    await settle();
    expect([rested, heard]).toEqual([[peerOf(1)], ["vote"]]);
  });

  it("WIRE-4: disconnects a peer if handling its message throws", async () => {
    const failing = (): void => {
      throw new RangeError("a surprise");
    };
    const { hear, settle, penalties, faults, failures } = scriptedMesh({ epoch: failing });
    for (let times = 0; times < 5; times++) hear(peerOf(1), vote);
    hear(peerOf(2), vote);
    await settle();
    expect(penalties).toEqual(Array.from({ length: 6 }, () => "unhandled-message"));
    expect([faults, failures]).toEqual([[], []]);
    // Errors from three members in a row mean that this node is at fault.
    hear(peerOf(3), vote);
    await settle();
    expect(faults).toMatchObject([{ message: "a surprise" }]);
  });

  it("WIRE-4: cannot stop the node, but a failing disk does", async () => {
    const failure = new Error("the disk is gone");
    const { hear, settle, penalties, failures } = scriptedMesh({ answer: () => Promise.reject(failure) });
    hear(peerOf(1), { type: "question", question: newest });
    await settle();
    expect([penalties, failures]).toEqual([[], [failure]]);
  });
});

it("sends to everyone once, and never to itself", () => {
  const { mesh, sent } = scriptedMesh({}, [0, 1, 2]);
  const header = expectPresent(chainOf(1)[0], "a header");
  mesh.sendToAll([peerOf(0), peerOf(1), peerOf(2), peerOf(1)], {
    type: "answer",
    number: 1,
    answer: { kind: "headers", headers: [header] },
  });
  expect(sent.map(({ to }) => to)).toEqual([peerOf(1), peerOf(2)]);
  expect(mesh.connected()).toEqual([peerOf(1), peerOf(2)]);
});
