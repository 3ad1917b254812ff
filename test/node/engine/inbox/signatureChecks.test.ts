import { describe, expect, it, vi } from "vitest";

import { compressedSignature, type Bls } from "../../../../src/base/crypto/bls.ts";
import { keccakHash } from "../../../../src/base/crypto/hash.ts";
import { wordOf } from "../../../../src/base/crypto/typedData.ts";
import { WorkQueue } from "../../../../src/base/runtime/workQueue.ts";
import {
  verifyConflict,
  verifyVotes,
  type SignatureCheckPorts,
} from "../../../../src/node/engine/inbox/signatureChecks.ts";
import type { PeerId } from "../../../../src/node/network/transport.ts";
import * as Committee from "../../../../src/protocol/Committee.ts";
import type { Event } from "../../../../src/protocol/consensus/input.ts";
import type { BufferedVote } from "../../../../src/protocol/consensus/output.ts";
import { View } from "../../../../src/protocol/scalars.ts";
import * as Vote from "../../../../src/protocol/Vote.ts";
import { fakeBls } from "../../../support/fakeBls.ts";
import { nativeBls } from "../../../support/nativeBls.ts";
import { domain, epoch, membersFrom, peerOf, signedBy } from "../support/fourMembers.ts";
import { certify } from "../support/signedChain.ts";

const nullify = Vote.nullify(epoch, View(1n));
const finalize = Vote.finalize(epoch, View(1n), keccakHash(Uint8Array.of(1)));

interface SetUp {
  readonly ports: SignatureCheckPorts;
  readonly answers: Event[];
  readonly penalized: PeerId[];
  readonly queue: WorkQueue<PeerId>;
  /** Runs queued work until there is a result or the queue is empty. */
  readonly work: () => void;
}

function setUp(): SetUp {
  const turns: (() => void)[] = [];
  const thread = {
    run: (_: number, work: () => void) => {
      work();
      return 1;
    },
    whenFree: (next: () => void) => void turns.push(next),
  };
  const onFault = (_: PeerId, error: unknown): void => {
    throw error;
  };
  const queue = new WorkQueue<PeerId>({ thread, bytesPerPayerMax: 1_000, onFault });
  const answers: Event[] = [];
  const penalized: PeerId[] = [];
  const ports = {
    members: membersFrom(3),
    domain,
    bls: fakeBls,
    driver: { feed: (event: Event) => void answers.push(event) },
    mesh: {
      self: peerOf(3),
      work: queue.offer.bind(queue),
      penalize: (peer: PeerId) => void penalized.push(peer),
    },
  };
  const work = (): void => {
    for (let turn = turns.shift(); turn !== undefined && answers.length === 0; turn = turns.shift()) turn();
  };
  return { ports, answers, penalized, queue, work };
}

/** The votes of these seats; `forged` signs something else. */
function votesOf(seats: readonly number[], forged?: number): BufferedVote[] {
  return seats.map((signer) => {
    const { signature } = signedBy(signer, signer === forged ? finalize : nullify);
    return { signer, signature, isVerified: signer === 3 };
  });
}

describe("verifyVotes", () => {
  it("VOTE-2: verifies a quorum as one aggregate", () => {
    const { ports, answers } = setUp();
    verifyVotes(ports, { type: "verify-votes", vote: nullify, votes: votesOf([0, 1, 3]) });
    const { signature: aggregate } = certify(nullify, [0, 1, 3]);
    expect(answers).toEqual([{ type: "votes-verified", vote: nullify, valid: [0, 1, 3], invalid: [], aggregate }]);
  });

  it("VOTE-3: finds the forged vote, and penalizes only its sender", () => {
    const { ports, answers, penalized, work } = setUp();
    verifyVotes(ports, { type: "verify-votes", vote: nullify, votes: votesOf([0, 1, 3], 1) });
    work();
    const aggregate = fakeBls.aggregate([0, 3].map((seat) => signedBy(seat, nullify).signature));
    expect(answers).toEqual([{ type: "votes-verified", vote: nullify, valid: [0, 3], invalid: [1], aggregate }]);
    expect(penalized).toEqual([peerOf(1)]);
  });

  function inCommitteeOf(size: number, bls: Bls) {
    const set = setUp();
    const secrets = Array.from({ length: size }, (_, seat) => wordOf(BigInt(seat + 1)));
    const model = Committee.member(set.ports.members.committee, 0);
    const seats = secrets.map((secret) => ({ ...model, key: bls.publicKey(secret) }));
    const committee = { ...set.ports.members.committee, members: seats };
    const members = { ...set.ports.members, committee, peers: seats.map((_, seat) => peerOf(seat)) };
    const verifiedSum = vi.fn<Bls["verifiedSum"]>((...given) => bls.verifiedSum(...given));
    const votes = secrets.map((secret, signer): BufferedVote => {
      const signature = bls.sign(secret, Vote.digest(nullify, domain));
      const point = bls.expand?.(signature);
      return { signer, signature, isVerified: false, ...(point && { point }) };
    });
    const verify = (given: readonly BufferedVote[]): void => {
      const ports = { ...set.ports, members, bls: { ...bls, verifiedSum } };
      verifyVotes(ports, { type: "verify-votes", vote: nullify, votes: given });
      set.work();
    };
    return { ...set, votes, verify, verifiedSum };
  }

  it.each([[[0]], [[66]], [[5, 6, 40]]])("VOTE-3: finds the forged votes %j among 67 by halving", (forged) => {
    const { votes, verify, verifiedSum, answers, penalized } = inCommitteeOf(67, fakeBls);
    const noise = (signer: number): Uint8Array => new Uint8Array(96).fill(signer + 1);
    verify(votes.map((vote) => (forged.includes(vote.signer) ? { ...vote, signature: noise(vote.signer) } : vote)));
    const valid = votes.filter(({ signer }) => !forged.includes(signer));
    const aggregate = fakeBls.aggregate(valid.map(({ signature }) => signature));
    expect(answers).toMatchObject([{ valid: valid.map(({ signer }) => signer), invalid: forged, aggregate }]);
    expect(penalized.toSorted()).toEqual(forged.map(peerOf).sort());
    expect(verifiedSum.mock.calls.length).toBeLessThanOrEqual(2 + 14 * forged.length);
  });

  it("VOTE-6: both forms of a signature give the same certificate, and a point off the curve is invalid", () => {
    const { votes, verify, answers, penalized } = inCommitteeOf(4, nativeBls);
    const signatures = votes.map(({ signature }) => signature);
    expect(votes.map(({ point }) => point && compressedSignature(point))).toEqual(
      signatures.map((each) => Uint8Array.from(each)),
    );
    verify(
      votes.map((vote) => (vote.signer === 0 ? { signer: 0, signature: vote.signature, isVerified: false } : vote)),
    );
    expect(answers.splice(0)).toMatchObject([{ invalid: [], aggregate: nativeBls.aggregate(signatures) }]);
    const bent = (point: Uint8Array): Uint8Array => point.map((byte, at) => (at === 191 ? byte ^ 1 : byte));
    verify(votes.map((vote) => (vote.signer === 3 && vote.point ? { ...vote, point: bent(vote.point) } : vote)));
    expect(answers).toMatchObject([{ invalid: [3], aggregate: nativeBls.aggregate(signatures.slice(0, 3)) }]);
    expect(penalized).toEqual([peerOf(3)]);
  });

  it("LIMIT-1: a flooding member cannot use its own vote to delay verification of the others", () => {
    const { ports, queue, answers, work } = setUp();
    let flood = 0;
    for (let i = 0; i < 1_000; i++) queue.offer(peerOf(1), "vote", 1, () => (flood += 1));
    verifyVotes(ports, { type: "verify-votes", vote: nullify, votes: votesOf([0, 1, 3], 1) });
    work();
    expect(answers).toHaveLength(1);
    expect(flood).toBeLessThan(3);
  });
});

describe("verifyConflict", () => {
  const vote = signedBy(0, finalize);
  const against = { type: "vote", vote: signedBy(0, nullify) } as const;

  it("VOTE-4: reports which of two votes are valid, and penalizes the sender if one is not", () => {
    const { ports, answers, penalized, work } = setUp();
    verifyConflict(ports, { type: "verify-conflict", vote, against });
    work();
    expect(answers.splice(0)).toMatchObject([{ isVoteValid: true, isAgainstValid: true }]);
    expect(penalized).toEqual([]);
    const forged = { ...vote, signature: against.vote.signature };
    verifyConflict(ports, { type: "verify-conflict", vote: forged, against });
    work();
    expect(answers).toMatchObject([{ isVoteValid: false, isAgainstValid: true }]);
    expect(penalized).toEqual([peerOf(0)]);
  });

  it("VOTE-4: an offender cannot cancel or delay the check by flooding this node", () => {
    const { ports, queue, answers, work } = setUp();
    verifyConflict(ports, { type: "verify-conflict", vote, against });
    for (let i = 0; i < 3; i++) queue.offer(peerOf(0), "vote", 999, () => undefined);
    work();
    expect(answers).toHaveLength(1);
  });
});
