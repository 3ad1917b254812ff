import { describe, expect, it } from "vitest";

import { refuseCertificate } from "../../../src/protocol/consensus/admission.ts";
import { createContext } from "../../../src/protocol/consensus/context.ts";
import { recover } from "../../../src/protocol/consensus/recover.ts";
import * as Header from "../../../src/protocol/Header.ts";
import { CommitteeId, Epoch } from "../../../src/protocol/scalars.ts";
import { child, follower, ofType, propose, put, signed, votes, type Solo } from "./solo.ts";

/** Enters the epoch that L1 resumed above the node's final block, with another committee of the same members. */
function resume(node: Solo, epoch: bigint): Solo {
  const { committee, seat, config } = node.context;
  const { header, history } = node.state.anchor;
  const next = { ...committee, id: CommitteeId(9n) };
  const context = createContext({ epoch: Epoch(epoch), above: header.height, committee: next, seat, config });
  return { context, state: recover(context, { header, history, certificate: undefined }, []), nowMs: 0 };
}

describe("a resumed epoch", () => {
  it("RESUME-5: begins at view 1 on the block that L1 names", () => {
    const resumed = resume(follower(), 7n);
    const outputs = put(resumed, { type: "start" });
    expect(resumed.state).toMatchObject({ epoch: 7n, phase: "running", view: 1n, anchorView: 0n });
    expect(ofType(outputs, "enter-view")).toMatchObject([{ epoch: 7n, view: 1n }]);
    const timers = ofType(outputs, "set-timer").map(({ timer }) => timer.kind);
    expect(timers).toEqual(["leader", "advance", "retry", "standstill"]);
  });

  it("RESUME-5: rejects a block from the old epoch, and accepts one that builds on the resumed block", () => {
    const node = follower();
    const old = child(node, 1);
    expect(signed(propose(resume(node, 2n), 1, old))).toEqual(["nullify 1"]);
    const resumed = resume(node, 2n);
    const block = child(resumed, 1);
    expect(block).toMatchObject({ epoch: 2n, committee: 9n, parent: Header.hash(node.state.anchor.header) });
    expect(ofType(propose(resumed, 1, block), "check")).toHaveLength(1);
  });

  it("RESUME-8: certificates of the old epoch are refused", () => {
    const node = follower();
    const { context, state } = resume(node, 2n);
    expect(refuseCertificate(context, state, { vote: votes(node).nullify(1) })).toMatchObject({ code: "other-epoch" });
  });

  it("EPOCH-4: is no longer than any other, whatever its number", () => {
    const resumed = resume(follower({ epochLength: 2 }), 900n);
    const first = child(resumed, 1);
    propose(resumed, 1, first);
    expect([first.nextCommittee, child(resumed, 2, first).nextCommittee]).toEqual([0n, 10n]);
  });
});
