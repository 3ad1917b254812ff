import { describe, expect, it } from "vitest";

import type { Judgement } from "../../../src/protocol/consensus/ancestry.ts";
import { mayFinalize, mayNotarize, mayNullify } from "../../../src/protocol/consensus/safety.ts";
import { emptyRecord, type OwnVotes, type State, type ViewRecord } from "../../../src/protocol/consensus/state.ts";
import { ViewRecords } from "../../../src/protocol/consensus/viewRecords.ts";
import * as Header from "../../../src/protocol/Header.ts";
import * as Vote from "../../../src/protocol/Vote.ts";
import { view } from "./cluster.ts";
import {
  child,
  fire,
  firstLeader,
  follower,
  giveCertificate,
  giveVerdict,
  giveVote,
  missing,
  ofType,
  passCheck,
  propose,
  proposalOf,
  put,
  refusals,
  signed,
  succeed,
  votes,
  type Solo,
} from "./solo.ts";

describe("what a member may sign", () => {
  const node = follower();
  const header = child(node, 1);
  const other = child(node, 1, undefined, "other");
  propose(node, 1, header);
  giveCertificate(node, votes(node).notarize(1, header));
  giveVerdict(node, Header.hash(header), "valid");
  // Reset to view 1 with nothing signed, so that each condition can be removed separately.
  const free: State = { ...node.state, view: view(1), views: withOwn(node, {}) };
  const valid: Judgement = { status: "valid", parentView: view(0), parent: header };
  const missing: Judgement = { status: "missing", wants: [] };
  const block = Header.hash(header);

  function withOwn(from: Solo, own: Partial<OwnVotes>, change: Partial<ViewRecord> = {}): State["views"] {
    const record = { ...(from.state.views.get(view(1)) ?? emptyRecord(view(1))), ...change };
    const none = { notarize: undefined, nullify: false, finalize: undefined };
    return new ViewRecords([{ ...record, own: { ...none, ...own } }]);
  }
  const having = (own: Partial<OwnVotes>, change: Partial<ViewRecord> = {}): State => ({
    ...free,
    views: withOwn(node, own, change),
  });

  it("SAFE-2: notarizes only in the current view, once, never after finalize, on a valid ancestry", () => {
    expect(mayNotarize(free, view(1), valid)).toBe(true);
    expect(mayNotarize({ ...free, view: view(2) }, view(1), valid)).toBe(false);
    expect(mayNotarize(having({ notarize: block }), view(1), valid)).toBe(false);
    expect(mayNotarize(having({ finalize: block }), view(1), valid)).toBe(false);
    expect(mayNotarize(free, view(1), missing)).toBe(false);
    expect(mayNotarize(having({ nullify: true }), view(1), valid)).toBe(true);
  });

  it("SAFE-3: finalizes a certified block once, unless it nullified, notarized another block or saw two proposals", () => {
    const two = [proposalOf(node, 1, header), proposalOf(node, 1, other)];
    expect(mayFinalize(free, view(1), block, valid)).toBe(true);
    expect(mayFinalize(having({ notarize: block }), view(1), block, valid)).toBe(true);
    expect(mayFinalize(having({ nullify: true }), view(1), block, valid)).toBe(false);
    expect(mayFinalize(having({ notarize: Header.hash(other) }), view(1), block, valid)).toBe(false);
    expect(mayFinalize(having({ finalize: block }), view(1), block, valid)).toBe(false);
    expect(mayFinalize(having({}, { proposals: two }), view(1), block, valid)).toBe(false);
    expect(mayFinalize(having({}, { notarization: undefined }), view(1), block, valid)).toBe(false);
    expect(mayFinalize(free, view(1), Header.hash(other), valid)).toBe(false);
    expect(mayFinalize(free, view(1), block, missing)).toBe(false);
  });

  it("SAFE-4: nullifies once, and never after finalize", () => {
    expect(mayNullify(free, view(1))).toBe(true);
    expect(mayNullify(having({ notarize: block }), view(1))).toBe(true);
    expect(mayNullify(having({ nullify: true }), view(1))).toBe(false);
    expect(mayNullify(having({ finalize: block }), view(1))).toBe(false);
    expect(mayNullify(free, view(2))).toBe(false);
  });

  it("SAFE-6: does not finalize an uncertified block", () => {
    const pending = new Map([...free.blocks].map(([hash, known]) => [hash, { ...known, verdict: undefined }]));
    expect(mayFinalize({ ...free, blocks: pending }, view(1), block, valid)).toBe(false);
  });

  it("SAFE-7: nothing is signed at a final view, after the epoch's end, or on a fork", () => {
    const closed: readonly State[] = [
      { ...free, anchorView: view(1) },
      { ...free, phase: "ended" },
      { ...free, phase: "forked" },
    ];
    for (const state of closed) {
      expect(mayNotarize(state, view(1), valid)).toBe(false);
      expect(mayFinalize(state, view(1), block, valid)).toBe(false);
      expect(mayNullify(state, view(1))).toBe(false);
    }
  });
});

describe("voting in the step", () => {
  it("SAFE-1: every vote is journaled with sync just before it is signed", () => {
    const node = follower();
    const first = child(node, 1);
    const outputs = [...succeed(node, 1, first), ...fire(node, "advance", 2)];
    const leading = firstLeader();
    const built = child(leading, 1);
    outputs.push(...put(leading, { type: "built", epoch: leading.context.epoch, view: view(1), header: built }));
    expect(signed(outputs)).toEqual(["notarize 1", "finalize 1", "nullify 2", "propose 1"]);
    for (const [at, output] of outputs.entries()) {
      if (output.type !== "sign" && output.type !== "propose") continue;
      const vote =
        output.type === "sign" ? output.vote : Vote.notarize(output.epoch, output.view, Header.hash(output.header));
      expect(outputs[at - 1]).toEqual({ type: "persist", record: { type: "vote", vote }, sync: true });
    }
  });

  it("SAFE-5: a proposal that skips views stays pending until their nullifications are fetched", () => {
    const node = follower();
    const jumped = giveCertificate(node, votes(node).nullify(2));
    expect(node.state.view).toBe(3n);
    const header = child(node, 3);
    const pending = [...jumped, ...propose(node, 3, header, 0)];
    expect(signed(pending)).toEqual([]);
    expect(missing(pending)).toContainEqual({ type: "view", epoch: 1n, view: 1n });
    giveCertificate(node, votes(node).nullify(1));
    expect(signed(passCheck(node, 3, header))).toEqual(["notarize 3"]);
  });

  it("SAFE-5: fetches a parent view that is nullified locally, because it may also be notarized", () => {
    const other = follower();
    const parent = child(other, 1);
    succeed(other, 1, parent);
    const node = follower();
    giveCertificate(node, votes(node).nullify(1));
    const header = child(other, 2, parent);
    const pending = propose(node, 2, header, 1);
    expect(missing(pending)).toContainEqual({ type: "view", epoch: 1n, view: 1n });
    propose(node, 1, parent);
    giveCertificate(node, votes(node).notarize(1, parent));
    expect(ofType(giveVerdict(node, Header.hash(parent), "valid"), "check")).toHaveLength(1);
    expect(signed(passCheck(node, 2, header))).toEqual(["notarize 2"]);
  });

  it("SAFE-5: fetches a locally notarized view that the leader skipped, down to a locally nullified parent view", () => {
    const node = follower();
    const parent = child(node, 1);
    succeed(node, 1, parent);
    giveCertificate(node, votes(node).nullify(1));
    const jumped = child(node, 2, parent);
    succeed(node, 2, jumped, 1);
    const pending = propose(node, 3, child(node, 3, parent), 1);
    expect(missing(pending)).toEqual([{ type: "view", epoch: 1n, view: 2n }]);
    const ready = giveCertificate(node, votes(node).nullify(2));
    expect(ofType(ready, "check")).toHaveLength(1);
  });

  it("PROP-7, SAFE-5: still fetches missing data if the parent view is wrong or unknown", () => {
    const other = follower();
    const parent = child(other, 1);
    succeed(other, 1, parent);
    const header = child(other, 2, parent);
    const lied = follower();
    const jumped = giveCertificate(lied, votes(lied).nullify(3));
    const pending = [...jumped, ...propose(lied, 4, child(other, 4, parent), 0)];
    expect(missing(pending)).toEqual([
      { type: "view", epoch: 1n, view: 2n },
      { type: "view", epoch: 1n, view: 1n },
      { type: "ancestors", block: Header.hash(parent), height: 1n, above: 0n },
    ]);
    const unknown = follower();
    giveCertificate(unknown, votes(unknown).nullify(1));
    giveCertificate(unknown, votes(unknown).notarize(2, header));
    const got = put(unknown, { type: "headers", from: "peer", headers: [header, parent] });
    const asked = [...got, ...giveVerdict(unknown, Header.hash(header), "valid")];
    expect(missing(asked)).toContainEqual({ type: "view", epoch: 1n, view: 1n });
    giveCertificate(unknown, votes(unknown).notarize(1, parent));
    expect(signed(giveVerdict(unknown, Header.hash(parent), "valid"))).toContain("finalize 2");
  });

  it("SAFE-5: finalize waits for the ancestry, even if the block is certified and the view is over", () => {
    const node = follower();
    const header = child(node, 3);
    giveCertificate(node, votes(node).nullify(2));
    propose(node, 3, header, 0);
    giveCertificate(node, votes(node).notarize(3, header));
    expect(signed(giveVerdict(node, Header.hash(header), "valid"))).toEqual([]);
    expect(node.state.view).toBe(4n);
    expect(signed(giveCertificate(node, votes(node).nullify(1)))).toEqual(["finalize 3"]);
  });

  it("PROP-3: votes only for the leader's first proposal; a second one is evidence and prevents finalize", () => {
    const node = follower();
    const first = child(node, 1);
    const second = child(node, 1, undefined, "other");
    propose(node, 1, first);
    const outputs = propose(node, 1, second);
    expect(ofType(outputs, "verify-conflict")[0]?.vote.vote).toEqual(votes(node).notarize(1, second));
    expect(signed(passCheck(node, 1, second))).toEqual([]);
    expect(signed(passCheck(node, 1, first))).toEqual(["notarize 1"]);
    giveCertificate(node, votes(node).notarize(1, first));
    expect(signed(giveVerdict(node, Header.hash(first), "valid"))).toEqual([]);
    expect(node.state.view).toBe(2n);
  });

  it("PROP-6: neither votes nor nullifies while the local checks are pending", () => {
    const node = follower();
    const header = child(node, 1);
    const outputs = propose(node, 1, header);
    expect(ofType(outputs, "check")).toHaveLength(1);
    expect(signed(outputs)).toEqual([]);
    expect(signed(passCheck(node, 1, header))).toEqual(["notarize 1"]);
  });

  it("PROP-7: a wrong parent view is replaced by the one with a valid ancestry", () => {
    const node = follower({}, 2);
    giveCertificate(node, votes(node).nullify(1));
    const header = child(node, 2);
    propose(node, 2, header, 1);
    expect(signed(passCheck(node, 2, header))).toEqual(["notarize 2"]);
  });

  it("NOTAR-4: an invalid payload is nullified, in the current view or an earlier one, and never built on", () => {
    const node = follower();
    const header = child(node, 1);
    propose(node, 1, header);
    giveCertificate(node, votes(node).notarize(1, header));
    const outputs = giveVerdict(node, Header.hash(header), "invalid");
    expect(signed(outputs)).toEqual(["nullify 1"]);
    expect(refusals(outputs)).toEqual(["invalid-block"]);
    expect(node.state.view).toBe(1n);
  });

  it("VIEW-7: follows the leader's nullify, but not another member's", () => {
    const node = follower();
    const leader = proposalOf(node, 1, child(node, 1)).leader;
    const others = node.context.committee.members.map((_, seat) => seat).filter((seat) => seat !== leader);
    const other = others.find((seat) => seat !== node.context.seat) ?? 0;
    expect(signed(giveVote(node, votes(node).nullify(1), other))).toEqual([]);
    expect(signed(giveVote(node, votes(node).nullify(1), leader))).toEqual(["nullify 1"]);
  });

  it("VIEW-1: once there is a proposal, only the advance timer has an effect", () => {
    const node = follower();
    expect(signed(fire(follower(), "leader", 1))).toEqual(["nullify 1"]);
    propose(node, 1, child(node, 1));
    expect(signed(fire(node, "leader", 1))).toEqual([]);
    expect(signed(fire(node, "advance", 1))).toEqual(["nullify 1"]);
    expect(signed(fire(node, "advance", 1))).toEqual([]);
  });

  it("NOTAR-3: after nullifying, a node advances on a certified block but does not finalize it", () => {
    const node = follower();
    const header = child(node, 1);
    propose(node, 1, header);
    fire(node, "advance", 1);
    giveCertificate(node, votes(node).notarize(1, header));
    expect(signed(giveVerdict(node, Header.hash(header), "valid"))).toEqual([]);
    expect(node.state.view).toBe(2n);
  });

  it("PROP-1: the leader builds on the highest certified view, skipping nullified ones", () => {
    const node = follower();
    const first = child(node, 1);
    succeed(node, 1, first);
    giveCertificate(node, votes(node).nullify(2));
    const leader = proposalOf(node, 4, child(node, 4, first)).leader;
    const leading = { ...node, context: { ...node.context, seat: leader } };
    const [asked] = ofType(giveCertificate(leading, votes(node).nullify(3)), "build");
    expect(asked).toMatchObject({ view: 4n, parentView: 1n, parent: first, history: child(node, 4, first).history });
  });

  it("VIEW-7: a leader nullifies immediately if the build fails", () => {
    const node = firstLeader();
    expect(signed(put(node, { type: "build-failed", epoch: node.context.epoch, view: view(1) }))).toEqual([
      "nullify 1",
    ]);
  });

  it("PROP-2: a leader that lacks its parent builds once it has it, and nullifies only when its timer runs out", () => {
    const waiting = (): Solo => {
      const late = follower({}, 2);
      const leader = { ...late, context: { ...late.context, seat: proposalOf(late, 3, child(late, 3)).leader } };
      const outputs = giveCertificate(leader, votes(leader).nullify(2));
      expect([signed(outputs), ofType(outputs, "build")]).toEqual([[], []]);
      return leader;
    };
    const lucky = waiting();
    expect(ofType(giveCertificate(lucky, votes(lucky).nullify(1)), "build")).toMatchObject([{ view: 3n }]);
    expect(signed(fire(waiting(), "leader", 3))).toEqual(["nullify 3"]);
  });
});
