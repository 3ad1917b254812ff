import { describe, expect, it } from "vitest";

import { ZERO_HASH } from "../../src/base/crypto/hash.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import type { AppliedResume } from "../../src/l1/follower/l1View.ts";
import { Epoch, Height } from "../../src/protocol/scalars.ts";
import { checkPermission, GRACE_MS, type Reading } from "./checkers/permission.ts";
import { judge } from "./verdict.ts";
import { World } from "./world.ts";

const ALL = [0, 1, 2, 3];
/** A change on L1 reaches every node that is connected to it within this time, and is then on its disk. */
const SEEN_MS = 2_000;
/** A node that may vote does so within this time after a restart. */
const SILENT_MS = 4_000;

/** Four equal validators, any three of which are a quorum. */
class Validators {
  readonly world = new World({ seed: 9n, validators: ALL.map(() => ({ weights: [1n], isHonest: true })) });

  static async running(): Promise<Validators> {
    const validators = new Validators();
    validators.world.start();
    await validators.grow(ALL);
    return validators;
  }

  pass(ms: number, isDone?: () => boolean): Promise<void> {
    return this.world.run(this.world.scheduler.nowMs + ms, isDone);
  }

  /** Fails unless these machines get three blocks beyond the highest that any of them has. */
  async grow(machines: readonly number[]): Promise<void> {
    const heights = (): number[] => machines.map((index) => Number(this.world.heights[index]));
    const goal = Math.max(...heights()) + 3;
    await this.pass(20_000, () => Math.min(...heights()) >= goal);
    expect(Math.min(...heights())).toBeGreaterThanOrEqual(goal);
  }

  /** The epochs in which these machines vote during the next `SILENT_MS`. */
  async votedEpochs(machines: readonly number[]): Promise<Set<bigint>> {
    const { signed } = this.world.trace;
    const before = signed.length;
    await this.pass(SILENT_MS);
    return new Set(signed.slice(before).flatMap(({ machine, vote }) => (machines.includes(machine) ? vote.epoch : [])));
  }

  setL1(machines: readonly number[], isReachable: boolean): void {
    for (const index of machines) this.world.l1Views[index]?.setReachable(isReachable);
  }

  restartWithoutL1(machines: readonly number[]): void {
    this.setL1(machines, false);
    for (const index of machines) this.world.machines[index]?.crash();
    for (const index of machines) this.world.machines[index]?.restart();
  }

  /** Has L1 resume the chain from its first block, which abandons all later ones. */
  async resume(): Promise<AppliedResume> {
    const first = await this.world.machines[0]?.engine?.blockAt(Height(1n));
    return this.world.l1.apply({ epoch: Epoch(50n), block: expectPresent(first, "a block").hash, height: Height(1n) });
  }

  /** Fails unless these machines get into the resumed epoch, and add blocks there. */
  async join(machines: readonly number[], { epoch }: AppliedResume): Promise<void> {
    const hasJoined = (index: number): boolean =>
      this.world.trace.stored.some((block) => block.machine === index && block.epoch >= epoch);
    await this.pass(20_000, () => machines.every(hasJoined));
    expect(machines.filter(hasJoined)).toEqual(machines);
    await this.grow(machines);
  }

  async expectNoViolation(): Promise<void> {
    expect(await judge(this.world, ALL, new Set(), false)).toEqual([]);
  }
}

describe("permission to vote", () => {
  it("ETH-14: a node that starts for the first time votes only once it has read L1", async () => {
    const validators = new Validators();
    validators.setL1([3], false);
    validators.world.l1Views[3]?.forget();
    validators.world.start();
    await validators.grow([0, 1, 2]);
    expect(await validators.votedEpochs([3])).toEqual(new Set());
    validators.setL1([3], true);
    await validators.grow(ALL);
    expect(await validators.votedEpochs([3])).not.toEqual(new Set());
    await validators.expectNoViolation();
  });

  it("ETH-14: the chain survives the restart of more than a third during an outage of L1", async () => {
    const validators = await Validators.running();
    validators.restartWithoutL1([2, 3]);
    await validators.grow(ALL);
    await validators.expectNoViolation();
  });

  it("ETH-14: a freeze that a node has seen binds it after a restart, until it sees the resume", async () => {
    const validators = await Validators.running();
    validators.world.l1.halt("frozen");
    validators.world.rotate();
    await validators.pass(SEEN_MS);
    validators.restartWithoutL1(ALL);
    expect(await validators.votedEpochs(ALL)).toEqual(new Set());
    const resume = await validators.resume();
    expect(await validators.votedEpochs(ALL)).toEqual(new Set());
    validators.setL1(ALL, true);
    await validators.join(ALL, resume);
    await validators.expectNoViolation();
  });

  it("ETH-14: a node that has lost its block store votes only once it has read L1 again", async () => {
    const validators = await Validators.running();
    const machine = expectPresent(validators.world.machines[3], "a machine");
    validators.setL1([3], false);
    machine.crash();
    machine.disk.loseChain();
    machine.restart();
    await validators.grow([0, 1, 2]);
    expect(await validators.votedEpochs([3])).toEqual(new Set());
    validators.setL1([3], true);
    await validators.grow(ALL);
    expect(await validators.votedEpochs([3])).not.toEqual(new Set());
  });

  it("ETH-14: nodes that missed a freeze keep voting, incur no offence, and lose those blocks to the resume", async () => {
    const validators = await Validators.running();
    validators.setL1(ALL, false);
    validators.world.l1.halt("frozen");
    validators.world.rotate();
    await validators.pass(SEEN_MS);
    validators.restartWithoutL1(ALL);
    await validators.grow(ALL);
    validators.setL1(ALL, true);
    await validators.pass(SEEN_MS);
    expect(await validators.votedEpochs(ALL)).toEqual(new Set());
    await validators.join(ALL, await validators.resume());
    await validators.expectNoViolation();
  });

  it("ETH-14: a node that missed a resume votes alone in its old epoch, and joins once it has read L1", async () => {
    const validators = await Validators.running();
    validators.setL1([3], false);
    validators.world.l1.halt("expired");
    await validators.pass(SEEN_MS);
    const resume = await validators.resume();
    await validators.join([0, 1, 2], resume);
    validators.restartWithoutL1([3]);
    const epochs = [...(await validators.votedEpochs([3]))];
    expect(epochs.map((epoch) => epoch < resume.epoch)).toEqual([true]);
    validators.setL1([3], true);
    await validators.join(ALL, resume);
    await validators.expectNoViolation();
  });

  it("ETH-14: a node that has applied a resume votes in the new epoch after a restart", async () => {
    const validators = await Validators.running();
    validators.world.l1.halt("expired");
    await validators.pass(SEEN_MS);
    await validators.join(ALL, await validators.resume());
    validators.restartWithoutL1(ALL);
    await validators.grow(ALL);
    await validators.expectNoViolation();
  });

  it("ETH-14: a node that has seen a resume, but could not apply it, does not vote after a restart", async () => {
    const validators = await Validators.running();
    // The nodes never see a halt, only a live light client whose block they cannot get.
    validators.world.l1.apply({ epoch: Epoch(50n), block: ZERO_HASH, height: Height(1n) });
    await validators.pass(SEEN_MS);
    validators.restartWithoutL1(ALL);
    expect(await validators.votedEpochs(ALL)).toEqual(new Set());
    expect(checkPermission(validators.world.trace, new Set(ALL))).toEqual([]);
  });
});

describe("checkPermission", () => {
  const live: Reading = { machine: 0, atMs: 0, isLive: true, resumedEpoch: 0n };
  const halted: Reading = { ...live, atMs: 1_000, isLive: false };
  const bound = halted.atMs + GRACE_MS;

  it.each<readonly [string, number, readonly Reading[], readonly number[], number]>([
    ["a vote after a live reading and a restart", 0, [live], [2_000], 3_000],
    ["a vote before any reading", 1, [{ ...live, atMs: 10 }], [], 5],
    ["a vote that was under way at a halt", 0, [live, halted], [], bound - 1],
    ["a vote after a halt", 1, [live, halted], [], bound],
    ["a vote after a halt and a restart", 1, [live, halted], [bound], 3_000],
    ["a vote after a halt that a crash kept from the disk", 0, [live, halted], [bound - 1], 3_000],
    ["a vote below a resumed epoch", 1, [live, { ...halted, isLive: true, resumedEpoch: 6n }], [], 3_000],
    ["a vote in a resumed epoch", 0, [halted, { ...live, atMs: 2_900, resumedEpoch: 5n }], [], 3_000],
  ])("ETH-14: %s has %s violations", (_, count, readings, crashesMs, atMs) => {
    const crashes = crashesMs.map((crashMs) => ({ machine: 0, atMs: crashMs }));
    const trace = { readings, crashes, signed: [{ machine: 0, atMs, vote: { epoch: 5n } }] };
    expect(checkPermission(trace, new Set([0]))).toHaveLength(count);
    expect(checkPermission(trace, new Set([1]))).toEqual([]);
  });
});
