import type { Random } from "../../src/base/runtime/random.ts";
import { PAYLOADS_DIRECTORY } from "./disk.ts";
import type { Machine } from "./machine.ts";
import { CALM, type LinkConditions } from "./network.ts";
import type { World } from "./world.ts";

/** How often each fault was injected. */
export type FaultCounts = Record<string, number>;

export interface FaultPlan {
  /** After this time, there are no more faults and all machines are up. */
  readonly stabilizationMs: number;
  /** The honest machines, which may be crashed, partitioned or given clock skew. */
  readonly honest: readonly number[];
  /** Expected pause between two faults. */
  readonly pauseMs: number;
}

/** A random integer in [0, end). */
export function below(random: Random, end: number): number {
  return Math.floor(random.fraction() * end);
}

export function pick<T>(random: Random, items: readonly T[]): T | undefined {
  return items[below(random, items.length)];
}

export function count(counts: FaultCounts, fault: string, by = 1): void {
  counts[fault] = (counts[fault] ?? 0) + by;
}

type Fault = (world: World, plan: FaultPlan, random: Random, counts: FaultCounts) => void;

/** Draws the end time of a fault that starts now. It is never after stabilization. */
function until(world: World, plan: FaultPlan, random: Random, maxMs: number): number {
  return Math.min(world.scheduler.nowMs + random.fraction() * maxMs, plan.stabilizationMs);
}

const crash: Fault = (world, plan, random, counts) => {
  const machine = world.machines[pick(random, plan.honest) ?? -1];
  if (machine?.isUp === true) bringDown(machine, world, plan, random, counts);
};

/** Cuts the power during a disk write. */
const crashWhileWriting: Fault = (world, plan, random, counts) => {
  const machine = world.machines[pick(random, plan.honest) ?? -1];
  if (machine?.isUp !== true) return;
  const { clock } = machine;
  machine.disk.onWrite = () => {
    machine.disk.onWrite = undefined;
    world.scheduler.after(random.fraction() * 2, () => {
      const isSame = machine.clock === clock && machine.isUp && world.scheduler.nowMs < plan.stabilizationMs;
      if (isSame) bringDown(machine, world, plan, random, counts);
    });
  };
};

/** Cuts the power soon after a payload is rebuilt: before, during or after the node's vote on the block. */
const crashAfterCertifying: Fault = (world, plan, random, counts) => {
  const machine = world.machines[pick(random, plan.honest) ?? -1];
  if (machine?.isUp !== true) return;
  const { clock, disk } = machine;
  const { onPayload } = disk;
  disk.onPayload = (block) => {
    onPayload?.(block);
    disk.onPayload = onPayload;
    world.scheduler.after(random.fraction() * 60, () => {
      const isSame = machine.clock === clock && machine.isUp && world.scheduler.nowMs < plan.stabilizationMs;
      if (isSame) bringDown(machine, world, plan, random, counts);
    });
  };
};

export function bringDown(machine: Machine, world: World, plan: FaultPlan, random: Random, counts: FaultCounts): void {
  const { lost, torn } = machine.crash();
  count(counts, "crashes");
  count(counts, "lostWrites", lost);
  count(counts, "tornWrites", torn);
  world.scheduler.at(until(world, plan, random, 6_000), () => {
    machine.restart();
  });
}

const partition: Fault = (world, plan, random, counts) => {
  const side = new Set(world.machines.map((machine) => machine.options.peer).filter(() => random.fraction() < 0.5));
  const isAsymmetric = random.fraction() < 0.4;
  const cuts: string[] = [];
  for (const from of world.machines) {
    for (const to of world.machines) {
      const [a, b] = [from.options.peer, to.options.peer];
      if (side.has(a) && !side.has(b)) cuts.push(`${a}>${b}`);
      if (!isAsymmetric && !side.has(a) && side.has(b)) cuts.push(`${a}>${b}`);
    }
  }
  count(counts, isAsymmetric ? "asymmetricPartitions" : "partitions");
  for (const cut of cuts) world.network.cuts.add(cut);
  world.scheduler.at(until(world, plan, random, 5_000), () => {
    for (const cut of cuts) world.network.cuts.delete(cut);
  });
};

const weather: Fault = (world, plan, random, counts) => {
  const conditions: LinkConditions = {
    delayMinMs: 1,
    delayMaxMs: 20 + random.fraction() * 400,
    loss: random.fraction() * 0.3,
    duplication: random.fraction() * 0.3,
  };
  count(counts, "badWeather");
  world.network.conditions = conditions;
  world.scheduler.at(until(world, plan, random, 4_000), () => {
    if (world.network.conditions === conditions) world.network.conditions = CALM;
  });
};

const slowNode: Fault = (world, plan, random, counts) => {
  const peer = world.machines[pick(random, plan.honest) ?? -1]?.options.peer;
  if (peer === undefined) return;
  count(counts, "slowNodes");
  world.network.slowMs.set(peer, random.fraction() * 600);
  world.scheduler.at(until(world, plan, random, 5_000), () => {
    world.network.slowMs.delete(peer);
  });
};

/** Slows down as many members at once as the quorum can do without. */
const slowThird: Fault = (world, plan, random, counts) => {
  const first = below(random, plan.honest.length);
  const slow = [...plan.honest.slice(first), ...plan.honest.slice(0, first)]
    .slice(0, Math.floor((plan.honest.length - 1) / 3))
    .flatMap((index) => world.machines[index]?.options.peer ?? []);
  if (slow.length === 0) return;
  count(counts, "slowThirds");
  const delayMs = 100 + random.fraction() * 400;
  for (const peer of slow) world.network.slowMs.set(peer, delayMs);
  world.scheduler.at(until(world, plan, random, 5_000), () => {
    for (const peer of slow) world.network.slowMs.delete(peer);
  });
};

/** Delays one direction of one link, without loss. */
const slowLink: Fault = (world, plan, random, counts) => {
  const [from, to] = [pick(random, world.machines)?.options.peer, pick(random, world.machines)?.options.peer];
  if (from === undefined || to === undefined || from === to) return;
  count(counts, "slowLinks");
  world.network.slowLinks.set(`${from}>${to}`, random.fraction() * 1_500);
  world.scheduler.at(until(world, plan, random, 5_000), () => {
    world.network.slowLinks.delete(`${from}>${to}`);
  });
};

/** Makes some payloads unreadable. */
const bitRot: Fault = (world, plan, random, counts) => {
  const machine = world.machines[pick(random, plan.honest) ?? -1];
  for (let payload = 0; payload <= below(random, 4); payload++) {
    if (machine?.disk.rot(random, PAYLOADS_DIRECTORY) === true) count(counts, "rottenPayloads");
  }
};

/** L1 replaces blocks that were not final yet. */
const l1Reorg: Fault = (world, _plan, _random, counts) => {
  if (world.l1.reorg()) count(counts, "l1Reorgs");
};

const clockJump: Fault = (world, plan, random, counts) => {
  const machine = world.machines[pick(random, plan.honest) ?? -1];
  if (machine === undefined) return;
  count(counts, "clockJumps");
  machine.jump(Math.floor((random.fraction() - 0.5) * 3_000));
  world.scheduler.at(until(world, plan, random, 4_000), () => {
    machine.jump(0);
  });
};

const l1Outage: Fault = (world, plan, random, counts) => {
  const view = world.l1Views[pick(random, plan.honest) ?? -1];
  if (view === undefined) return;
  count(counts, "l1Outages");
  view.setReachable(false);
  world.scheduler.at(until(world, plan, random, 8_000), () => {
    view.setReachable(true);
  });
};

const FAULTS: readonly Fault[] = [
  crash,
  crashWhileWriting,
  crashWhileWriting,
  crashAfterCertifying,
  partition,
  weather,
  slowNode,
  slowThird,
  clockJump,
  l1Outage,
  slowLink,
  bitRot,
  l1Reorg,
];

/** Schedules random faults until stabilization. */
export function planFaults(world: World, plan: FaultPlan, random: Random, counts: FaultCounts): void {
  const next = (): void => {
    const atMs = world.scheduler.nowMs + random.fraction() * 2 * plan.pauseMs;
    if (atMs >= plan.stabilizationMs) return;
    world.scheduler.at(atMs, () => {
      pick(random, FAULTS)?.(world, plan, random, counts);
      next();
    });
  };
  next();
}
