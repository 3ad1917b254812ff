import type { ReadableNode } from "../support/readable.ts";
import { GENESIS_HEIGHT, Height } from "../../src/protocol/scalars.ts";
import { checkAgreement } from "./checkers/agreement.ts";
import { checkFinality } from "./checkers/finality.ts";
import { checkGrounds } from "./checkers/grounds.ts";
import { checkPermission } from "./checkers/permission.ts";
import { checkPledges } from "./checkers/pledges.ts";
import { checkResumed } from "./checkers/resumed.ts";
import { checkRules } from "./checkers/rules.ts";
import { checkFalsePenalties } from "./checkers/falsePenalties.ts";
import { checkSlashable } from "./checkers/slashable.ts";
import { checkValidity } from "./checkers/validity.ts";
import type { Violation } from "./checkers/violation.ts";
import type { World } from "./world.ts";

/** How long a node may take to repair its disk once reads have found all the damage. */
const REPAIR_MS = 10_000;
const REREAD_MS = 500;

/**
 * Runs all checkers on a finished simulation. With `mayFork`, agreement is required only after a resume.
 * `outdated` machines may run the first release under version 2. They then count as faulty, but must still not fork.
 */
export async function judge(
  world: World,
  honest: readonly number[],
  offered: ReadonlySet<string>,
  mayFork: boolean,
  outdated: readonly number[] = [],
): Promise<Violation[]> {
  const { trace, l1, network, machines, config } = world;
  const honestSet = new Set(honest);
  const peers = new Set(honest.filter((index) => !outdated.includes(index)).map((index) => world.peer(index)));
  const violations = [
    ...checkAgreement(trace, new Set([...honest, ...outdated]), l1.resumes, mayFork ? 1 : 0),
    ...checkPermission(trace, honestSet),
    ...checkPledges(trace, honestSet),
    ...checkSlashable(trace, honestSet),
    ...checkGrounds(trace, { committees: l1.committees, honest: honestSet }),
    // Until a fork is detected, nodes on the other branch appear dishonest.
    ...(mayFork ? [] : checkFalsePenalties(network.complaints, peers)),
    // An exception is a bug in our code, even if a dishonest peer's message caused it.
    ...network.complaints
      .filter(({ by, offence }) => peers.has(by) && offence === "unhandled-message")
      .map(({ by, against }): Violation => ({ property: "fault", detail: `${by} threw on a message from ${against}` })),
    ...trace.fatal
      .filter(({ machine }) => honestSet.has(machine))
      .map(({ machine, error }): Violation => {
        return { property: "fault", detail: `machine ${String(machine)}: ${String(error.stack)}` };
      }),
  ];
  const engines = honest.flatMap((index) => machines[index]?.engine ?? []);
  const [engine] = engines;
  if (engine === undefined) return violations;
  try {
    await readUntilWhole(world, engine);
    violations.push(...(await whileRunning(world, checkValidity(engine, config, offered, l1.resumes))));
    violations.push(...(await whileRunning(world, checkRules(world, engine, honestSet))));
    violations.push(...(await whileRunning(world, checkResumed(engines, l1.resumes, config.epochLength))));
    for (const index of honest) violations.push(...(await whileRunning(world, checkFinality(world, index))));
  } catch (error) {
    violations.push({ property: "fault", detail: `reading the chain: ${String(error)}` });
  }
  return violations;
}

/**
 * Reads the chain until all corrupt rows have been repaired. A payload can be read only after its header is restored,
 * and may itself be damaged, so the deadline restarts whenever a read finds more damage. Each row is corrupted only
 * once.
 */
async function readUntilWhole(world: World, engine: ReadableNode): Promise<void> {
  const met = new Set<string>();
  for (let untilMs = world.scheduler.nowMs + REPAIR_MS; world.scheduler.nowMs < untilMs;) {
    const missing = await whileRunning(world, missingRows(engine));
    if (missing.length === 0) return;
    if (missing.some((row) => !met.has(row))) untilMs = world.scheduler.nowMs + REPAIR_MS;
    for (const row of missing) met.add(row);
    await world.run(world.scheduler.nowMs + REREAD_MS);
  }
}

async function missingRows(engine: ReadableNode): Promise<string[]> {
  const missing: string[] = [];
  const { height: top } = await engine.status();
  for (let height = GENESIS_HEIGHT; height <= top; height = Height(height + 1n)) {
    if ((await engine.blockAt(height)) === undefined) missing.push(`block ${String(height)}`);
    else if ((await engine.payload(height)) === undefined) missing.push(`payload ${String(height)}`);
  }
  return missing;
}

/** Advances virtual time until `work` settles, because a store read may have to wait for the disk. */
export async function whileRunning<T>(world: World, work: Promise<T>): Promise<T> {
  const settled = { is: false };
  const end = (): void => {
    settled.is = true;
  };
  work.then(end, end);
  while (!settled.is) await world.run(world.scheduler.nowMs + 10);
  return work;
}
