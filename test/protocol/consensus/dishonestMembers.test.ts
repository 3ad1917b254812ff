import { describe, expect, it } from "vitest";

import { leaderOf } from "../../../src/protocol/consensus/leader.ts";
import type { Output } from "../../../src/protocol/consensus/output.ts";
import { isFault } from "../../../src/protocol/consensus/rejection.ts";
import { HEADERS_MAX } from "../../../src/protocol/consensus/state.ts";
import * as Header from "../../../src/protocol/Header.ts";
import { Height } from "../../../src/protocol/scalars.ts";
import { view } from "./cluster.ts";
import {
  child,
  fire,
  follower,
  giveCertificate,
  giveVote,
  missing,
  ofType,
  passCheck,
  propose,
  put,
  signed,
  succeed,
  votes,
  type Solo,
} from "./solo.ts";

function answer(
  node: Solo,
  outputs: readonly Output[],
  isVoteValid: boolean,
  isAgainstValid: boolean,
): readonly Output[] {
  const [asked] = ofType(outputs, "verify-conflict");
  if (asked === undefined) throw new Error("nothing to verify");
  return put(node, { ...asked, type: "conflict-verified", isVoteValid, isAgainstValid });
}

const offences = (outputs: readonly Output[]): string[] => ofType(outputs, "report-evidence").map((it) => it.offence);

describe("evidence under attack", () => {
  it("VOTE-4: a bad signature does not protect its sender from evidence based on a later vote", () => {
    const node = follower();
    const block = child(node, 2);
    giveVote(node, votes(node).finalize(2, block), 1);
    const garbage = giveVote(node, votes(node).finalize(2, child(node, 2, undefined, "other")), 1, false);
    expect(offences(answer(node, garbage, false, true))).toEqual([]);
    const contradiction = giveVote(node, votes(node).nullify(2), 1);
    expect(offences(answer(node, contradiction, true, true))).toEqual(["S3"]);
  });

  it("VOTE-4: a bad signature does not protect its sender from evidence based on a later certificate", () => {
    const node = follower();
    giveVote(node, votes(node).finalize(2, child(node, 2)), 1);
    const garbage = giveVote(node, votes(node).finalize(2, child(node, 2, undefined, "other")), 1, false);
    answer(node, garbage, false, true);
    const contradiction = giveCertificate(node, votes(node).nullify(2), [0, 1, 2]);
    expect(offences(answer(node, contradiction, true, true))).toEqual(["S3"]);
  });

  it("VOTE-4: votes that arrive while a bad signature is being verified are compared afterwards", () => {
    const node = follower();
    giveVote(node, votes(node).notarize(2, child(node, 2)), 1);
    const garbage = giveVote(node, votes(node).notarize(2, child(node, 2, undefined, "other")), 1, false);
    giveVote(node, votes(node).finalize(2, child(node, 2, undefined, "third")), 1);
    expect(offences(answer(node, answer(node, garbage, false, true), true, true))).toEqual(["S4"]);
  });

  it("ACC-1: two proposals from one leader are evidence, whatever else it sent", () => {
    const node = follower();
    const leader = leaderOf(node.context, view(2));
    const garbage = child(node, 2, undefined, "garbage");
    giveVote(node, votes(node).notarize(2, garbage), leader, false);
    propose(node, 2, child(node, 2));
    const second = propose(node, 2, child(node, 2, undefined, "other"));
    expect(offences(answer(node, second, true, true))).toEqual(["S1"]);
  });

  it("PROP-8: a proposal whose signature turns out to be invalid is not evidence", () => {
    const node = follower();
    propose(node, 2, child(node, 2));
    const second = propose(node, 2, child(node, 2, undefined, "other"));
    expect([...offences(second), ...offences(answer(node, second, true, false))]).toEqual([]);
  });

  it("PROP-8: a proposal with an invalid signature does not hide the leader's valid vote for the same block", () => {
    const node = follower();
    const block = child(node, 2);
    giveVote(node, votes(node).notarize(2, block), leaderOf(node.context, view(2)));
    propose(node, 2, block);
    const [ofProposal, ...ofSlot] = ofType(propose(node, 2, child(node, 2, undefined, "other")), "verify-conflict");
    expect(offences(answer(node, ofProposal ? [ofProposal] : [], true, false))).toEqual([]);
    expect(offences(answer(node, ofSlot, true, true))).toEqual(["S1"]);
  });

  it("PROP-8: the leader's signature is verified with the other votes", () => {
    const node = follower();
    const block = child(node, 2);
    const leader = leaderOf(node.context, view(2));
    propose(node, 2, block);
    const others = [0, 1, 2, 3].filter((seat) => seat !== leader).slice(0, 2);
    const outputs = others.flatMap((seat) => giveVote(node, votes(node).notarize(2, block), seat));
    expect(ofType(outputs, "verify-votes")[0]?.votes).toContainEqual(
      expect.objectContaining({ signer: leader, isVerified: false }),
    );
  });
});

describe("liveness under attack", () => {
  it("PROP-3: a member that relays an equivocating leader's third proposal is not at fault", () => {
    const node = follower();
    for (const salt of ["first", "second"]) propose(node, 2, child(node, 2, undefined, salt));
    const third = propose(node, 2, child(node, 2, undefined, "third"));
    const refused = ofType(third, "reject").map(({ rejection }) => rejection);
    expect(refused.map((rejection) => [rejection.code, isFault(rejection)])).toEqual([["too-many-proposals", false]]);
  });

  /** A chain of fabricated ancestors that all claim the same `height`, newest first. */
  function madeUp(node: Solo, height: bigint, count: number): Header.Header[] {
    const line: Header.Header[] = [];
    for (let salt = 0; salt < count; salt++) {
      const parent = line.at(-1) ?? node.state.anchor.header;
      const own = { height: Height(height), timestamp: BigInt(salt), parent: Header.hash(parent) };
      line.push({ ...child(node, 3), ...own });
    }
    return line.reverse();
  }

  it("FETCH-3: a leader cannot claim more ancestors than there have been views", () => {
    const node = follower();
    for (const at of [1, 2]) giveCertificate(node, votes(node).nullify(at));
    const [tip, ...below] = madeUp(node, 50n, 100);
    if (tip === undefined) throw new Error("a block");
    propose(node, 3, tip);
    expect([...node.state.wants.keys()].filter((key) => key.startsWith("ancestors"))).toEqual([]);
    put(node, { type: "headers", from: "peer", headers: below });
    expect(node.state.blocks.size).toBe(0);
  });

  it("FETCH-3: an ancestor is kept only if it is exactly one height below its child", () => {
    const node = follower();
    for (const at of [1, 2]) giveCertificate(node, votes(node).nullify(at));
    const [tip, ...below] = madeUp(node, 3n, 100);
    if (tip === undefined) throw new Error("a block");
    propose(node, 3, tip);
    put(node, { type: "headers", from: "peer", headers: below });
    expect([...node.state.blocks.keys()]).toEqual([Header.hash(tip)]);
  });

  it("FETCH-3: a header below the final block is not journaled again each time a peer sends it", () => {
    const node = follower();
    const final = [1, 2].map((at) => {
      const header = child(node, at);
      succeed(node, at, header);
      giveCertificate(node, votes(node).finalize(at, header));
      return header;
    });
    expect(node.state.anchor.header).toEqual(final[1]);
    const shown = put(node, { type: "headers", from: "peer", headers: final });
    expect(ofType(shown, "persist")).toEqual([]);
  });

  it("BOUND-4: does not vote for a block that a rejoining node could not link to the final one", () => {
    const votesAt = (height: bigint): string[] => {
      const node = follower({ epochLength: 10_000 });
      // This simulates a long run of notarized blocks without a finalization.
      const parent = { ...child(node, 1), height: Height(height - 1n) };
      const hash = Header.hash(parent);
      const history = { size: height, peaks: [new Uint8Array(32)] };
      node.state = {
        ...node.state,
        blocks: new Map([[hash, { header: parent, history, verdict: "valid", isCertifying: true }]]),
      };
      giveCertificate(node, votes(node).notarize(1, parent));
      const header = child(node, 2, parent);
      return signed([...propose(node, 2, header, 1), ...passCheck(node, 2, header)]);
    };
    expect(votesAt(HEADERS_MAX)).toEqual(["notarize 2"]);
    expect(votesAt(HEADERS_MAX + 1n)).toEqual([]);
  });

  it("FETCH-1, FETCH-2: missing earlier views stay on the fetch list whoever leads, so every peer can be asked", () => {
    const node = follower({ members: 12 }, 9);
    const below = { type: "view", epoch: 1n, view: 4n };
    expect(missing(giveCertificate(node, votes(node).nullify(5)))).toEqual([below]);
    for (let at = 6; at <= 8; at++) {
      expect(missing(giveCertificate(node, votes(node).nullify(at)))).toBeUndefined();
      expect([...node.state.wants.values()].map(({ want }) => want)).toEqual([below]);
    }
  });

  it("VIEW-5: rebroadcasts the vote that can finalize the latest block, however many views have been nullified since", () => {
    const node = follower();
    succeed(node, 1, child(node, 1));
    for (const at of [2, 3, 4]) giveCertificate(node, votes(node).nullify(at));
    expect(signed(fire(node, "retry", 5))).toContain("finalize 1");
  });
});
