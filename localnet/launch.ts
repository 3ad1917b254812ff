import { spawn, type ChildProcessWithoutNullStreams } from "node:child_process";
import { rm } from "node:fs/promises";
import { Socket } from "node:net";
import { createInterface } from "node:readline";

import { programFile } from "../src/base/program/installation.ts";
import { systemClock } from "../src/base/runtime/clock.ts";
import { parseMessage, type Ready } from "./messages.ts";
import { StartError } from "./options.ts";
import { signalGroup } from "./signalGroup.ts";

/** A child process that runs `crema dev --managed`. */
export interface Launched {
  /** Rejects if the process ends first. Once this has resolved, the child does not keep this process alive. */
  readonly ready: Promise<Ready>;
  /** The last lines of progress, to append to a message. */
  readonly lastOutput: () => string;
  readonly stop: () => Promise<void>;
}

export interface LaunchOptions {
  readonly isTemporary: boolean;
  readonly log: ((line: string) => void) | undefined;
}

const OUTPUT_LINES = 15;
/** Longer than the child takes to stop its own processes, even if it has to kill them. */
const STOP_MS = 60_000;
/** If the child was killed, its processes may write to the folder until the reaper has stopped them. */
const REMOVAL = { recursive: true, force: true, maxRetries: 10, retryDelay: 100 };

/** The child stops when its standard input closes, which also happens if this process is killed. */
export function launch(flags: readonly string[], { isTemporary, log }: LaunchOptions): Launched {
  const child = spawn(process.execPath, [programFile("src/cli/main"), "dev", "--managed", ...flags], {
    // In a group of its own, the child can still clean up if the caller's whole group is killed.
    detached: true,
    // A test runner's loaders, debugger and coverage are not meant for the validators.
    env: { ...process.env, NODE_OPTIONS: undefined, NODE_V8_COVERAGE: undefined },
  });
  child.stdin.on("error", () => undefined);
  const lines: string[] = [];
  createInterface({ input: child.stderr }).on("line", (line) => {
    if (lines.push(line) > OUTPUT_LINES) lines.shift();
    log?.(line);
  });
  const lastOutput = (): string => (lines.length === 0 ? "" : `; its last output was:\n${lines.join("\n")}`);
  const ended = endOf(child);
  let dataDir: string | undefined;
  let stopping: Promise<void> | undefined;

  const ready = new Promise<Ready>((resolve, reject) => {
    let reason: string | undefined;
    createInterface({ input: child.stdout }).on("line", (line) => {
      const message = parseMessage(line);
      if (message?.event === "failed") reason = message.reason;
      if (message?.event !== "ready") return;
      dataDir = message.dataDir;
      if (stopping === undefined) letCallerExit(child);
      resolve(message);
    });
    void ended.then((how) => {
      reject(new StartError(`the local network did not start: ${reason ?? `${how}${lastOutput()}`}`));
    });
  });

  async function stop(): Promise<void> {
    child.stdin.end();
    // The timer also keeps this process alive until the child has exited.
    const cancel = systemClock.setTimer(STOP_MS, () => {
      child.ref();
      if (child.pid !== undefined) signalGroup(child.pid, "SIGKILL");
    });
    await ended;
    cancel();
    if (isTemporary && dataDir !== undefined) await rm(dataDir, REMOVAL);
  }

  return { ready, lastOutput, stop: () => (stopping ??= stop()) };
}

/** Resolves to a description of how the process ended, once all of its output has been read. */
function endOf(child: ChildProcessWithoutNullStreams): Promise<string> {
  return new Promise((resolve) => {
    child.on("error", (error) => resolve(error.message));
    child.once("close", (code, signal) => {
      resolve(signal === null ? `it exited with code ${String(code)}` : `it was ended by ${signal}`);
    });
  });
}

/** A test that forgets `stop` should end, not hang. */
function letCallerExit(child: ChildProcessWithoutNullStreams): void {
  child.unref();
  for (const stream of [child.stdin, child.stdout, child.stderr]) if (stream instanceof Socket) stream.unref();
}
