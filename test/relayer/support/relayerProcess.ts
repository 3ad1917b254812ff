import { spawn, type ChildProcess } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

import * as z from "zod";

import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { Notifier } from "../../../src/base/runtime/notifier.ts";
import { prepareEnvironment, type RelayerSettings } from "./relayerSettings.ts";
import { RunningRelayer, type LogLine } from "./runningRelayer.ts";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));
const MAIN = join(ROOT, "relayer/main.ts");

export interface ProcessOptions extends RelayerSettings {
  /** A program to run instead of the relayer's own. It gets a channel for messages. */
  readonly script?: string;
  /** Starts the relayer with `npm run relayer`. Use `stop` in that case, because `kill` would orphan the relayer. */
  readonly npm?: boolean;
}

/** The relayer as operators run it: its own process, configured by environment. */
export class RelayerProcess extends RunningRelayer {
  readonly lines: LogLine[] = [];
  readonly child: ChildProcess;
  readonly #exited: Promise<number | null>;
  readonly #changed = new Notifier();
  #errors = "";

  constructor(options: ProcessOptions) {
    super();
    const { npm = false, script } = options;
    const [program, args] = npm
      ? ["npm", ["run", "--silent", "relayer", "--", "run"]]
      : [process.execPath, [script ?? MAIN, "run"]];
    this.child = spawn(program, args, {
      cwd: ROOT,
      // The relayer's own entry point turns this cache on too. Without it, each start takes twice as long.
      env: { NODE_COMPILE_CACHE: join(ROOT, "node_modules/.cache/node"), ...prepareEnvironment(options) },
      stdio: ["ignore", "pipe", "pipe", script === undefined ? "ignore" : "ipc"],
    });
    createInterface(expectPresent(this.child.stdout, "a pipe")).on("line", (text) => {
      this.lines.push(parse(text));
      this.#changed.notify();
    });
    this.child.stderr?.on("data", (chunk: Buffer) => (this.#errors += chunk.toString()));
    this.#exited = new Promise((resolve) => this.child.once("exit", resolve));
    this.child.once("exit", () => this.#changed.notify());
  }

  ready(): Promise<LogLine> {
    // The first release logs only "ready".
    return this.line("started", "ready");
  }

  /** Resolves with the first past or future log line that has one of these messages. */
  async line(...messages: readonly string[]): Promise<LogLine> {
    for (;;) {
      const found = this.lines.find(({ msg }) => messages.includes(String(msg)));
      if (found !== undefined) return found;
      if (this.child.exitCode !== null || this.child.signalCode !== null) {
        throw new Error(`the relayer exited without logging "${messages.join()}": ${this.#lastOutput()}`);
      }
      await this.#changed.wait();
    }
  }

  /** Waits for the process to exit, and returns the signal or its last output. */
  async end(): Promise<string> {
    const code = await this.#exited;
    return this.child.signalCode ?? `exit code ${String(code)}: ${this.#lastOutput()}`;
  }

  async kill(): Promise<void> {
    this.child.kill("SIGKILL");
    await this.#exited;
  }

  /** Sends SIGTERM, and resolves with the exit code. */
  stop(): Promise<number | null> {
    this.child.kill("SIGTERM");
    return this.#exited;
  }

  #lastOutput(): string {
    return `${this.#errors} ${JSON.stringify(this.lines.slice(-5))}`;
  }
}

function parse(text: string): LogLine {
  try {
    return z.looseObject({}).parse(JSON.parse(text));
  } catch {
    return { msg: text };
  }
}
