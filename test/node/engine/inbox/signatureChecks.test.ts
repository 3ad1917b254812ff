import { describe, expect, it } from "vitest";

import { keccakHash } from "../../../../src/base/crypto/hash.ts";
import { WorkQueue } from "../../../../src/base/runtime/workQueue.ts";
import {
  verifyConflict,
  verifyVotes,
  type SignatureCheckPorts,
} from "../../../../src/node/engine/inbox/signatureChecks.ts";
import type { PeerId } from "../../../../src/node/network/transport.ts";
import type { Event } from "../../../../src/protocol/consensus/input.ts";
import type { BufferedVote } from "../../../../src/protocol/consensus/output.ts";
import { View } from "../../../../src/protocol/scalars.ts";
import * as Vote from "../../../../src/protocol/Vote.ts";
import { fakeBls } from "../../../support/fakeBls.ts";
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
