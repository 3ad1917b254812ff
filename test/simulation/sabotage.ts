import { BROKEN_RULES } from "./brokenRules.ts";
import type { Machine } from "./machine.ts";
import { scenarioWithout } from "./breakRules.ts";
import { runScenario } from "./scenario.ts";
import type { World } from "./world.ts";

/** Breaks a rule on purpose, to prove that the checkers detect it. */
export type Sabotage = (world: World) => void;

function honestMachines(world: World): readonly Machine[] {
  return world.options.validators.flatMap(({ isHonest }, index) => (isHonest ? (world.machines[index] ?? []) : []));
}

/** The interval between L1 reorgs in the `finality` sabotage. */
const REORG_MS = 1_000;

/** SAFE-1: honest machines lose their journal with every crash, and sign without a record. */
const journal: Sabotage = (world) => {
  for (const machine of honestMachines(world)) {
    machine.isRecordless = true;
    machine.disk.forgets.add("journal");
  }
};

/** SAFE-1: the disk acknowledges journal syncs without performing them, and machines sign without a record. */
const sync: Sabotage = (world) => {
  for (const machine of honestMachines(world)) {
    machine.isRecordless = true;
    machine.disk.lies.add("journal");
  }
};

/** DISK-1: payloads are corrupted on disk, and no checksum detects it. */
const checksum: Sabotage = (world) => {
  for (const machine of honestMachines(world)) machine.disk.spoilsPayloads = true;
};

/** ETH-2: nodes read committees from L1 before they are final, so a reorg leaves them with different ones. */
const finality: Sabotage = (world) => {
  for (const view of world.l1Views) view.isHasty = true;
  const reorg = (): void => {
    world.l1.reorg();
    world.scheduler.after(REORG_MS, reorg);
  };
  reorg();
};

/** Removes the signing record, which would otherwise mask a rule that `breakRules.ts` has broken. */
const recordless: Sabotage = (world) => {
  for (const machine of honestMachines(world)) machine.isRecordless = true;
};

/** Sabotages of the core's environment, by name. */
const SURROUNDINGS: Readonly<Record<string, Sabotage>> = { journal, sync, checksum, finality };

/** All names that `npm run simulate -- --sabotage <name>` accepts. */
export const SABOTAGES: readonly string[] = [...Object.keys(SURROUNDINGS), ...Object.keys(BROKEN_RULES)];

/** The first seed that exposes an injected fault, and the violation that it caused. */
export interface Notice {
  readonly sabotage: string;
  /** Null if none of the seeds did. */
  readonly seed: number | null;
  readonly property: string | null;
  readonly detail: string | null;
}

/** Runs up to `count` seeds, starting at `first`, until one exposes the injected fault `name`. */
export async function firstNotice(name: string, first: bigint, count: bigint): Promise<Notice> {
  const rule = BROKEN_RULES[name];
  const run = rule === undefined ? runScenario : (await scenarioWithout(name)).runScenario;
  const sabotage = rule?.isRecordless === true ? recordless : SURROUNDINGS[name];
  const options = { ...(sabotage && { sabotage }), ...(rule?.faultsMs !== undefined && { faultsMs: rule.faultsMs }) };
  for (let seed = first; seed < first + count; seed++) {
    const { violations, isStalled } = await run(seed, options);
    const [violation] = violations;
    if (violation !== undefined) return { sabotage: name, seed: Number(seed), ...violation };
    if (isStalled) return { sabotage: name, seed: Number(seed), property: "liveness", detail: "stalled" };
  }
  return { sabotage: name, seed: null, property: null, detail: null };
}
