import { spawn, type ChildProcess } from "node:child_process";
import { appendFileSync, mkdirSync } from "node:fs";
import { join } from "node:path";

import { reasonOf } from "./checks.ts";
import type { Installation, ProgramName } from "./installation.ts";
import { until } from "./until.ts";

const STOP_MS_MAX = 60_000;
const RUN_MS_MAX = 600_000;
const LINES_SHOWN = 12;

/** The developer's own settings must not reach the programs. */
const ENVIRONMENT = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(CREMA_|REDIS_)/.test(name)));

const running = new Set<Program>();
let logs: string | undefined;
let isStopping = false;

interface Extras {
  readonly nodeArgs?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

/** A process of one of the two versions. */
export class Program {
  readonly #title: string;
  readonly #child: ChildProcess;
  readonly #closed: Promise<void>;
  #stdout = "";
  #output = "";

  constructor(version: Installation, name: ProgramName, args: readonly string[], { nodeArgs = [], env }: Extras = {}) {
    if (isStopping) throw new Error("the test is ending");
    const words = args.slice(0, 2).filter((word) => /^[a-z][a-z-]*$/.test(word));
    this.#title = `\`${[name, ...words].join(" ")}\` of ${version.name}`;
    this.#child = spawn(version.node, [...nodeArgs, version.entryOf(name), ...args], {
      cwd: version.root,
      env: { ...ENVIRONMENT, ...env },
      stdio: ["ignore", "pipe", "pipe"],
    });
    const note = (text: string): void => {
      this.#output += text;
      if (logs !== undefined) appendFileSync(join(logs, `${this.#title.replace(/\W+/g, "-").slice(1)}.log`), text);
    };
    this.#child.stdout?.setEncoding("utf8").on("data", (text: string) => {
      this.#stdout += text;
      note(text);
    });
    this.#child.stderr?.setEncoding("utf8").on("data", note);
    this.#child.once("error", (error) => note(error.message));
    running.add(this);
    this.#closed = new Promise((resolve) => {
      this.#child.once("close", () => {
        running.delete(this);
        resolve();
      });
    });
  }

  /** Standard output and standard error so far. */
  get output(): string {
    return this.#output;
  }

  /** Like `until`, but gives up when the process exits, and then shows its last lines. */
  async until<T>(what: string, attempt: () => T | Promise<T>, patienceMs?: number): Promise<T> {
    const isHopeless = (): boolean => !running.has(this);
    return until(what, attempt, patienceMs, isHopeless).catch((error: unknown) => {
      throw new Error(`${reasonOf(error)}\n${this.#describe()}`);
    });
  }

  /** Waits for the process to exit, whatever its exit code. */
  async ended(): Promise<void> {
    await this.#closedWithin(RUN_MS_MAX);
  }

  /** Waits for the process to succeed, and resolves to its last line of JSON. */
  async result(): Promise<unknown> {
    await this.ended();
    if (this.#child.exitCode !== 0) throw new Error(this.#describe());
    return JSON.parse(this.#stdout.trim().split("\n").at(-1) ?? "");
  }

  async stop(): Promise<void> {
    this.#child.kill("SIGTERM");
    await this.#closedWithin(STOP_MS_MAX);
  }

  async #closedWithin(limitMs: number): Promise<void> {
    const timer = setTimeout(() => this.#child.kill("SIGKILL"), limitMs);
    await this.#closed;
    clearTimeout(timer);
  }

  #describe(): string {
    const { exitCode, signalCode } = this.#child;
    const state = running.has(this) ? "is running" : `ended with ${String(exitCode ?? signalCode)}`;
    const lines = this.#output.trim().split("\n").slice(-LINES_SHOWN);
    return [`${this.#title} ${state}. Its last lines:`, ...lines.map((line) => `  ${line.slice(0, 400)}`)].join("\n");
  }
}

/** Runs a `crema` command to its end, and resolves to what it prints with `--json`. */
export function crema(version: Installation, args: readonly string[]): Promise<unknown> {
  return new Program(version, "crema", [...args, "--json"]).result();
}

/** Stops a program after `work`, even if that fails. */
export async function during<T>(program: Program, work: (program: Program) => Promise<T>): Promise<T> {
  try {
    return await work(program);
  } finally {
    await program.stop();
  }
}

/** Converts `{ dataDir: "x" }` to `--data-dir x`. */
export function flags(settings: Readonly<Record<string, string | number>>): readonly string[] {
  const flagOf = (name: string): string => `--${name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
  return Object.entries(settings).flatMap(([name, value]) => [flagOf(name), String(value)]);
}

export function keepLogsIn(folder: string): void {
  mkdirSync(folder, { recursive: true });
  logs = folder;
}

export async function stopAll(): Promise<void> {
  isStopping = true;
  await Promise.all([...running].map((program) => program.stop()));
}
