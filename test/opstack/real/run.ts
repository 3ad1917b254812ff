import { join } from "node:path";

import type { Layout } from "../../../localnet/layout.ts";
import { scheduleOf } from "../../../localnet/opStack/forks.ts";
import type { Software } from "../../../localnet/opStack/software.ts";
import type { Processes } from "../../../localnet/processes.ts";
import { createProgress } from "../../../localnet/progress.ts";
import { messageOf } from "../../../src/base/runtime/errors.ts";
import { buildsOf, type Build } from "./clients.ts";
import {
  confirmationMs,
  faultsOf,
  judge,
  longestGapMs,
  steadyOf,
  type Result,
  type Span,
  type Steady,
} from "./judgement.ts";
import { LARGE_LIMITS, type Scenario } from "./scenario.ts";
import { FIRST_START } from "./scenarios.ts";
import { killActive, settled } from "./steps.ts";
import { blocks, FIRST_CHAIN_ID, openStage, raiseWorld, type Stage } from "./world.ts";

export interface RunOptions {
  readonly processes: Processes;
  readonly layout: Layout;
  readonly binaries: Software;
  readonly scenarios: readonly Scenario[];
  /** Whether to measure a fault-free baseline first. */
  readonly isSteady: boolean;
  /** If set, kills the active sequencer this many times instead of running scenarios. */
  readonly kills: number | undefined;
  /** Whether the first failure ends the run. */
  readonly bails: boolean;
}

export interface Report {
  readonly clients: Readonly<Record<string, Build>>;
  /** The forks that are active from genesis, unless a scenario schedules them later. */
  readonly forks: readonly string[];
  readonly l1Fork: string;
  /** Crema's limit on one transaction. */
  readonly transactionBytesMax: number;
  /** The latency that confirmation adds to a block, in milliseconds. Null if it was not measured. */
  readonly steady: Steady | null;
  readonly scenarios: readonly Result[];
  readonly failures: readonly string[];
}

/** The findings of a run so far. */
interface Tally {
  readonly bails: boolean;
  readonly results: Result[];
  readonly failures: string[];
}

const STEADY_BLOCKS = 60;
/** How long a chain may take to show that it still advances. */
const ADVANCE_MS = 20_000;

export async function runScenarios(options: RunOptions): Promise<Report> {
  const { binaries, kills, bails } = options;
  const progress = createProgress(true);
  const say = (text: string): void => {
    progress.event("test", text);
  };
  const scenarios = kills === undefined ? options.scenarios : [manyKills(kills)];
  const shared = scenarios.filter(({ chain }) => chain === undefined);
  const separate = scenarios.filter(({ chain }) => chain !== undefined);
  const clients = await buildsOf(binaries);
  const world = await raiseWorld({ ...options, say }, progress, 1 + separate.length);
  const tally: Tally = { bails, results: [], failures: [] };

  let steady: Steady | null = null;
  if (shared.length > 0) {
    const stage = await openStage(world, FIRST_CHAIN_ID, binaries.newestFork === "karst" ? LARGE_LIMITS : {});
    const spans: Span[] = [];
    const isAlive = await play(stage, shared.includes(FIRST_START) ? [FIRST_START] : [], spans, tally);
    if (isAlive) {
      await blocks(stage, 3);
      await settled(stage);
      if (options.isSteady) steady = await measureSteady(stage);
      await play(
        stage,
        shared.filter((scenario) => scenario !== FIRST_START),
        spans,
        tally,
      );
    }
    await conclude(stage, shared, spans, tally);
  }
  for (const [index, scenario] of separate.entries()) {
    if (bails && tally.failures.length > 0) break;
    const stage = await openStage(world, FIRST_CHAIN_ID + 1 + index, scenario.chain);
    const spans: Span[] = [];
    await play(stage, [scenario], spans, tally);
    await conclude(stage, [scenario], spans, tally);
  }
  return {
    clients,
    forks: Object.keys(scheduleOf({ newest: binaries.newestFork, afterSeconds: {} }, 0)),
    l1Fork: binaries.l1Fork,
    transactionBytesMax: world.network.cluster.limits.transactionBytesMax,
    steady,
    scenarios: tally.results,
    failures: tally.failures,
  };
}

function fail({ say }: Stage, { failures }: Tally, sentence: string): void {
  failures.push(sentence);
  say(`FAILED: ${sentence}`);
}

/** Runs scenarios on one chain, and adds to `spans`. Returns false if it makes no sense to run more of them there. */
async function play(stage: Stage, scenarios: readonly Scenario[], spans: Span[], tally: Tally): Promise<boolean> {
  for (const { name, what, run } of scenarios) {
    stage.say(`${name}: ${what}`);
    try {
      await run(stage, async (act) => {
        const fromMs = performance.now();
        try {
          await act();
        } finally {
          spans.push({ name, fromMs, toMs: performance.now() });
        }
      });
    } catch (error) {
      fail(stage, tally, `${name}: ${messageOf(error)}`);
      if (tally.bails) return false;
    }
    try {
      // The first block may have been on its way already.
      await blocks(stage, 2, ADVANCE_MS);
    } catch {
      fail(stage, tally, `${name}: the chain does not advance afterwards`);
      return false;
    }
  }
  return true;
}

/** Checks which blocks and transactions have survived, and stops the chain. */
async function conclude(
  stage: Stage,
  scenarios: readonly Scenario[],
  spans: readonly Span[],
  tally: Tally,
): Promise<void> {
  try {
    const results = await judge(stage, spans);
    tally.results.push(...results);
    for (const scenario of scenarios) {
      const result = results.find(({ name }) => name === scenario.name);
      if (result === undefined) {
        // After a failure, the remaining scenarios may not have run.
        if (tally.failures.length === 0) fail(stage, tally, `${scenario.name}: it never called \`during\``);
        continue;
      }
      stage.say(
        `${result.name}: longest gap ${result.longestGapMs} ms, ${result.replaced} replaced, ${result.lost} lost`,
      );
      for (const fault of faultsOf(result, scenario)) fail(stage, tally, fault);
    }
  } catch (error) {
    fail(stage, tally, `chain ${stage.chain.spec.chainId}: ${messageOf(error)}`);
  }
  await stage.end();
}

async function measureSteady(stage: Stage): Promise<Steady> {
  const { say } = stage;
  say(`steady state for ${String(STEADY_BLOCKS)} blocks`);
  const sinceMs = Date.now();
  await blocks(stage, STEADY_BLOCKS, 2 * STEADY_BLOCKS * 1_000);
  // The active sequencer may have changed in the meantime.
  const steady = steadyOf(stage.chain.sets.flatMap((set) => confirmationMs(set, sinceMs)));
  say(`confirmation adds ${String(steady.p50)} ms (p50) and ${String(steady.p99)} ms (p99) to a block`);
  return steady;
}

function manyKills(count: number): Scenario {
  return {
    name: "kills",
    what: `kill -9 to the active sequencer, ${String(count)} times`,
    run: async (stage, during) => {
      // Without a checkpoint, each start would read the last 20 minutes of the namespace again.
      for (const set of stage.chain.sets)
        set.links.sidecar = { dataDir: join(stage.layout.dataDir, set.name, "sidecar") };
      await during(async () => {
        for (let done = 1; done <= count; done++) {
          const fromMs = performance.now();
          await killActive(stage, (act) => act());
          const gap = longestGapMs(stage, { name: "kill", fromMs, toMs: performance.now() });
          stage.say(`kill ${String(done)}: longest gap ${String(gap)} ms`);
        }
      });
    },
  };
}
