import { spawn } from "node:child_process";
import { closeSync, mkdirSync, openSync, readFileSync } from "node:fs";
import { dirname } from "node:path";

import { systemClock } from "../src/base/runtime/clock.ts";
import { aborted, timeLimit } from "../src/base/runtime/timeLimit.ts";
import { ReaperLink } from "./reaperLink.ts";
import { signalGroup } from "./signalGroup.ts";

/** A process failed to start or exited unexpectedly. */
export class ProcessError extends Error {
  override readonly name = "ProcessError";
}

export interface ProcessSpec {
  /** A unique name, shown in messages. */
  readonly name: string;
  readonly command: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly cwd: string;
  /** Standard output and error are appended here. */
  readonly logFile: string;
}

export interface Exit {
  readonly code: number | null;
  readonly signal: string | null;
}

export interface Managed {
  readonly spec: ProcessSpec;
  readonly pid: number;
  /** Returns undefined while the process is running. */
  readonly exit: () => Exit | undefined;
  readonly exited: Promise<void>;
  /** Starts the process again with the same spec after it has exited. */
  restart(): void;
  /** Sends a signal to the whole group. */
  signal(name: NodeJS.Signals): void;
  /** Sends SIGKILL to the whole group, with no chance to clean up. */
  kill(): Promise<void>;
  /** Sends SIGTERM, then SIGKILL after the grace period. Resolves to false if SIGKILL was needed. */
  stop(): Promise<boolean>;
}

/** What it takes to say how a process is doing. */
export type Watched = Pick<Managed, "spec" | "exit">;

export interface Processes {
  /** Starts a process in its own group, so that Ctrl-C in the terminal reaches only the parent. */
  start(spec: ProcessSpec): Managed;
  /** The processes that exited without a call to `kill` or `stop`. */
  readonly unexpected: readonly Managed[];
  onUnexpectedExit(callback: (process: Managed) => void): void;
  /** Stops all processes, the oldest last. Resolves to the names of those that had to be killed. None can start afterwards. */
  stopAll(): Promise<readonly string[]>;
}

/** The maximum number of processes per network. */
export const PROCESSES_MAX = 64;
/** On a busy machine, a validator waits up to 5 s for its gateway, and then has its stores and compile cache to write. */
const STOP_GRACE_MS = 20_000;
const LOG_TAIL_LINES = 15;

/** Manages process groups. A watchdog process (`reaper.ts`) kills them if this process dies. */
export function createProcesses(): Processes {
  const running = new Map<string, Managed>();
  const unexpected: Managed[] = [];
  const callbacks: ((process: Managed) => void)[] = [];
  const reaper = new ReaperLink();
  let isStopping = false;

  function start(spec: ProcessSpec): Managed {
    let run: ProcessRun;
    const managed: Managed = {
      spec,
      get pid() {
        return run.pid;
      },
      get exited() {
        return run.exited;
      },
      exit: () => run.exit,
      restart: () => {
        run = launch(managed);
      },
      signal: (name) => {
        signalGroup(run.pid, name);
      },
      kill: async () => {
        run.isExitExpected = true;
        signalGroup(run.pid, "SIGKILL");
        await run.exited;
      },
      stop: () => stop(run),
    };
    managed.restart();
    return managed;
  }

  function launch(managed: Managed): ProcessRun {
    const { spec } = managed;
    // An interrupted startup carries on in the background for a while.
    if (isStopping) throw new ProcessError(`${spec.name} cannot start, because the network is stopping`);
    if (running.size >= PROCESSES_MAX) throw new ProcessError(`more than ${String(PROCESSES_MAX)} processes`);
    if (running.has(spec.name)) throw new ProcessError(`${spec.name} is already running`);
    const run = spawnInGroup(spec);
    running.set(spec.name, managed);
    reaper.add(run.pid);
    void run.exited.then(() => {
      running.delete(spec.name);
      reaper.remove(run.pid);
      if (run.isExitExpected) return;
      // Stop any orphaned children, which would interfere with a restart.
      signalGroup(run.pid, "SIGTERM");
      unexpected.push(managed);
      for (const callback of callbacks) callback(managed);
    });
    return run;
  }

  return {
    start,
    unexpected,
    onUnexpectedExit: (callback) => {
      callbacks.push(callback);
    },
    stopAll: async () => {
      isStopping = true;
      const killed: string[] = [];
      // The L1 node started first and stops last, so that the others do not log connection errors.
      const [first, ...others] = [...running.values()];
      const stop = async (managed: Managed): Promise<void> => {
        if (!(await managed.stop())) killed.push(managed.spec.name);
      };
      await Promise.all(others.map(stop));
      if (first !== undefined) await stop(first);
      reaper.end();
      return killed;
    },
  };
}

/** One run of a process, from spawn to exit. */
interface ProcessRun {
  readonly pid: number;
  readonly exited: Promise<void>;
  exit: Exit | undefined;
  /** Whether `kill` or `stop` was called. */
  isExitExpected: boolean;
}

async function stop(run: ProcessRun): Promise<boolean> {
  run.isExitExpected = true;
  if (run.exit !== undefined) return true;
  signalGroup(run.pid, "SIGTERM");
  const grace = timeLimit(systemClock, STOP_GRACE_MS);
  await Promise.race([run.exited, aborted(grace.signal)]);
  grace.end();
  signalGroup(run.pid, "SIGKILL");
  await run.exited;
  // The timer does not tell: if this process was stalled, the timer fires before an earlier exit is noticed.
  return !wasEndedBySigkill(run);
}

function wasEndedBySigkill({ exit }: ProcessRun): boolean {
  return exit?.signal === "SIGKILL";
}

function spawnInGroup(spec: ProcessSpec): ProcessRun {
  mkdirSync(dirname(spec.logFile), { recursive: true });
  const log = openSync(spec.logFile, "a");
  try {
    const child = spawn(spec.command, [...spec.args], {
      cwd: spec.cwd,
      detached: true,
      env: { ...inheritedEnvironment(), ...spec.env },
      stdio: ["ignore", log, log],
    });
    // A missing command is detected by the missing pid below. An unhandled error event would crash this process.
    child.on("error", () => undefined);
    const { pid } = child;
    if (pid === undefined) throw new ProcessError(`${spec.name} could not be started: ${spec.command}`);
    const exited = new Promise<void>((resolve) => {
      child.once("exit", (code, signal) => {
        run.exit = { code, signal };
        resolve();
      });
    });
    const run: ProcessRun = { pid, exited, exit: undefined, isExitExpected: false };
    return run;
  } finally {
    closeSync(log);
  }
}

/** Children inherit everything except CREMA_ variables, so that a stray one cannot reconfigure every validator. */
function inheritedEnvironment(): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("CREMA_")));
}

/** Returns the last lines of a process's log, for exit messages. */
export function logTail(spec: ProcessSpec): string {
  try {
    return readFileSync(spec.logFile, "utf8").trimEnd().split("\n").slice(-LOG_TAIL_LINES).join("\n");
  } catch {
    return "(no log)";
  }
}

export function describeExit(managed: Watched): string {
  const exit = managed.exit();
  if (exit === undefined) return `${managed.spec.name} is running`;
  const how = exit.signal === null ? `with code ${String(exit.code)}` : `on ${exit.signal}`;
  return `${managed.spec.name} exited ${how}; last lines of ${managed.spec.logFile}:\n${logTail(managed.spec)}`;
}
