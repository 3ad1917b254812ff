import { createInterface } from "node:readline/promises";

import { systemClock } from "../runtime/clock.ts";
import { codeOf } from "../runtime/errors.ts";

let isSpinning = false;

/** Prints a line of a command's result. */
export function print(line: string): void {
  if (isSpinning) process.stderr.write(CLEAR_LINE);
  process.stdout.write(`${sanitize(line)}\n`);
}

/**
 * Prints one line of many, and waits until the reader has room for it. Resolves to false if the reader has gone, as `head` does
 * once it has enough.
 */
export function printInTurn(line: string): Promise<boolean> {
  const { stdout } = process;
  // The callback gets the error too, but an event without a listener would end the process.
  if (stdout.listenerCount("error") === 0) stdout.on("error", () => undefined);
  return new Promise((resolve, reject) => {
    stdout.write(`${sanitize(line)}\n`, (error) => {
      if (error === null || error === undefined) resolve(true);
      else if (codeOf(error) === "EPIPE") resolve(false);
      else reject(error);
    });
  });
}

/** Prints a notice or an error to stderr. */
export function printNotice(line: string): void {
  process.stderr.write(`${process.stderr.isTTY && canRedraw() ? CLEAR_LINE : ""}${sanitize(line)}\n`);
}

/** Simple terminals, such as those of some editors, show control sequences as text. */
function canRedraw(): boolean {
  return process.env["TERM"] !== "dumb";
}

/** Removes control characters, because messages can quote untrusted files and endpoints. */
function sanitize(text: string): string {
  return text.replace(/(?![\n\t])[\p{Cc}\p{Cf}]/gu, "");
}

const CLEAR_LINE = "\r\u001b[K";
const FRAMES = ["⠋", "⠙", "⠹", "⠸", "⠼", "⠴", "⠦", "⠧", "⠇", "⠏"];
const FRAME_MS = 100;
const LINE_WIDTH_MAX = 110;

export function lineWidth(): number {
  return Math.min(LINE_WIDTH_MAX, process.stderr.isTTY ? process.stderr.columns : LINE_WIDTH_MAX);
}

/** Scripts rely on what some commands print without `--json`, so those commands use prose only on a terminal. */
export function isReadByPerson({ json }: { readonly json?: unknown }): boolean {
  return json !== true && process.stdout.isTTY;
}

/** Returns whether the terminal is interactive. */
export function canAsk(): boolean {
  return process.stdin.isTTY && process.stderr.isTTY;
}

/** Returns the user's answer, which is empty if the user closes the input or presses Ctrl-C. */
export async function ask(question: string): Promise<string> {
  const lines = createInterface({ input: process.stdin, output: process.stderr });
  const stop = new AbortController();
  for (const event of ["SIGINT", "close"] as const) {
    lines.once(event, () => {
      stop.abort();
    });
  }
  try {
    return (await lines.question(question, { signal: stop.signal })).trim();
  } catch (error) {
    if (!stop.signal.aborted) throw error;
    printNotice("");
    return "";
  } finally {
    lines.close();
  }
}

/** Shows a spinner with the elapsed time while `work` is pending, if the output is a terminal. */
export async function busy<T>(what: string, work: Promise<T>, { json }: { readonly json?: boolean }): Promise<T> {
  if (json === true || !process.stdout.isTTY || !process.stderr.isTTY) return work;
  if (!canRedraw()) {
    printNotice(what);
    return work;
  }
  isSpinning = true;
  const startMs = systemClock.monotonicMs();
  const draw = (): void => {
    const elapsedMs = systemClock.monotonicMs() - startMs;
    const frame = FRAMES[Math.floor(elapsedMs / FRAME_MS) % FRAMES.length] ?? "";
    process.stderr.write(`${CLEAR_LINE}${frame} ${what} ${Math.floor(elapsedMs / 1_000)} s`);
    cancel = systemClock.setTimer(FRAME_MS, draw);
  };
  let cancel = systemClock.setTimer(FRAME_MS, draw);
  try {
    return await work;
  } finally {
    cancel();
    isSpinning = false;
    process.stderr.write(CLEAR_LINE);
  }
}
