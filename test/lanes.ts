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
/** Lanes that run side by side. The first one is shown as it runs, and the output of the others follows at the end. */
export type Stage = readonly Lane[];

export interface Surroundings {
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
  /** Interrupts the running steps, and skips the others. */
  readonly signal: AbortSignal;
  readonly print: (text: string) => void;
  /** Gets the first lane's output as it arrives. Without it, that lane has the terminal. */
  readonly show?: (text: string) => void;
}

interface Result {
  readonly step: Step;
  readonly hasPassed: boolean;
  readonly seconds: number;
  /** What to print at the end. Empty if the step had a terminal, or passed while it was shown. */
  readonly output: string;
}

const EXIT_INTERRUPTED = 130;
/** Only the end of a long output is kept, because that is where test runners list the failures. */
const OUTPUT_CHARACTERS_MAX = 4_000_000;
/** Enough for a test runner's totals. */
const LINES_IF_PASSED = 5;
/** Enough for its list of failures. */
const LINES_REPEATED = 200;
/** How Vitest names a failed test, or an error outside the tests. */
const FAILED_TEST = /^.*( FAIL |This error originated in).*$/gm;

/** Runs the stages in order, prints what became of each step, and returns the exit code. */
export async function runStages(stages: readonly Stage[], surroundings: Surroundings): Promise<number> {
  const results: Result[] = [];
  for (const stage of stages) {
    const lanes = await Promise.all(stage.map((lane, index) => runLane(lane, index === 0, surroundings)));
    results.push(...lanes.flat());
    if (results.some(isBrokenBuild)) break;
  }
  if (surroundings.signal.aborted) return EXIT_INTERRUPTED;
  // Failures come last, because a CI service may show only the end of a log.
  const printed = results.filter(({ output }) => output !== "");
  for (const result of printed.toSorted((a, b) => Number(b.hasPassed) - Number(a.hasPassed))) {
    surroundings.print(`\n--- ${result.step.name}\n${result.output}`);
  }
  const summary = stages.flat(2).map((step) => summaryOf(step, results));
  surroundings.print(`\n${summary.join("\n")}`);
  return results.every(({ hasPassed }) => hasPassed) ? 0 : 1;
}

function isBrokenBuild({ step, hasPassed }: Result): boolean {
  return step.isBuild === true && !hasPassed;
}

async function runLane(lane: Lane, isShown: boolean, surroundings: Surroundings): Promise<readonly Result[]> {
  const results: Result[] = [];
  for (const step of lane) {
    if (surroundings.signal.aborted || results.some(isBrokenBuild)) break;
    results.push(await runStep(step, isShown, surroundings));
  }
  return results;
}

async function runStep(step: Step, isShown: boolean, { cwd, env, signal, show }: Surroundings): Promise<Result> {
  const startMs = systemClock.monotonicMs();
  const target = isShown && show === undefined ? "inherit" : "pipe";
  const child = spawn(process.execPath, step.args, {
    cwd,
    env: { ...env, ...step.env },
    stdio: ["ignore", target, target],
  });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream?.setEncoding("utf8").on("data", (text: string) => (output = (output + text).slice(-OUTPUT_CHARACTERS_MAX)));
    if (isShown && show !== undefined) stream?.on("data", show);
  }
  const interrupt = (): void => void child.kill("SIGINT");
  signal.addEventListener("abort", interrupt);
  await once(child, "close");
  signal.removeEventListener("abort", interrupt);
  const seconds = Math.round((systemClock.monotonicMs() - startMs) / 1_000);
  const hasPassed = child.exitCode === 0;
  if (hasPassed) return { step, hasPassed, seconds, output: isShown ? "" : lastLines(output, LINES_IF_PASSED) };
  const text = isShown ? lastLines(output, LINES_REPEATED) : output.trimEnd();
  return { step, hasPassed, seconds, output: [text, ...new Set(output.match(FAILED_TEST))].join("\n") };
}

function lastLines(output: string, count: number): string {
  return output.trimEnd().split("\n").slice(-count).join("\n");
}

function summaryOf(step: Step, results: readonly Result[]): string {
  const result = results.find((each) => each.step === step);
  if (result === undefined) return `skipped  ${step.name}`;
  return `${result.hasPassed ? "passed " : "FAILED "}  ${step.name} (${result.seconds} s)`;
}
