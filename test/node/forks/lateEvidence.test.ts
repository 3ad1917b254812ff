import { beforeEach, describe, expect, it } from "vitest";

import { expectPresent } from "../../../src/base/runtime/assert.ts";
import type { ChainStore } from "../../../src/node/chain/chainStore.ts";
import { numberOf, type Answer, type Question } from "../../../src/node/chain/question.ts";
import {
  LATE_CHECKS_MAX,
  LATE_PER_PEER_MAX,
  LateEvidence,
  type Fork,
  type LateEvidencePorts,
} from "../../../src/node/forks/lateEvidence.ts";
import { catchUp } from "../../../src/node/sync/catchUp.ts";
import * as Certificate from "../../../src/protocol/Certificate.ts";
import type { Offence, Statement } from "../../../src/protocol/Evidence.ts";
import * as Header from "../../../src/protocol/Header.ts";
import { CommitteeId, Epoch, View } from "../../../src/protocol/scalars.ts";
import * as Vote from "../../../src/protocol/Vote.ts";
import { fakeBls } from "../../support/fakeBls.ts";
import { fixedL1 } from "../engine/support/fixedL1.ts";
import { committee, domain, epoch, members, peerOf } from "../engine/support/fourMembers.ts";
import { certify, chainOf, finalize } from "../engine/support/signedChain.ts";
import { scriptedMesh, type ScriptedMesh } from "../mesh/scriptedMesh.ts";
import { holderOf, syncWorld } from "../sync/syncWorld.ts";

const never = new AbortController().signal;
const LENGTH = 40;
const own = chainOf(LENGTH);
const others = chainOf(LENGTH + 1, 7n);
const at = (chain: readonly Header.Header[], height: number): Header.Header =>
  expectPresent(chain[height - 1], "a header");
const final = (header: Header.Header, signers = [1, 2, 3]): Certificate.Finalization => {
  const certificate = finalize(header, signers);
  if (!Certificate.isFinalization(certificate)) throw new Error("a finalization");
  return certificate;
};

let chain: ChainStore;
let made: ScriptedMesh;
let saved: { readonly offence: Offence; readonly signers: readonly Statement["signers"][] }[];
let forks: Fork[];

/** This node has forty final blocks, with a finalization for every tenth. */
beforeEach(async () => {
  const world = await syncWorld([holderOf("a", own, 10)]);
  await world.until(catchUp(world.ports, () => false, never));
  ({ chain } = world);
  expect(chain.height).toBe(BigInt(LENGTH));
  [made, saved, forks] = [scriptedMesh(), [], []];
});

function lateEvidence(changes: Partial<LateEvidencePorts> = {}): LateEvidence {
  return new LateEvidence({
    chain,
    domain,
    bls: fakeBls,
    mesh: made.mesh,
    l1: fixedL1(members),
    committees: { get: () => Promise.resolve(committee) },
    held: () => [],
    evidence: {
      save: ({ first, second }, offence) => saved.push({ offence, signers: [first.signers, second.signers] }),
    },
    forked: (fork) => forks.push(fork),
    after: () => never,
    ...changes,
  });
}

const offences = (): Offence[] => saved.map(({ offence }) => offence);

describe("late evidence", () => {
  const block = Header.hash(at(others, 10));
  it.each<readonly [Offence, Vote.Vote]>([
    ["S2", Vote.finalize(epoch, View(10n), block)],
    ["S3", Vote.nullify(epoch, View(10n))],
    ["S4", Vote.notarize(epoch, View(10n), block)],
  ])(
    "ACC-5: a certificate that conflicts with an old finalization is evidence of %s, and is relayed once",
    async (offence, vote) => {
      const late = lateEvidence();
      for (const seat of [1, 2]) {
        late.receive(peerOf(seat), certify(vote, [1, 2, 3]), undefined);
        await made.settle();
      }
      expect(offences()).toEqual([offence]);
      expect(made.sent).toHaveLength(3);
      expect(made.penalties).toEqual([]);
    },
  );

  it("ACC-5: a vote that is compatible with an old finalization is not evidence", async () => {
    const late = lateEvidence();
    late.receive(peerOf(1), certify(Vote.notarize(epoch, View(10n), Header.hash(at(own, 10))), [0, 1, 3]), undefined);
    late.receive(peerOf(1), certify(Vote.nullify(epoch, View(9n)), [0, 1, 3]), undefined);
    late.receive(peerOf(1), final(at(own, 15)), at(own, 15));
    await made.settle();
    expect([offences(), forks, made.penalties, made.sent]).toEqual([[], [], [], []]);
  });

  it("ACC-5: certificates in the running epoch's memory are also compared", async () => {
    const held = certify(Vote.nullify(epoch, View(45n)), [0, 1, 2]);
    const late = lateEvidence({ held: (_, view) => (view === 45n ? [held] : []) });
    late.receive(peerOf(1), certify(Vote.finalize(epoch, View(45n), block), [1, 2, 3]), undefined);
    await made.settle();
    expect(offences()).toEqual(["S3"]);
  });

  it.each([
    ["is forged", { ...certify(Vote.nullify(epoch, View(10n)), [1, 2, 3]), signature: new Uint8Array(96) }],
    ["has no quorum", certify(Vote.nullify(epoch, View(10n)), [1, 2])],
  ])("ACC-5: a certificate that %s is rejected and penalized", async (_, certificate) => {
    lateEvidence().receive(peerOf(1), certificate, undefined);
    await made.settle();
    expect([offences(), made.penalties, made.sent]).toEqual([[], ["invalid-signature"], []]);
  });

  it("ACC-5: a member cannot hide a fork by sending its certificate first, without the header", async () => {
    const late = lateEvidence();
    const header = at(others, 15);
    late.receive(peerOf(1), final(header), undefined);
    late.receive(peerOf(2), final(header), header);
    await made.settle();
    expect(forks).toHaveLength(1);
  });

  it("ACC-5: a certificate that was already relayed as evidence still reveals a fork once its header arrives", async () => {
    const header = at(others, 15);
    const late = lateEvidence({ held: () => [certify(Vote.nullify(epoch, header.viewNumber), [0, 1, 2])] });
    late.receive(peerOf(1), final(header), undefined);
    await made.settle();
    for (const seat of [2, 3]) late.receive(peerOf(seat), final(header), header);
    await made.settle();
    expect(forks).toHaveLength(1);
  });

  it("LIMIT-1: the sender is charged for the archive lookup", async () => {
    lateEvidence().receive(peerOf(1), final(at(own, 15)), at(own, 15));
    const order: number[] = [];
    for (const seat of [1, 2]) made.mesh.work(peerOf(seat), "vote", 0, () => order.push(seat));
    await made.settle();
    expect(order).toEqual([2, 1]);
  });

  it("ACC-5: concurrent checks are limited per member and in total", async () => {
    const late = lateEvidence();
    const about = (view: number): Certificate.Certificate =>
      certify(Vote.nullify(epoch, View(BigInt(view))), [1, 2, 3]);
    for (let count = 0; count < LATE_PER_PEER_MAX; count++) late.receive(peerOf(1), about(100 + count), undefined);
    late.receive(peerOf(1), about(10), undefined);
    late.receive(peerOf(2), about(20), undefined);
    await made.settle();
    expect(offences()).toEqual(["S3"]);
    for (let count = 0; count < LATE_CHECKS_MAX; count++) {
      late.receive(peerOf(10 + Math.floor(count / LATE_PER_PEER_MAX)), about(100 + count), undefined);
    }
    late.receive(peerOf(1), about(10), undefined);
    await made.settle();
    expect(offences()).toEqual(["S3"]);
    late.receive(peerOf(1), about(10), undefined);
    await made.settle();
    expect(offences()).toEqual(["S3", "S3"]);
  });
});

describe("a late finalization of a conflicting block", () => {
  it("ACC-3: is reported as a fork, together with this node's finalization", async () => {
    lateEvidence().receive(peerOf(1), final(at(others, 15)), at(others, 15));
    await made.settle();
    expect(forks).toEqual([{ mine: final(at(own, 20), [0, 1, 2]), theirs: final(at(others, 15)) }]);
  });

  it.each<readonly [string, number, Header.Header | undefined]>([
    ["no header", 15, undefined],
    ["the header of another block", 15, at(others, 16)],
    ["a block above this node's", LENGTH + 1, at(others, LENGTH + 1)],
  ])("ACC-3: with %s does not prove a fork", async (_, height, header) => {
    lateEvidence().receive(peerOf(1), final(at(others, height)), header);
    await made.settle();
    expect(forks).toEqual([]);
  });

  it("ACC-5: by a committee that L1 no longer trusts is evidence, but does not stop the node", async () => {
    const l1 = { ...fixedL1(members), isTrusted: () => false };
    lateEvidence({ l1 }).receive(peerOf(1), final(at(others, 10)), at(others, 10));
    await made.settle();
    expect([offences(), forks]).toEqual([["S2"], []]);
  });

  it("ACC-3: a finalization from an epoch that a resume has ended is not a fork", async () => {
    const tip = at(own, LENGTH);
    const resume = { epoch: Epoch(3n), committee: CommitteeId(2n), block: Header.hash(tip), height: tip.height };
    await chain.takeResume(resume);
    lateEvidence().receive(peerOf(1), final(at(others, 10)), at(others, 10));
    await made.settle();
    expect([offences(), forks]).toEqual([["S2"], []]);
  });
});

describe("after a fork", () => {
  const mine = final(at(own, LENGTH), [0, 1, 2]);
  const about = (view: bigint): Question => ({ kind: "view", epoch, view: View(view) });

  it.each([
    ["long past", 20, 20n],
    ["above this node's tip", LENGTH + 1, 40n],
  ])("ACC-6: the node broadcasts both finalizations, and requests the lower view: %s", async (_, height, view) => {
    await lateEvidence().inquire({ mine, theirs: final(at(others, height)) });
    const asked = made.sent.filter(({ message }) => message.type === "question");
    expect(asked).toEqual(
      [1, 2, 3].map((seat) => ({ to: peerOf(seat), message: { type: "question", question: about(view) } })),
    );
    // The header lets nodes on the other branch detect the fork.
    const told = made.sent.flatMap(({ message }) => (message.type === "certificate" ? [message] : []));
    expect(told).toHaveLength(6);
    expect(told).toContainEqual({ type: "certificate", certificate: mine, header: at(own, LENGTH) });
  });

  it("ACC-6: the answers convict more than a third", async () => {
    await lateEvidence().inquire({ mine, theirs: final(at(others, LENGTH + 1)) });
    const nullified = certify(Vote.nullify(epoch, View(BigInt(LENGTH))), [1, 2, 3]);
    const answer: Answer = { kind: "view", certificates: [nullified] };
    made.hear(peerOf(1), { type: "answer", number: numberOf(about(40n)), answer });
    await made.settle();
    expect(offences()).toEqual(["S3"]);
    // Signed by 0, 1, 2 and by 1, 2, 3.
    expect(saved[0]?.signers).toMatchObject([{ absent: Uint8Array.of(0b1000) }, { absent: Uint8Array.of(0b0001) }]);
  });
});
