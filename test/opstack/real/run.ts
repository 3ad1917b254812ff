import type { Layout } from "../../../localnet/layout.ts";
import type { Binaries } from "../../../localnet/options.ts";
import type { Processes } from "../../../localnet/processes.ts";
import { createProgress } from "../../../localnet/progress.ts";
import { confirmationMs, judge, longestGapMs, steadyOf, type Result, type Span, type Steady } from "./judgement.ts";
import { killActive, settled, type Scenario } from "./scenarios.ts";
import { blocks, CHAIN_IDS, openStage, raiseWorld, type Stage } from "./world.ts";

export interface RunOptions {
  readonly processes: Processes;
  readonly layout: Layout;
  readonly binaries: Binaries;
  readonly scenarios: readonly Scenario[];
  /** Whether to measure a fault-free baseline first. */
  readonly isSteady: boolean;
  /** If set, kills the active sequencer this many times instead of running scenarios. */
  readonly kills: number | undefined;
}

export interface Report {
  /** The latency that confirmation adds to a block, in milliseconds. Null if it was not measured. */
  readonly steady: Steady | null;
  readonly scenarios: readonly Result[];
  readonly failures: readonly string[];
}

const STEADY_BLOCKS = 60;
/** Gives a killed set time to recover before the other one is killed. */
const KILL_AWAY_MS = 1_000;

export async function runScenarios(options: RunOptions): Promise<Report> {
  const progress = createProgress(true);
  const say = (text: string): void => {
    progress.event("test", text);
  };
  const world = await raiseWorld({ ...options, say }, progress);
  const failures: string[] = [];
  const results: Result[] = [];
  const [firstId = 0, ...otherIds] = CHAIN_IDS;

  /** Runs everything on one chain, then checks which blocks and transactions survived. */
  async function play(stage: Stage, scenarios: readonly Scenario[]): Promise<void> {
    const spans: Span[] = [];
    for (const { name, what, run } of scenarios) {
      say(`${name}: ${what}`);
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
        failures.push(`${name}: ${error instanceof Error ? error.message : String(error)}`);
        say(failures.at(-1) ?? "");
      }
    }
    const judged = await judge(stage, spans);
    for (const { name, longestGapMs, replaced, lost } of judged) {
      say(`${name}: longest gap ${String(longestGapMs)} ms, ${String(replaced)} replaced, ${String(lost)} lost`);
      const isMeant = scenarios.some((scenario) => scenario.name === name && scenario.givesUp === true);
      if (replaced + lost > 0 && !isMeant)
        failures.push(`${name}: ${String(replaced)} blocks replaced, ${String(lost)} lost`);
    }
    results.push(...judged);
    await stage.end();
  }

  let steady: Steady | null = null;
  const kills = options.kills === undefined ? undefined : [manyKills(options.kills)];
  const shared = kills ?? options.scenarios.filter(({ chain }) => chain === undefined);
  if (shared.length > 0) {
    const stage = await openStage(world, firstId);
    await blocks(stage, 5);
    await settled(stage);
    if (options.isSteady) steady = await measureSteady(stage);
    await play(stage, shared);
  }
  if (kills !== undefined) return { steady, scenarios: results, failures };
  for (const [index, scenario] of options.scenarios.filter(({ chain }) => chain !== undefined).entries()) {
    await play(await openStage(world, otherIds[index] ?? 0, scenario.chain), [scenario]);
  }
  return { steady, scenarios: results, failures };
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
      await during(async () => {
        for (let done = 1; done <= count; done++) {
          const fromMs = performance.now();
          await killActive(stage, (act) => act(), KILL_AWAY_MS);
          const gap = longestGapMs(stage, { name: "kill", fromMs, toMs: performance.now() });
          stage.say(`kill ${String(done)}: longest gap ${String(gap)} ms`);
        }
      });
    },
  };
}
