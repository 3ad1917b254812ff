import { describe, expect, it } from "vitest";

import { holdersOf } from "../../../src/protocol/consensus/holders.ts";
import { leaderOf } from "../../../src/protocol/consensus/leader.ts";
import * as Header from "../../../src/protocol/Header.ts";
import { view } from "./cluster.ts";
import { child, follower, giveVote, propose, votes } from "./solo.ts";

describe("the holders of a payload", () => {
  it("DA-7: include members that finalized the block, or that proposed or notarized a child of it", () => {
    const node = follower();
    const header = child(node, 1);
    const block = Header.hash(header);
    propose(node, 1, header);
    giveVote(node, votes(node).notarize(1, header), 0);
    expect([...holdersOf(node.state, block)]).toEqual([]);
    const next = child(node, 2, header);
    propose(node, 2, next, 1);
    const leader = leaderOf(node.context, view(2));
    const [first, second] = [0, 1, 2, 3].filter((seat) => seat !== leader);
    giveVote(node, votes(node).finalize(1, header), first ?? 0);
    giveVote(node, votes(node).notarize(2, next), second ?? 0);
    giveVote(node, votes(node).nullify(2), 3);
    expect(new Set(holdersOf(node.state, block))).toEqual(new Set([first, leader, second]));
    expect([...holdersOf(node.state, Header.hash(next))]).toEqual([]);
  });

  it("DA-7, HAND-2: include members that re-propose a handover", () => {
    const node = follower({ epochLength: 1 });
    const handover = child(node, 1);
    propose(node, 1, handover);
    expect([...holdersOf(node.state, Header.hash(handover))]).toEqual([]);
    propose(node, 2, handover, 1);
    expect([...holdersOf(node.state, Header.hash(handover))]).toEqual([leaderOf(node.context, view(2))]);
  });
});
