import * as z from "zod";
import { afterEach, describe, expect, it } from "vitest";

import { keccakHash, type Hash } from "../../src/base/crypto/hash.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import * as Views from "../../src/protocol/api/views.ts";
import { absentBitmap } from "../../src/protocol/Committee.ts";
import type { Evidence } from "../../src/protocol/Evidence.ts";
import { CommitteeId, Epoch, ValidatorId, View } from "../../src/protocol/scalars.ts";
import * as Vote from "../../src/protocol/Vote.ts";
import { nativeBls } from "../support/nativeBls.ts";
import { until } from "../support/until.ts";
import type { RunningRelayer } from "./support/runningRelayer.ts";
import { createWorld, type World } from "./support/world.ts";

const hashOf = (name: string): Hash => keccakHash(new TextEncoder().encode(name));

describe("REPORT-1: evidence against the real Slasher", () => {
  let world: World;
  afterEach(() => world.close());

  it("two conflicting votes slash their validator once, and a committee without it is made at once", async () => {
    world = await createWorld({ validators: 5, rotationInterval: 10_000 });
    const { deployment, domain } = world;
    const [culprit] = deployment.validators;
    if (culprit === undefined) throw new Error("no validator");
    const statement = (message: Vote.Vote) => ({
      message,
      signers: { kind: "key", validator: ValidatorId(culprit.id) } as const,
      signature: nativeBls.sign(culprit.secretKey, Vote.digest(message, domain)),
    });
    const evidence: Evidence = {
      first: statement(Vote.notarize(Epoch(1n), View(5n), hashOf("one"))),
      second: statement(Vote.notarize(Epoch(1n), View(5n), hashOf("another"))),
    };
    const entries = [{ number: 0, evidence }];
    const node = await world.serve(world.chain, () => z.encode(Views.evidencePage, { entries, next: 1 }));
    world.chain.grow(2);
    const relayer = await world.run({ env: { CREMA_ROTATE: "true" }, nodeUrls: [node.url] });
    await until("slashed", async () => (await deployment.stakeTable.slashedAt(culprit.id)) !== 0n);
    await until("committee 2", async () => (await deployment.stakeTable.committeeCount()) === 2n);
    const nonce = await world.nonce();
    await relayer.rounds();
    expect(await world.nonce()).toBe(nonce);
  });
});

describe("REPORT-1: certificates against the real Slasher", () => {
  let world: World;
  let relayer: RunningRelayer;
  afterEach(() => world.close());

  const [one, another] = [hashOf("one"), hashOf("another")];

  /** The world's committee 1 and what its members sign. */
  async function setUp() {
    world = await createWorld();
    const { validators } = world.deployment;
    const { domain } = world;
    const sign = (index: number, message: Vote.Vote): Uint8Array =>
      nativeBls.sign(validators[index]?.secretKey ?? new Uint8Array(), Vote.digest(message, domain));
    const vote = (index: number, message: Vote.Vote) => ({
      message,
      signers: { kind: "key", validator: ValidatorId(validators[index]?.id ?? 0n) } as const,
      signature: sign(index, message),
    });
    const certificate = (signers: readonly number[], message: Vote.Vote) => {
      const signature = nativeBls.aggregate(signers.map((index) => sign(index, message)));
      if (signature === undefined) throw new Error("no aggregate");
      const absent = absentBitmap(validators.length, new Set(signers));
      return { message, signers: { kind: "committee", committee: CommitteeId(1n), absent } as const, signature };
    };
    return { vote, certificate };
  }

  async function slashedBy(...found: readonly Evidence[]): Promise<readonly bigint[]> {
    const entries = found.map((evidence, number) => ({ number, evidence }));
    const node = await world.serve(world.chain, () => z.encode(Views.evidencePage, { entries, next: 1 }));
    world.chain.grow(2);
    relayer = await world.run({ nodeUrls: [node.url] });
    const { stakeTable, validators } = world.deployment;
    const slashed = async (): Promise<bigint[]> => {
      const times = await Promise.all(validators.map(({ id }) => stakeTable.slashedAt(id)));
      return validators.map(({ id }) => id).filter((_id, index) => times[index] !== 0n);
    };
    await until("somebody is slashed", async () => (await slashed()).length > 0);
    return slashed();
  }

  it("a vote that contradicts a certificate with the same signer slashes only that signer", async () => {
    const { vote, certificate } = await setUp();
    const finalized = certificate([0, 1, 2], Vote.finalize(Epoch(1n), View(5n), one));
    const second = vote(1, Vote.nullify(Epoch(1n), View(5n)));
    expect(await slashedBy({ first: finalized, second })).toEqual([2n]);
  });

  it("HOUSE-3: two certificates slash everyone who signed both; if that is a third of the weight, the light client freezes", async () => {
    const { certificate } = await setUp();
    const first = certificate([0, 1, 2], Vote.notarize(Epoch(1n), View(5n), one));
    const second = certificate([1, 2, 3], Vote.notarize(Epoch(1n), View(5n), another));
    expect(await slashedBy({ first, second })).toEqual([2n, 3n]);
    const { anvil, lightClient } = world;
    await anvil.mine(2);
    await relayer.rounds();
    expect(await lightClient.isFrozen()).toBe(false);
    await anvil.skip(86_401);
    await world.untilFrozen();
  });
});

describe("REPORT-2: evidence that proves no offence", () => {
  let world: World;
  afterEach(() => world.close());

  it("becomes a failed job that is kept and counted, and costs no gas", async () => {
    world = await createWorld();
    const { validators } = world.deployment;
    const { domain } = world;
    const { id, secretKey } = expectPresent(validators[0], "a validator");
    // Both votes are genuine, but they are not an offence because their views differ.
    const statement = (view: bigint) => {
      const message = Vote.notarize(Epoch(1n), View(view), hashOf("one"));
      const signers = { kind: "key", validator: ValidatorId(id) } as const;
      return { message, signers, signature: nativeBls.sign(secretKey, Vote.digest(message, domain)) };
    };
    const entries = [{ number: 0, evidence: { first: statement(5n), second: statement(6n) } }];
    const node = await world.serve(world.chain, () => z.encode(Views.evidencePage, { entries, next: 1 }));
    const relayer = await world.run({ nodeUrls: [node.url] });
    const failed = 'crema_relayer_jobs_total{kind="evidence",outcome="failed"}';
    await until("the failure is counted", async () => (await relayer.metric(failed)) === 1);
    expect((await relayer.status()).jobs["failed"]).toBe(1);
    expect(await world.nonce()).toBe(0);
  });
});
