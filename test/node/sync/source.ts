import type { Answer, Question } from "../../../src/node/chain/question.ts";
import type { Source } from "../../../src/node/sync/fetcher.ts";
import type { ManualClock } from "../../support/manualClock.ts";

/** A source whose responses are scripted by the test. */
export interface ScriptedSource extends Source {
  /** The requests that it received, in order. */
  readonly asked: Question[];
  /** What it was blamed for, in order. */
  readonly blamed: (string | Error)[];
}

/** Responds immediately with the result of `reply`, or never if that is undefined. */
export function sourceOf(name: string, reply: (question: Question) => Answer | undefined): ScriptedSource {
  const asked: Question[] = [];
  const blamed: (string | Error)[] = [];
  return {
    name,
    asked,
    blamed,
    ask: (question, signal) => {
      asked.push(question);
      const answer = reply(question);
      if (answer !== undefined) return Promise.resolve(answer);
      return new Promise((resolve) => {
        signal.addEventListener("abort", () => {
          resolve(undefined);
        });
      });
    },
    blame: (why) => blamed.push(why),
  };
}

/** Runs all pending work except timers. */
export async function settle(): Promise<void> {
  for (let turn = 0; turn < 20; turn++) await new Promise((resolve) => setImmediate(resolve));
}

const STEPS_MAX = 1_000;

/** Advances the clock in steps until `work` settles. */
export async function until<T>(work: Promise<T>, clock: ManualClock, stepMs: number): Promise<T> {
  const ends: true[] = [];
  const end = (): unknown => ends.push(true);
  work.then(end, end);
  await settle();
  for (let step = 0; ends.length === 0; step++) {
    if (step === STEPS_MAX) throw new Error("timed out waiting for the work to finish");
    clock.advance(stepMs);
    await settle();
  }
  return work;
}
