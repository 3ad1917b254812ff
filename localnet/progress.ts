import { setBackgroundTimer } from "../src/base/runtime/backgroundTimer.ts";
import { systemClock } from "../src/base/runtime/clock.ts";

/** Human-readable progress output, with one line per event and the elapsed time. */
export interface Progress {
  /** Announces the current step, such as "starting L1". Call it without text when nothing is in progress. */
  step(text?: string): void;
  /** Reports a network event. `topic` is a short label for the left column. */
  event(topic: string, text: string): void;
  note(text: string): void;
}

/** Progress output that repeats the current step during quiet periods, until `end` is called. */
export interface LiveProgress extends Progress {
  end(): void;
}

const TOPIC_WIDTH = 11;
/** How long the output may stay quiet before the current step is repeated. */
const SILENCE_MS = 1_500;

/** Writes to stdout, or to stderr if stdout is reserved for the JSON report. */
export function createProgress(toStandardError: boolean): LiveProgress {
  const stream = toStandardError ? process.stderr : process.stdout;
  let present: string | undefined = "starting";
  let isOver = false;
  const write = (text: string): void => {
    stream.write(`${text}\n`);
    cancelReminder();
    if (!isOver) cancelReminder = setBackgroundTimer(SILENCE_MS, remind);
  };
  const event = (topic: string, text: string): void => {
    // The monotonic clock starts at zero when the process starts.
    const seconds = (systemClock.monotonicMs() / 1_000).toFixed(1).padStart(6);
    write(`${seconds} s  ${topic.padEnd(TOPIC_WIDTH)} ${text}`);
  };
  const remind = (): void => {
    if (present !== undefined) event("", `still ${present}`);
  };
  let cancelReminder = setBackgroundTimer(SILENCE_MS, remind);
  return {
    step: (text) => {
      present = text;
      if (text !== undefined) event("start", text);
    },
    event,
    note: write,
    end: () => {
      isOver = true;
      cancelReminder();
    },
  };
}
