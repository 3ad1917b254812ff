import type { Random } from "../../src/base/runtime/random.ts";
import { BEHAVIOURS, TARGETED_BEHAVIOURS } from "./byzantine/all.ts";
import { below, pick } from "./faults.ts";
import type { ValidatorPlan } from "./world.ts";

type Weights = readonly bigint[];

/** Draws weights: equal, skewed, with one seat just under a third, or with tiny seats. */
function weightProfile(random: Random, seats: number): { readonly name: string; readonly weights: Weights } {
  const full = 65_535n;
  switch (below(random, 4)) {
    case 0:
      return { name: "equal", weights: new Array<bigint>(seats).fill(full) };
    case 1:
      return { name: "skewed", weights: Array.from({ length: seats }, (_, i) => full / BigInt(i + 1)) };
    case 2: {
      const others = Array.from({ length: seats - 1 }, () => (2n * full) / BigInt(seats - 1) + 1n);
      return { name: "third", weights: [full, ...others.map((weight) => (weight < full ? weight : full))] };
    }
    default: {
      const heavy = Math.max(4, seats - 2);
      return { name: "dust", weights: Array.from({ length: seats }, (_, i) => (i < heavy ? full : 1n)) };
    }
  }
}

/**
 * Draws a sequence of committees. Each seat keeps its weight, halves it, leaves or joins. At least four seats remain.
 */
function committeesOf(random: Random, first: Weights, reserve: number): bigint[][] {
  const rounds = 3;
  const plans = [...first.map((weight) => [weight]), ...Array.from({ length: reserve }, () => [0n])];
  for (let round = 1; round < rounds; round++) {
    for (const [index, plan] of plans.entries()) {
      const now = plan.at(-1) ?? 0n;
      const chance = random.fraction();
      const isReserve = index >= first.length;
      if (isReserve && chance < 0.6) plan.push(65_535n);
      else if (index >= 4 && chance < 0.3) plan.push(0n);
      else plan.push(chance > 0.85 && now > 1n ? now / 2n : now);
    }
  }
  return plans;
}

/** Whether these seats together stay below a third in every committee. */
export function isBelowThird(plans: readonly (readonly bigint[])[], chosen: ReadonlySet<number>): boolean {
  const rounds = plans[0]?.length ?? 0;
  for (let round = 0; round < rounds; round++) {
    const weigh = (filter: (index: number) => boolean): bigint =>
      plans.reduce((sum, plan, index) => sum + (filter(index) ? (plan[round] ?? 0n) : 0n), 0n);
    if (3n * weigh((index) => chosen.has(index)) >= weigh(() => true)) return false;
  }
  return true;
}

/** The participants in a simulation. */
export interface Cast {
  readonly validators: ValidatorPlan[];
  readonly twins: number[];
  readonly followers: number;
  readonly notes: string[];
  /** Each machine's side of the partition. If this is set, committee 1 may fork the chain. */
  readonly side?: (machine: number) => string;
}

/**
 * Draws the validators, their weights over time, and which are Byzantine. Half of the adversaries use targeted attacks.
 */
export function cast(random: Random): Cast {
  const seats = 4 + below(random, 4);
  const profile = weightProfile(random, seats);
  const plans = committeesOf(random, profile.weights, below(random, 2));
  const adversaries = new Set<number>();
  const notes = [`weights:${profile.name}`];
  for (let tries = below(random, 4); tries > 0; tries--) {
    const candidate = below(random, plans.length);
    if (isBelowThird(plans, new Set([...adversaries, candidate]))) adversaries.add(candidate);
  }
  // Even dust seats hold a shard each, and all of them may withhold it.
  const dust = profile.weights.flatMap((weight, index) => (weight === 1n ? [index] : []));
  const isHolding = (index: number): boolean => holding.has(index);
  const holding = new Set(
    random.fraction() < 0.5 && isBelowThird(plans, new Set([...adversaries, ...dust])) ? dust : [],
  );
  for (const index of holding) adversaries.add(index);
  const twins: number[] = [];
  const validators = plans.map((weights, index): ValidatorPlan => {
    if (!adversaries.has(index)) return { weights, isHonest: true };
    if (isHolding(index)) {
      notes.push("byzantine:dustWithholder");
      return {
        weights,
        isHonest: false,
        ...(BEHAVIOURS["withholder"] === undefined ? {} : { tamper: BEHAVIOURS["withholder"] }),
      };
    }
    if (random.fraction() < 0.15) {
      twins.push(index);
      notes.push("byzantine:twins");
      return { weights, isHonest: false };
    }
    const behaviours = random.fraction() < 0.5 ? TARGETED_BEHAVIOURS : BEHAVIOURS;
    const name = pick(random, Object.keys(behaviours)) ?? "silent";
    notes.push(`byzantine:${name}`);
    const tamper = behaviours[name];
    return { weights, isHonest: false, ...(tamper === undefined ? {} : { tamper }) };
  });
  return { validators, twins, followers: below(random, 2), notes };
}

/**
 * Half of committee 1 runs twins on both sides of a partition that also separates the honest members, so the chain
 * forks. The next committee is honest, with a quorum on one side.
 */
export function forkingCast(): Cast {
  const weights = [
    [4n, 3n],
    [4n, 1n],
    [4n, 0n],
    [4n, 0n],
    [0n, 3n],
    [0n, 1n],
  ];
  const twins = [2, 3];
  const right = new Set([1, 5, 7, 8]);
  return {
    validators: weights.map((each, index) => ({ weights: each, isHonest: !twins.includes(index) })),
    twins,
    followers: 1,
    notes: ["byzantine:halfOfCommittee1"],
    side: (machine) => (right.has(machine) ? "right" : "left"),
  };
}
