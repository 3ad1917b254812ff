import { afterEach, describe, expect, it } from "vitest";

import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import type { L1View } from "../../../src/l1/follower/l1View.ts";
import { ChainStore } from "../../../src/node/chain/chainStore.ts";
import {
  RESUME_REPEAT_MS,
  RESUMES_PER_SIGNER_MAX,
  ResumeCollector,
  type ResumptionPorts,
} from "../../../src/node/forks/resumption.ts";
import type * as Evidence from "../../../src/protocol/Evidence.ts";
import * as Genesis from "../../../src/protocol/Genesis.ts";
import * as Header from "../../../src/protocol/Header.ts";
import * as Resume from "../../../src/protocol/Resume.ts";
import { CommitteeId, Epoch, Height } from "../../../src/protocol/scalars.ts";
import { fakeBls } from "../../support/fakeBls.ts";
import { manualClock } from "../../support/manualClock.ts";
import { memoryPayloads } from "../../support/memoryPayloads.ts";
import { createMemoryStore } from "../../support/memoryStore.ts";
import { committeeOf, fixedL1 } from "../engine/support/fixedL1.ts";
import { committee, config, domain, epoch, members, peerOf, secrets } from "../engine/support/fourMembers.ts";
import { plainSigner } from "../engine/support/plainSigner.ts";
import { scriptedMesh, type ScriptedMesh } from "../mesh/scriptedMesh.ts";

const genesis = Header.hash(Genesis.header(config));
const other = Header.hash({ ...Genesis.header(config), timestamp: 1n });

/** L1 knows committees 2 and 3 of the same members; its client is frozen at genesis. */
const haltedL1: L1View = {
  ...fixedL1(members),
  lightClient: () => "frozen",
  checkpoint: () => ({ height: Height(0n), committee: CommitteeId(1n) }),
  committee: (id) => (id <= 3n ? { ...committee, id } : undefined),
};

interface World extends ScriptedMesh {
  readonly resumption: ResumeCollector;
  readonly clock: ReturnType<typeof manualClock>;
  readonly offences: Evidence.Offence[];
  readonly evidence: Evidence.Evidence[];
  /** What the signer was shown. */
  readonly observed: Evidence.Message[];
  /** Delivers signed resumes from a member. */
  readonly say: (seat: number, ...votes: Resume.SignedResume[]) => Promise<void>;
}

const running: ResumeCollector[] = [];
afterEach(() => {
  for (const resumption of running.splice(0)) resumption.close();
});

/** The member of seat 3, unless `signers` names others. Everything is at the height of genesis. */
async function world(l1: Partial<L1View> = {}, changes: Partial<ResumptionPorts> = {}): Promise<World> {
  const clock = manualClock();
  const [offences, evidence, observed]: [Evidence.Offence[], Evidence.Evidence[], Evidence.Message[]] = [[], [], []];
  const made = scriptedMesh({
    resumes: (from, votes) => {
      resumption.receive(from, votes);
    },
  });
  const secret = expectPresent(secrets[3], "a member");
  const signer = plainSigner(fakeBls, secret, domain, (message) => observed.push(message));
  const resumption = new ResumeCollector({
    clock,
    config,
    domain,
    logger: silentLogger,
    bls: fakeBls,
    mesh: made.mesh,
    l1: { ...haltedL1, ...l1 },
    keys: { signers: () => [signer] },
    chain: await ChainStore.open(createMemoryStore(), await memoryPayloads(), Genesis.header(config)),
    epoch: () => epoch,
    changed: () => undefined,
    evidence: {
      save: (found, offence) => {
        evidence.push(found);
        offences.push(offence);
      },
    },
    fail: (error) => {
      throw error;
    },
    ...changes,
  });
  running.push(resumption);
  const say = async (seat: number, ...votes: Resume.SignedResume[]): Promise<void> => {
    made.hear(peerOf(seat), { type: "resumes", votes });
    await made.settle();
  };
  return { ...made, resumption, clock, offences, evidence, observed, say };
}

function signedBy(signer: number, changes: Partial<Resume.Resume> = {}): Resume.SignedResume {
  const resume = { epoch: Epoch(3n), block: genesis, committee: CommitteeId(2n), ...changes };
  const secret = expectPresent(secrets[signer], "a member");
  return { resume, signer, signature: fakeBls.sign(secret, Resume.digest(resume, domain)) };
}

describe("resumes that others have signed", () => {
  it("RESUME-3, RESUME-4: form a certificate at quorum, whoever relays them", async () => {
    const { resumption, say, penalties } = await world();
    await say(1, signedBy(0), signedBy(1));
    expect(resumption.certificate()).toBeUndefined();
    await say(1, signedBy(1), signedBy(2));
    const found = expectPresent(resumption.certificate(), "a certificate");
    expect(found).toMatchObject({ message: signedBy(0).resume, absent: Uint8Array.of(0b1000) });
    const keys = members.slice(0, 3).map(({ key }) => key);
    expect(fakeBls.verifyAggregate(keys, Resume.digest(found.message, domain), found.signature)).toBe(true);
    expect(penalties).toEqual([]);
  });

  it("RESUME-4: the certificate with the highest epoch is returned until L1 has applied one at least as high", async () => {
    const resumes: ReturnType<L1View["resumes"]>[number][] = [];
    const { resumption, say } = await world({ resumes: () => resumes });
    for (const at of [Epoch(5n), Epoch(3n)]) await say(1, ...[0, 1, 2].map((seat) => signedBy(seat, { epoch: at })));
    expect(resumption.certificate()?.message.epoch).toBe(5n);
    resumes.push({ epoch: Epoch(5n), block: other, committee: CommitteeId(2n), height: Height(9n) });
    expect(resumption.certificate()).toBeUndefined();
  });

  it("RESUME-3, RESUME-4: may be signed again by the next committee, whose certificate then takes precedence", async () => {
    const { resumption, say, offences } = await world();
    for (const [id, at] of [
      [2n, 3n],
      [3n, 3n],
      [2n, 5n],
    ] as const) {
      await say(1, ...[0, 1, 2].map((seat) => signedBy(seat, { committee: CommitteeId(id), epoch: Epoch(at) })));
    }
    expect(resumption.certificate()?.message).toMatchObject({ committee: 3n, epoch: 3n });
    expect(offences).toEqual([]);
  });

  it.each<readonly [string, Partial<L1View>, Resume.SignedResume]>([
    ["while the light client is live", { lightClient: () => "live" }, signedBy(0)],
    ["from the installed committee", {}, signedBy(0, { committee: CommitteeId(1n) })],
    ["from a committee that L1 does not know", {}, signedBy(0, { committee: CommitteeId(7n) })],
    ["from a nonexistent seat", {}, { ...signedBy(0), signer: 4 }],
    ["for an epoch that the chain reaches without a resume", {}, signedBy(0, { epoch: Epoch(1n) })],
  ])("RESUME-3: are ignored %s", async (_, l1, vote) => {
    const { resumption, say, penalties, sent } = await world(l1);
    await say(1, vote);
    expect([resumption.held, penalties, sent]).toEqual([0, [], []]);
  });

  it("RESUME-3: are penalized if forged", async () => {
    const { resumption, say, penalties } = await world();
    await say(1, { ...signedBy(0), signature: new Uint8Array(96) });
    expect([resumption.held, penalties]).toEqual([0, ["invalid-signature"]]);
  });

  it("RESUME-3: are relayed once, and limited per signer to those with the highest epochs", async () => {
    const { resumption, say, sent } = await world();
    for (let at = 2n; at <= BigInt(RESUMES_PER_SIGNER_MAX) + 2n; at++) {
      for (const from of [1, 2]) await say(from, signedBy(0, { epoch: Epoch(at) }));
    }
    expect(resumption.held).toBe(RESUMES_PER_SIGNER_MAX);
    expect(sent).toHaveLength(3 * (RESUMES_PER_SIGNER_MAX + 1));
    await say(1, signedBy(0, { epoch: Epoch(2n) }));
    expect(resumption.held).toBe(RESUMES_PER_SIGNER_MAX);
    await say(1, signedBy(1));
    expect(resumption.held).toBe(RESUMES_PER_SIGNER_MAX + 1);
  });

  it("RESUME-3: are evidence of S5 if one signer names two blocks for the same epoch", async () => {
    const { say, offences, evidence } = await world();
    await say(1, signedBy(0), signedBy(0, { block: other }));
    expect(offences).toEqual(["S5"]);
    expect(evidence[0]?.first.signers).toEqual({ kind: "key", validator: members[0]?.validator });
  });

  it("SIGN-8: are shown to the signer if another machine signed them with this node's key", async () => {
    const { say, observed } = await world();
    await say(1, signedBy(3), signedBy(1));
    expect(observed).toEqual([{ kind: "resume", ...signedBy(3).resume }]);
  });
});

describe("an operator's decision to resume", () => {
  it.each<readonly [string, Partial<L1View>, Partial<Resume.Resume>]>([
    ["not-halted", { lightClient: () => "live" }, {}],
    ["not-halted", { lightClient: () => "unknown" }, {}],
    ["unknown-committee", {}, { committee: CommitteeId(7n) }],
    ["committee-not-newer", {}, { committee: CommitteeId(1n) }],
    ["unknown-block", {}, { block: other }],
    ["committee-not-trusted", { isTrusted: () => false }, {}],
    ["epoch-out-of-bounds", {}, { epoch: Epoch(1n) }],
    ["epoch-out-of-bounds", {}, { epoch: Epoch(65_538n) }],
    ["block-below-checkpoint", { checkpoint: () => ({ height: Height(1n), committee: CommitteeId(1n) }) }, {}],
    ["not-a-member", { committee: (id) => ({ ...committeeOf(members.slice(0, 3)), id }) }, {}],
  ])("RESUME-1: is refused with %s, and nothing is signed", async (code, l1, request) => {
    const { resumption, sent } = await world(l1);
    expect(await resumption.sign(signedBy(3, request).resume)).toMatchObject({ code });
    expect([resumption.held, sent]).toEqual([0, []]);
  });

  it("RESUME-1: is refused without a signer, or for an epoch that this node follows, even if L1 would accept it", async () => {
    const { resume } = signedBy(0);
    expect(await (await world({}, { keys: { signers: () => [] } })).resumption.sign(resume)).toEqual({
      code: "no-signer",
    });
    const { resumption } = await world({}, { epoch: () => Epoch(3n) });
    expect(await resumption.sign(resume)).toEqual({ code: "epoch-followed", given: 3n, followed: 3n });
    expect(await resumption.sign({ ...resume, epoch: Epoch(4n) })).toBeUndefined();
  });

  it("RESUME-1: is signed and rebroadcast if L1 would accept it, including for the next committee", async () => {
    const { resumption, sent, clock } = await world();
    resumption.start();
    for (const id of [2n, 3n]) {
      expect(await resumption.sign(signedBy(3, { committee: CommitteeId(id) }).resume)).toBeUndefined();
    }
    expect(resumption.held).toBe(2);
    sent.splice(0);
    clock.advance(RESUME_REPEAT_MS);
    expect(sent).toHaveLength(3);
    expect(sent[0]?.message).toMatchObject({ type: "resumes", votes: [{ signer: 3 }, { signer: 3 }] });
  });

  it("RESUME-2: stops voting in lower epochs before signing, and restarts it if the signer refuses", async () => {
    const secret = expectPresent(secrets[3], "a member");
    const barred: boolean[] = [];
    const refusal = { code: "voted-later", epoch: Epoch(3n), voted: Epoch(9n) } as const;
    const refusing = {
      ...plainSigner(fakeBls, secret, domain),
      sign: () => Promise.resolve({ ok: false, refusal } as const),
    };
    const made = await world(
      {},
      { keys: { signers: () => [refusing] }, changed: () => barred.push(made.resumption.forbidsVoting(epoch)) },
    );
    expect(await made.resumption.sign(signedBy(3).resume)).toMatchObject({ code: "signer-refused" });
    expect(barred).toEqual([true, false]);
    const signed = { ...plainSigner(fakeBls, secret, domain), resumed: () => signedBy(3).resume };
    const { resumption } = await world({}, { keys: { signers: () => [signed] } });
    expect([2n, 3n].map((at) => resumption.forbidsVoting(Epoch(at)))).toEqual([true, false]);
  });

  it("RESUME-2: is rebroadcast from the signer's record after a restart", async () => {
    const secret = expectPresent(secrets[3], "a member");
    const signer = { ...plainSigner(fakeBls, secret, domain), resumed: () => signedBy(3).resume };
    const { resumption, sent, settle, clock } = await world({}, { keys: { signers: () => [signer] } });
    resumption.start();
    await settle();
    clock.advance(RESUME_REPEAT_MS);
    expect(sent[0]?.message).toEqual({ type: "resumes", votes: [signedBy(3)] });
  });
});
