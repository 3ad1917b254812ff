import assert from "node:assert/strict";
import { execFile, spawn, type ChildProcess } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { promisify } from "node:util";

const READY_TIMEOUT_MS = 300_000;
export const NODE_PACKAGE = `node-${process.platform === "darwin" && process.arch === "arm64" ? "bin-" : ""}${process.platform}-${process.arch}`;

/** A user's empty project, on a machine whose only Node is `node`. */
export class Project {
  readonly path: string;
  readonly #env: NodeJS.ProcessEnv;

  constructor(path: string, node: string) {
    this.path = path;
    // `npm run` puts the repository's tools on the PATH, and its Node.
    const folders = (process.env["PATH"] ?? "").split(delimiter).filter((each) => !each.includes("node_modules"));
    this.#env = { ...process.env, PATH: [dirname(node), ...folders].join(delimiter) };
    mkdirSync(path);
    this.write("package.json", { private: true, type: "module" });
  }

  file(name: string): string {
    return join(this.path, name);
  }

  get command(): string {
    return this.file("node_modules/.bin/crema");
  }

  write(name: string, content: string | object): void {
    writeFileSync(this.file(name), typeof content === "string" ? content : JSON.stringify(content));
  }

  /** Resolves to standard output. A failure has the `code` and `stderr` of the program. */
  async run(program: string, ...args: readonly string[]): Promise<string> {
    return (await promisify(execFile)(program, args, { cwd: this.path, env: this.#env })).stdout;
  }

  crema(...args: readonly string[]): Promise<string> {
    return this.run(this.command, ...args);
  }

  async install(...args: readonly string[]): Promise<void> {
    await this.run("npm", "install", "--no-audit", "--no-fund", "--prefer-offline", ...args);
  }

  /** Starts a program in a process group of its own, as a shell does. */
  start(program: string, ...args: readonly string[]): ChildProcess {
    return spawn(program, args, {
      cwd: this.path,
      env: this.#env,
      detached: true,
      stdio: ["ignore", "ignore", "inherit"],
    });
  }
}

export const isRunning = (program: ChildProcess): boolean => program.exitCode === null && program.signalCode === null;

export async function until(isTrue: () => Promise<boolean>, program?: ChildProcess): Promise<void> {
  const deadline = performance.now() + READY_TIMEOUT_MS;
  while (!(await isTrue().catch(() => false))) {
    const isAlive = program === undefined || isRunning(program);
    assert(isAlive && performance.now() < deadline, `${program?.spawnargs.join(" ") ?? "it"} does not work`);
    await new Promise((resolve) => setTimeout(resolve, 250));
  }
}

/** Interrupts the program's whole group, as Ctrl-C does, and returns its exit code. */
export async function end(program: ChildProcess): Promise<number | null> {
  if (isRunning(program) && program.pid !== undefined) {
    const ended = new Promise((resolve) => program.once("exit", resolve));
    process.kill(-program.pid, "SIGINT");
    await ended;
  }
  return program.exitCode;
}
