import { describe, expect, it } from "vitest";

import { ZERO_HASH } from "../../src/base/crypto/hash.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import type { AppliedResume } from "../../src/l1/follower/l1View.ts";
import type { FinalizedBlock } from "../../src/protocol/api/history.ts";
import type { ResumeRefusal, ResumeRequest } from "../../src/protocol/api/resume.ts";
import { CommitteeId, Epoch, Height } from "../../src/protocol/scalars.ts";
import { isolatedCore, stopAll } from "../node/engine/support/isolatedCore.ts";
import { createMemoryStore } from "../support/memoryStore.ts";
import { seededRandom } from "../support/seededRandom.ts";
import { checkPledges } from "./checkers/pledges.ts";
import { checkSlashable } from "./checkers/slashable.ts";
import { forkingCast } from "./committee.ts";
import { World } from "./world.ts";

/**
 * Committee 1 is validators 0 to 3. Validators 2 and 3 run twins and fork the chain. Committee 2 is 0, 1, 4 and 5, of
 * which 0 and 4 form a quorum. Each side has a follower. L1 resumes the chain of the left side (0 and 4).
 */
const HONEST = [0, 1, 4, 5] as const;
const FOLLOWERS = [6, 7] as const;
const RIGHT = new Set([1, 5, 7, 8, 9]);
/** With some seeds, machine 4 has already asked the right side for the next block when the network splits, and follows that side. */
const FORKING_SEED = 5n;

async function forkedWorld(seed: bigint, absent?: number): Promise<World> {
  const { validators, twins } = forkingCast();
  const world = new World({
    seed,
    validators,
    twins,
    followers: 2,
    side: (machine) => (RIGHT.has(machine) ? "right" : "left"),
  });
  world.start();
  if (absent !== undefined) {
    await world.run(50);
    world.machines[absent]?.crash();
  }
  await world.run(2_000);
  world.network.isSplit = true;
  await world.run(9_000);
  return world;
}

/** Reports the fork to L1, which creates a new committee. */
async function freeze(world: World, sharedHeight: bigint): Promise<void> {
  world.l1.checkpoint = { height: Height(sharedHeight), committee: CommitteeId(1n) };
  world.l1.halt("frozen");
  world.rotate();
  await world.run(world.scheduler.nowMs + 4_000);
}

function engineOf(world: World, machine: number) {
  return expectPresent(world.machines[machine]?.engine, `engine ${String(machine)}`);
}

/** Submits an operator's decision, and runs the simulation until the node responds. */
async function decide(world: World, machine: number, resume: ResumeRequest): Promise<ResumeRefusal | undefined> {
  const answer = engineOf(world, machine).signResume(resume);
  await world.run(world.scheduler.nowMs + 500);
  return answer;
}

/** The highest block that both machines have. */
async function sharedBlock(world: World, first: number, second: number): Promise<FinalizedBlock> {
  for (let height = world.heights[first] ?? 0n; height > 0n; height--) {
    const [one, other] = await Promise.all(
      [first, second].map((index) => engineOf(world, index).blockAt(Height(height))),
    );
    if (one !== undefined && one.hash === other?.hash) return one;
  }
  throw new Error("the two have no block in common");
}

async function sharedHeight(world: World): Promise<bigint> {
  return (await sharedBlock(world, 0, 1)).header.height;
}

/** The left side's latest block that both quorum members have. */
async function leftTip(world: World) {
  const { hash, header } = await sharedBlock(world, 0, 4);
  return { hash, height: header.height, epoch: header.epoch };
}

async function applied(world: World, resume: AppliedResume): Promise<void> {
  world.l1.apply(resume);
  await world.run(world.scheduler.nowMs + 1_500);
}

async function untilAbove(world: World, height: bigint, withinMs: number): Promise<void> {
  const done = (): boolean => [...HONEST, ...FOLLOWERS].every((index) => (world.heights[index] ?? 0n) > height);
  await world.run(world.scheduler.nowMs + withinMs, done);
}

/** Asserts that these machines agree up to `height`, and that the resumed epoch starts after the resumed block. */
async function expectOneChain(world: World, resume: AppliedResume, height: bigint): Promise<void> {
  const first = engineOf(world, 0);
  const length = BigInt(world.config.epochLength);
  for (const index of [...HONEST, ...FOLLOWERS]) {
    const engine = engineOf(world, index);
    for (let at = 1n; at <= height; at++) {
      const [own, other] = await Promise.all([engine.blockAt(Height(at)), first.blockAt(Height(at))]);
      expect(own?.hash, `machine ${String(index)} at ${String(at)}`).toBe(other?.hash);
      const epochsLater = (at - 1n) / length - resume.height / length;
      if (at > resume.height) expect(own?.header.epoch).toBe(resume.epoch + epochsLater);
    }
    expect((await engine.blockAt(resume.height))?.hash).toBe(resume.block);
    expect(await engine.resume()).toBeUndefined();
  }
}

describe("a forked chain", () => {
  it("RESUME-5: continues as one chain on all nodes, from the block that L1 resumes", async () => {
    const world = await forkedWorld(FORKING_SEED);
    const shared = await sharedHeight(world);
    const left = engineOf(world, 0);
    const tip = await leftTip(world);
    expect(tip.height).toBeGreaterThan(shared);
    expect((await engineOf(world, 1).status()).height).toBeGreaterThan(shared);
    world.network.isSplit = false;
    await freeze(world, shared);

    const resume = { epoch: Epoch(tip.epoch + 5n), block: tip.hash, committee: CommitteeId(2n) };
    expect(await decide(world, 1, resume)).toMatchObject({ code: "unknown-block" });
    expect(await decide(world, 0, { ...resume, epoch: tip.epoch })).toMatchObject({ code: "epoch-out-of-bounds" });
    expect(await decide(world, 0, { ...resume, committee: CommitteeId(1n) })).toMatchObject({
      code: "committee-not-newer",
    });
    expect(await decide(world, 0, resume)).toBeUndefined();
    expect(await left.resume()).toBeUndefined();
    // RESUME-4: 0 and 4 form a quorum of committee 2, and their signatures reach every node.
    expect(await decide(world, 4, resume)).toBeUndefined();
    for (const index of [0, 4]) {
      const certified = expectPresent(await engineOf(world, index).resume(), "a certified resume");
      expect(certified.message).toEqual(resume);
      expect(certified.header.height).toBe(tip.height);
    }

    const named = { ...resume, height: tip.height };
    await applied(world, named);
    await untilAbove(world, tip.height + 8n, 30_000);
    await expectOneChain(world, named, tip.height + 8n);
    expect(world.trace.fatal).toEqual([]);
    expect(checkSlashable(world.trace, new Set(HONEST))).toEqual([]);
    expect(checkPledges(world.trace, new Set(HONEST))).toEqual([]);
  });

  it.each([2n, 5n, 6n])(
    "RESUME-2, RESUME-7: recovers whichever machine crashes at any moment, seed %s",
    async (seed) => {
      const world = await forkedWorld(FORKING_SEED);
      const shared = await sharedHeight(world);
      const tip = await leftTip(world);
      world.network.isSplit = false;
      await freeze(world, shared);
      const resume = { epoch: Epoch(tip.epoch + 2n), block: tip.hash, committee: CommitteeId(2n) };
      const random = seededRandom(seed);
      const crash = async (machines: readonly number[]): Promise<void> => {
        await world.run(world.scheduler.nowMs + 30 * random.fraction());
        for (const index of machines) world.machines[index]?.crash();
        await world.run(world.scheduler.nowMs + 100);
        for (const index of machines) world.machines[index]?.restart();
        await world.run(world.scheduler.nowMs + 700);
      };
      // After the crash, only the signing record knows the decision, so the operator repeats it.
      for (const index of [0, 4]) {
        void engineOf(world, index).signResume(resume);
        await crash([index]);
        const again = await decide(world, index, resume);
        expect([undefined, "signer-refused"]).toContain(again?.code);
      }
      await world.run(world.scheduler.nowMs + 6_000);
      expect((await engineOf(world, 4).resume())?.message).toEqual(resume);
      const named = { ...resume, height: tip.height };
      world.l1.apply(named);
      for (let round = 0; round < 6; round++) {
        await world.run(world.scheduler.nowMs + 400 * random.fraction());
        await crash([...HONEST, ...FOLLOWERS].filter(() => random.fraction() < 0.5));
      }
      await untilAbove(world, tip.height + 5n, 60_000);
      await expectOneChain(world, named, tip.height + 5n);
      expect(world.trace.fatal).toEqual([]);
      expect(checkSlashable(world.trace, new Set(HONEST))).toEqual([]);
      expect(checkPledges(world.trace, new Set(HONEST))).toEqual([]);
    },
  );

  it("RESUME-5: is unaffected by an empty machine, or by late messages from the old branch", async () => {
    const world = await forkedWorld(FORKING_SEED, FOLLOWERS[0]);
    const shared = await sharedHeight(world);
    const tip = await leftTip(world);
    world.network.isSplit = false;
    await freeze(world, shared);
    // The right side does not see the resume on L1, and continues the old branch.
    world.network.isSplit = true;
    const resume = { epoch: Epoch(tip.epoch + 2n), block: tip.hash, committee: CommitteeId(2n) };
    for (const index of [0, 4]) expect(await decide(world, index, resume)).toBeUndefined();
    const named = { ...resume, height: tip.height };
    await applied(world, named);
    await world.run(world.scheduler.nowMs + 3_000);
    world.machines[FOLLOWERS[0]]?.restart();
    world.network.isSplit = false;
    await untilAbove(world, tip.height + 30n, 60_000);
    await expectOneChain(world, named, tip.height + 20n);
    expect(world.trace.fatal).toEqual([]);
    expect(checkSlashable(world.trace, new Set(HONEST))).toEqual([]);
  });
});

describe("an expired chain", () => {
  it("RESUME-5: stays halted across restarts, and continues once L1 has applied a resume", async () => {
    const weights = [4n, 4n];
    const world = new World({ seed: 5n, validators: [0, 1, 2, 3].map(() => ({ weights, isHonest: true })) });
    const all = [0, 1, 2, 3];
    world.start();
    await world.run(4_000);
    world.l1.checkpoint = { height: Height(1n), committee: CommitteeId(1n) };
    world.l1.halt("expired");
    await world.run(7_000);
    const stood = [...world.heights];
    expect(new Set(stood).size).toBe(1);
    for (const index of all) world.machines[index]?.crash();
    for (const index of all) world.machines[index]?.restart();
    world.rotate();
    await world.run(12_000);
    expect(world.heights).toEqual(stood);

    const { height, hash, epoch } = await engineOf(world, 0).status();
    const resume = { epoch: Epoch(epoch + 3n), block: hash, committee: CommitteeId(2n) };
    // An operator's second, different resume for the same epoch is refused.
    expect(await decide(world, 0, resume)).toBeUndefined();
    const below = expectPresent(await engineOf(world, 0).blockAt(Height(height - 1n)), "a block").hash;
    expect(await decide(world, 0, { ...resume, block: below })).toEqual({
      code: "signer-refused",
      refusal: "contradiction",
    });
    for (const index of [1, 2]) expect(await decide(world, index, resume)).toBeUndefined();
    expect((await engineOf(world, 3).resume())?.message).toEqual(resume);
    await applied(world, { ...resume, height });
    const done = (): boolean => all.every((index) => (world.heights[index] ?? 0n) > height + 10n);
    await world.run(world.scheduler.nowMs + 20_000, done);
    expect(done()).toBe(true);
    expect((await engineOf(world, 3).blockAt(Height(height + 1n)))?.header).toMatchObject({
      epoch: resume.epoch,
      committee: 2n,
      parent: hash,
    });
    expect(checkSlashable(world.trace, new Set(all))).toEqual([]);
    expect(world.trace.fatal).toEqual([]);
  });
});

describe("when L1 is unreachable", () => {
  const all = [0, 1, 2, 3];
  const validators = all.map(() => ({ weights: [1n], isHonest: true }));

  it("ETH-14: the chain continues across handovers and restarts if the light client was last seen live", async () => {
    const world = new World({ seed: 9n, validators });
    world.start();
    await world.run(3_000);
    for (const view of world.l1Views) view.setReachable(false);
    const before = world.heights[0] ?? 0n;
    await world.run(6_000);
    for (const index of all) world.machines[index]?.crash();
    for (const index of all) world.machines[index]?.restart();
    await world.run(12_000);
    const { epoch, height } = await engineOf(world, 0).status();
    expect(height).toBeGreaterThan(before + 24n);
    expect(epoch).toBeGreaterThan(2n);
    const block = await engineOf(world, 0).blockAt(height);
    // The anchor stays unchanged.
    expect(block?.header.l1Number).toBeLessThanOrEqual(4n);
    expect(world.trace.fatal).toEqual([]);
  });

  it("ETH-14: a chain that was last seen halted stays halted after a restart", async () => {
    const world = new World({ seed: 9n, validators });
    world.start();
    await world.run(3_000);
    world.l1.halt("frozen");
    await world.run(5_000);
    for (const view of world.l1Views) view.setReachable(false);
    for (const index of all) world.machines[index]?.crash();
    for (const index of all) world.machines[index]?.restart();
    const stood = [...world.heights];
    const votes = world.trace.signed.length;
    await world.run(12_000);
    expect(world.heights).toEqual(stood);
    expect(world.trace.signed.slice(votes)).toEqual([]);
  });

  it("ETH-14: a light client revived by a resume does not permit voting until the node has applied that resume", async () => {
    const store = createMemoryStore();
    const resume = { epoch: Epoch(3n), block: ZERO_HASH, committee: CommitteeId(2n), height: Height(9n) };
    const waiting = await isolatedCore(3, { l1: { resumes: () => [resume] }, ports: { store } });
    expect((await waiting.wait(60_000)).filter(({ type }) => type === "vote")).toEqual([]);
    await stopAll();
    // After a restart without L1, the node cannot see that a resume is due.
    const blind = await isolatedCore(3, { l1: { lightClient: () => "unknown" }, ports: { store } });
    expect((await blind.wait(60_000)).filter(({ type }) => type === "vote")).toEqual([]);
    await stopAll();
  });

  it("ETH-14: a node votes only if it has read L1 before", async () => {
    const silent = await isolatedCore(3, { l1: { lightClient: () => "unknown" } });
    expect((await silent.wait(60_000)).filter(({ type }) => type === "vote")).toEqual([]);
    const knowing = await isolatedCore(3);
    expect((await knowing.wait(60_000)).filter(({ type }) => type === "vote")).not.toEqual([]);
    await stopAll();
  });
});
