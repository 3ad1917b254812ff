import type { Random } from "../../src/base/runtime/random.ts";
import { checkAccountability, convictedWeight } from "./checkers/accountability.ts";
import { checkAgreement } from "./checkers/agreement.ts";
import { checkSlashable } from "./checkers/slashable.ts";
import type { Violation } from "./checkers/violation.ts";
import { below, pick } from "./faults.ts";
import type { Machine } from "./machine.ts";
import { CALM } from "./network.ts";
import { World } from "./world.ts";

/**
 * Simulations in which a coalition with more than a third of the weight, but less than a quorum, runs twins and shows
 * different chains to two halves of the honest validators. Agreement is lost, but accountability must hold: once the
 * partition heals, the honest nodes' evidence convicts more than a third, and no honest validator.
 */

const FULL_WEIGHT = 65_535;
const TOGETHER_MS = 3_000;
const SPLIT_MS = 9_000;
const PAUSE_MS = 1_500;
/** How long the halves have to detect the fork. Faults continue for the first part of this time. */
const HEALED_MS = 40_000;
const WEATHER_MS = 4_000;

export interface ForkResult {
  readonly seed: bigint;
  /** Whether honest nodes finalized different blocks. */
  readonly isForked: boolean;
  /** Share of the committee's weight that the evidence convicts, 0 to 1. */
  readonly convicted: number;
  readonly violations: readonly Violation[];
}

interface Coalition {
  readonly weights: readonly bigint[];
  /** The number of honest validators. They come first, and the rest run twins. */
  readonly honest: number;
  /** Which half an honest validator is in. */
  readonly isRight: readonly boolean[];
}

/** Draws weights and halves until the coalition forms a quorum with either half, but not without one. */
function coalition(random: Random): Coalition {
  for (;;) {
    const honest = 2 + below(random, 4);
    const seats = honest + 1 + below(random, 4);
    const isSkewed = random.fraction() < 0.5;
    const weights = Array.from({ length: seats }, () =>
      BigInt(isSkewed ? 1 + below(random, FULL_WEIGHT) : FULL_WEIGHT),
    );
    const isRight = Array.from({ length: honest }, (_, index) => index % 2 === 1);
    const weigh = (filter: (index: number) => boolean): bigint =>
      weights.reduce((sum, weight, index) => sum + (filter(index) ? weight : 0n), 0n);
    const quorum = (2n * weigh(() => true)) / 3n + 1n;
    const twins = weigh((index) => index >= honest);
    const halves = [true, false].map((side) => weigh((index) => index < honest && isRight[index] === side));
    if (seats >= 4 && twins < quorum && halves.every((half) => half + twins >= quorum)) {
      return { weights, honest, isRight };
    }
  }
}

/** Runs one seed. */
export async function runFork(seed: bigint): Promise<ForkResult> {
  const random = new World({ seed, validators: [] }).random("forks");
  const { weights, honest, isRight } = coalition(random);
  const twins = weights.flatMap((_, index) => (index < honest ? [] : [index]));
  const world = new World({
    seed,
    validators: weights.map((weight, index) => ({ weights: [weight], isHonest: index < honest })),
    twins,
    side: (machine) => (isRight[machine] === true || machine >= weights.length ? "right" : "left"),
  });
  const sides = [twins, twins.map((_, index) => weights.length + index)].map((indices) =>
    indices.flatMap((index) => world.machines[index] ?? []),
  );
  world.start();
  await world.run(TOGETHER_MS);
  world.network.isSplit = true;
  const splitUntilMs = TOGETHER_MS + SPLIT_MS;
  while (world.scheduler.nowMs < splitUntilMs) {
    disturb(world, random, sides, honest);
    await world.run(Math.min(splitUntilMs, world.scheduler.nowMs + random.fraction() * PAUSE_MS));
  }
  for (const machine of world.machines) if (!machine.isUp) machine.restart();
  world.network.isSplit = false;
  world.network.conditions = { ...CALM, delayMaxMs: 300, loss: random.fraction() * 0.3 };
  await world.run(splitUntilMs + WEATHER_MS);
  world.network.conditions = CALM;
  await world.run(splitUntilMs + HEALED_MS);
  return judge(world, seed, honest);
}

/** Stops or restarts one half's twins so that the views drift apart, or crashes or restarts an honest machine. */
function disturb(world: World, random: Random, sides: readonly (readonly Machine[])[], honest: number): void {
  if (random.fraction() < 0.3) {
    const machine = world.machines[below(random, honest)];
    if (machine?.isUp === true) machine.crash();
    else machine?.restart();
    return;
  }
  const isResting = random.fraction() < 0.4;
  for (const machine of pick(random, sides) ?? []) {
    if (isResting && machine.isUp) machine.crash();
    else if (!isResting && !machine.isUp) machine.restart();
  }
}

/** Evaluates a simulation whose first `count` validators are honest. */
export async function judge(world: World, seed: bigint, count: number): Promise<ForkResult> {
  const honest = new Set(Array.from({ length: count }, (_, index) => index));
  const engines = [...honest].flatMap((index) => world.machines[index]?.engine ?? []);
  const { committees } = world.l1;
  const [committee] = committees;
  if (committee === undefined) throw new Error("a world has a committee");
  const isForked = checkAgreement(world.trace, honest).length > 0;
  const { convicted, total } = await convictedWeight(engines, committees, committee);
  const innocent = new Set(committee.members.slice(0, count).map(({ validator }) => validator));
  const accounts = isForked ? await checkAccountability(engines, committees, committee, innocent) : [];
  const faults = world.trace.fatal
    .filter(({ machine }) => honest.has(machine))
    .map(({ error }): Violation => ({ property: "fault", detail: String(error.stack) }));
  return {
    seed,
    isForked,
    convicted: Number(convicted) / Number(total),
    violations: [...accounts, ...checkSlashable(world.trace, honest), ...faults],
  };
}
