import { describe, expect, it } from "vitest";

import { BATCH_VOTES_MAX, BATCHING_MEMBERS_MIN, Driver } from "../../../src/node/engine/driver.ts";
import type { PeerId } from "../../../src/node/network/transport.ts";
import * as Committee from "../../../src/protocol/Committee.ts";
import { createContext } from "../../../src/protocol/consensus/context.ts";
import type { VoteReceived } from "../../../src/protocol/consensus/input.ts";
import type { Output } from "../../../src/protocol/consensus/output.ts";
import { initial, recordOf } from "../../../src/protocol/consensus/state.ts";
import { step } from "../../../src/protocol/consensus/step.ts";
import * as Genesis from "../../../src/protocol/Genesis.ts";
import * as Header from "../../../src/protocol/Header.ts";
import * as History from "../../../src/protocol/History.ts";
import { GENESIS_HEIGHT, View } from "../../../src/protocol/scalars.ts";
import * as Vote from "../../../src/protocol/Vote.ts";
import { committee, config, epoch, peerOf } from "./support/fourMembers.ts";

const members = Array.from({ length: BATCHING_MEMBERS_MIN }, () => Committee.member(committee, 0));
const context = createContext({ epoch, above: GENESIS_HEIGHT, committee: { ...committee, members }, seat: 0, config });
const header = Genesis.header(config);
const view = View(1n);

function voteOf(signer: number, vote = Vote.nullify(epoch, view)): VoteReceived {
  return { type: "vote", from: peerOf(signer), vote: { vote, signer, signature: new Uint8Array(96) } };
}

function setUp() {
  const turns: (() => void)[] = [];
  const outputs: Output[] = [];
  const blamed: PeerId[] = [];
  const history = History.append(History.EMPTY, Header.hash(header));
  const driver = new Driver(
    {
      clock: { monotonicMs: () => 0, wallMs: () => 0, setTimer: () => () => undefined },
      context,
      mesh: { blame: (peer) => void blamed.push(peer), whenFree: (next) => void turns.push(next) },
      perform: (output) => void outputs.push(output),
    },
    initial(context, { header, history, certificate: undefined }),
  );
  void driver.run();
  driver.feed({ type: "start" });
  outputs.length = 0;
  const free = (): void => {
    for (const turn of turns.splice(0)) turn();
  };
  return { driver, outputs, blamed, free, signers: () => [...recordOf(driver.state, view).votes.nullify.keys()] };
}

describe("a batch of votes", () => {
  it("WIRE-4: has the same result as one step for each vote, and leaves the old state alone", () => {
    const { driver, outputs, free } = setUp();
    driver.feed(voteOf(1));
    free();
    outputs.length = 0;
    const before = driver.state;
    const copy = structuredClone(before);
    const conflicting = voteOf(2, Vote.finalize(epoch, view, Header.hash(header)));
    const votes = [voteOf(2), conflicting, ...[3, 3, 4, 5, 6].map((signer) => voteOf(signer))];
    for (const vote of votes) driver.feed(vote);
    expect(outputs).toEqual([]);
    free();
    let state = before;
    const expected = votes.flatMap((vote) => {
      const next = step(context, state, { ...vote, nowMs: 0 });
      state = next.state;
      return next.outputs;
    });
    expect([driver.state, outputs]).toEqual([state, expected]);
    expect(outputs.map(({ type }) => type)).toEqual(expect.arrayContaining(["verify-conflict", "verify-votes"]));
    expect(before).toEqual(copy);
  });

  it("is processed before any other input, and as soon as it is full", () => {
    const { driver, signers } = setUp();
    driver.feed(voteOf(1));
    driver.feed({ type: "headers", from: peerOf(1), headers: [] });
    for (let count = 1; count < BATCH_VOTES_MAX; count++) driver.feed(voteOf(2));
    expect(signers()).toEqual([1]);
    driver.feed(voteOf(3));
    expect(signers()).toEqual([1, 2, 3]);
  });

  it("WIRE-4: blames only the sender of a vote that throws, and keeps the other votes", () => {
    const { driver, blamed, free, signers } = setUp();
    const broken = voteOf(2);
    Object.defineProperty(broken.vote, "signer", { get: () => BigInt("not a seat") });
    for (const vote of [voteOf(1), broken, voteOf(3)]) driver.feed(vote);
    free();
    expect([blamed, signers()]).toEqual([[peerOf(2)], [1, 3]]);
  });
});
