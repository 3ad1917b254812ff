/** Runs Node programs side by side, without mixing their output. */
import { spawn } from "node:child_process";
import { once } from "node:events";

import { systemClock } from "../src/base/runtime/clock.ts";

export interface Step {
  readonly name: string;
  /** The arguments to Node. */
  readonly args: readonly string[];
  /** Added to the environment that all steps share. */
  readonly env?: NodeJS.ProcessEnv;
  /** If a build fails, the rest of its lane and all later stages are skipped. Failed tests skip nothing. */
  readonly isBuild?: boolean;
}

/** Steps that run one after another. */
export type Lane = readonly Step[];
/** Lanes that run side by side. The first one has the terminal, and the output of the others follows at the end. */
export type Stage = readonly Lane[];

export interface Surroundings {
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
  /** Interrupts the running steps, and skips the others. */
  readonly signal: AbortSignal;
  readonly print: (text: string) => void;
}

interface Result {
  readonly step: Step;
  readonly hasPassed: boolean;
  readonly seconds: number;
  /** Empty if the step had the terminal. */
  readonly output: string;
}

const EXIT_INTERRUPTED = 130;
/** Only the end of a long output is kept, because that is where test runners list the failures. */
const OUTPUT_CHARACTERS_MAX = 4_000_000;
/** Enough for a test runner's totals. */
const LINES_IF_PASSED = 5;

/** Runs the stages in order, prints what became of each step, and returns the exit code. */
export async function runStages(stages: readonly Stage[], surroundings: Surroundings): Promise<number> {
  const results: Result[] = [];
  for (const stage of stages) {
    const lanes = await Promise.all(stage.map((lane, index) => runLane(lane, index === 0, surroundings)));
    results.push(...lanes.flat());
    if (results.some(isBrokenBuild)) break;
  }
  if (surroundings.signal.aborted) return EXIT_INTERRUPTED;
  for (const result of results.filter(({ output }) => output !== "")) surroundings.print(excerptOf(result));
  const summary = stages.flat(2).map((step) => summaryOf(step, results));
  surroundings.print(`\n${summary.join("\n")}`);
  return results.every(({ hasPassed }) => hasPassed) ? 0 : 1;
}

function isBrokenBuild({ step, hasPassed }: Result): boolean {
  return step.isBuild === true && !hasPassed;
}

async function runLane(lane: Lane, hasTerminal: boolean, surroundings: Surroundings): Promise<readonly Result[]> {
  const results: Result[] = [];
  for (const step of lane) {
    if (surroundings.signal.aborted || results.some(isBrokenBuild)) break;
    results.push(await runStep(step, hasTerminal, surroundings));
  }
  return results;
}

async function runStep(step: Step, hasTerminal: boolean, { cwd, env, signal }: Surroundings): Promise<Result> {
  const startMs = systemClock.monotonicMs();
  const target = hasTerminal ? "inherit" : "pipe";
  const child = spawn(process.execPath, step.args, {
    cwd,
    env: { ...env, ...step.env },
    stdio: ["ignore", target, target],
  });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream?.setEncoding("utf8").on("data", (text: string) => (output = (output + text).slice(-OUTPUT_CHARACTERS_MAX)));
  }
  const interrupt = (): void => void child.kill("SIGINT");
  signal.addEventListener("abort", interrupt);
  await once(child, "close");
  signal.removeEventListener("abort", interrupt);
  const seconds = Math.round((systemClock.monotonicMs() - startMs) / 1_000);
  return { step, hasPassed: child.exitCode === 0, seconds, output: output.trimEnd() };
}

function excerptOf({ step, hasPassed, output }: Result): string {
  return `\n--- ${step.name}\n${hasPassed ? output.split("\n").slice(-LINES_IF_PASSED).join("\n") : output}`;
}

function summaryOf(step: Step, results: readonly Result[]): string {
  const result = results.find((each) => each.step === step);
  if (result === undefined) return `skipped  ${step.name}`;
  return `${result.hasPassed ? "passed " : "FAILED "}  ${step.name} (${result.seconds} s)`;
}
