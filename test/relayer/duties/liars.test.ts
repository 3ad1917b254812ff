import { describe, expect, it } from "vitest";

import type { Sources, State } from "../../../relayer/duties/duty.ts";
import { createEvidence } from "../../../relayer/duties/evidence.ts";
import { Installation } from "../../../relayer/duties/install.ts";
import { createResume } from "../../../relayer/duties/resume.ts";
import { nobleBls } from "../../../src/base/crypto/blsNoble.ts";
import { ZERO_HASH } from "../../../src/base/crypto/hash.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { absentBitmap } from "../../../src/protocol/Committee.ts";
import type { Evidence } from "../../../src/protocol/Evidence.ts";
import { CommitteeId, Epoch, ValidatorId, View } from "../../../src/protocol/scalars.ts";
import * as Vote from "../../../src/protocol/Vote.ts";
import { book } from "../../l1/fakeL1.ts";
import { saltOf, TestChain } from "../support/chain.ts";

const secretKey = new Uint8Array(32).fill(1);
const key = nobleBls.publicKey(secretKey);
const domain = { chainId: 1n, stakeTable: book.stakeTable, salt: saltOf("x") };
const NO_SIGNATURE = new Uint8Array(96).fill(0xff);
const committee = {
  id: CommitteeId(1n),
  randomness: ZERO_HASH,
  createdNumber: 1n,
  createdAt: 1n,
  members: [{ validator: ValidatorId(1n), key, weight: 100n, transportKey: new Uint8Array(32), address: "" }],
};

function sourcesOf(over: Partial<Sources>): Sources {
  const stake = { keysOf: () => [key], committee: () => committee, newestCommittees: () => [committee] };
  return { contracts: book, domain, stake, logger: silentLogger, isOpen: () => false, ...over } as unknown as Sources;
}

describe("SOURCE-3: a malformed signature does not block other nodes' responses", () => {
  it("in evidence", async () => {
    const vote = (name: string) => {
      const message = Vote.notarize(Epoch(1n), View(5n), saltOf(name));
      const signers = { kind: "key", validator: ValidatorId(1n) } as const;
      return { message, signers, signature: nobleBls.sign(secretKey, Vote.digest(message, domain)) };
    };
    const certificate = (name: string) => {
      const signers = { kind: "committee", committee: CommitteeId(1n), absent: absentBitmap(1, new Set([0])) } as const;
      return { ...vote(name), signers, signature: NO_SIGNATURE };
    };
    const invented: Evidence = { first: certificate("one"), second: certificate("another") };
    const real: Evidence = { first: vote("one"), second: vote("another") };
    const evidence = (from: ReadonlyMap<string, number>) => {
      const pieces = [invented, real].map((each, number) => ({ number, evidence: each, node: "a" }));
      return Promise.resolve(pieces.slice(from.get("a") ?? 0));
    };
    const duty = createEvidence();
    const sources = sourcesOf({ nodes: { evidence } as unknown as Sources["nodes"] });
    expect(await duty({} as State, sources)).toHaveLength(1);
    expect(await duty({} as State, sources)).toHaveLength(0);
  });

  it("in a resume", async () => {
    const signers = { committee: 2n, secretKeys: [secretKey] };
    const chain = new TestChain({ ...domain, epochLength: 100n, signers, l1Number: () => 1n });
    chain.grow(3);
    const real = chain.signResume(5n, signers);
    const invented = { ...real, signature: NO_SIGNATURE };
    const pending = { epoch: Epoch(0n), committee: CommitteeId(0n), applicableAt: 0n };
    const l1 = { pendingResume: () => pending, fileOf: () => "0x01", keyFiles: () => [] };
    const nodes = { resumes: () => Promise.resolve([invented, real]) };
    const state = { client: { frozen: true, height: 3n }, head: { number: 1n, time: 1n } } as unknown as State;
    const sources = sourcesOf({ l1, reader: l1, nodes } as unknown as Partial<Sources>);
    const drafts = await createResume(new Installation())(state, sources);
    expect(drafts.filter(({ label }) => label.startsWith("resume-5"))).toHaveLength(1);
  });
});
