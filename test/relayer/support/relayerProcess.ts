import { spawn, type ChildProcess } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import type { AddressBook } from "../../../src/l1/deployment/addressBook.ts";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));
const MAIN = join(ROOT, "relayer/main.ts");

/** Every duty runs within three rounds, and the first of these may have begun before the call. */
const ROUNDS = 4;

export interface RelayerProcess {
  readonly lines: readonly Readonly<Record<string, unknown>>[];
  readonly child: ChildProcess;
  /** Resolves with the log line that says that the relayer has started, whether or not it can work. */
  ready(): Promise<Readonly<Record<string, unknown>>>;
  /** Resolves with the first past or future log line with this message. */
  line(message: string): Promise<Readonly<Record<string, unknown>>>;
  /** Waits for enough rounds that every duty has run. */
  rounds(): Promise<void>;
  /** Waits for the process to exit, and returns the signal or its last output. */
  end(): Promise<string>;
  kill(): Promise<void>;
  /** SIGTERM; resolves with the exit code. */
  stop(): Promise<number | null>;
}

export interface ProcessOptions {
  readonly book: AddressBook;
  readonly l1Urls: readonly string[];
  readonly nodeUrls: readonly string[];
  readonly dataDir: string;
  readonly key: string;
  readonly env?: Readonly<Record<string, string>>;
  readonly script?: string;
  /** Starts the relayer with `npm run relayer`. Use `stop` in that case, because `kill` would orphan the relayer. */
  readonly npm?: boolean;
}

/** The relayer as operators run it: its own process, configured by environment. */
export function startRelayer(options: ProcessOptions): RelayerProcess {
  const book = join(options.dataDir, "addresses.json");
  writeFileSync(book, JSON.stringify(options.book));
  const env = {
    PATH: process.env["PATH"] ?? "",
    CREMA_L1_URLS: options.l1Urls.join(","),
    CREMA_ADDRESS_BOOK: book,
    CREMA_NODE_URLS: options.nodeUrls.join(","),
    CREMA_DATA_DIR: options.dataDir,
    CREMA_RELAYER_KEY: options.key,
    CREMA_POLL_MS: "100",
    CREMA_BUMP_AFTER_MS: "2000",
    CREMA_REBROADCAST_AFTER_MS: "1000",
    CREMA_HTTP_PORT: "0",
    CREMA_ROTATE: "false",
    CREMA_LOCK_TTL_MS: "2000",
    CREMA_LOG_LEVEL: "debug",
    ...options.env,
  };
  const [program, args] =
    options.npm === true
      ? ["npm", ["run", "--silent", "relayer", "--", "run"]]
      : [process.execPath, [options.script ?? MAIN, "run"]];
  const child = spawn(program, args, { cwd: ROOT, env, stdio: ["ignore", "pipe", "pipe"] });
  const lines: Readonly<Record<string, unknown>>[] = [];
  const waiting: (() => void)[] = [];
  const errors: string[] = [];
  let rest = "";
  child.stdout.on("data", (chunk: Buffer) => {
    const parts = (rest + chunk.toString("utf8")).split("\n");
    rest = parts.pop() ?? "";
    for (const part of parts) lines.push(parse(part));
    for (const wake of waiting.splice(0)) wake();
  });
  child.stderr.on("data", (chunk: Buffer) => void errors.push(chunk.toString("utf8")));
  const ended = new Promise<number | null>((resolve) =>
    child.once("exit", (code) => {
      resolve(code);
      for (const wake of waiting.splice(0)) wake();
    }),
  );

  async function line(...messages: readonly string[]): Promise<Readonly<Record<string, unknown>>> {
    for (;;) {
      const found = lines.find(({ msg }) => messages.includes(String(msg)));
      if (found !== undefined) return found;
      if (child.exitCode !== null || child.signalCode !== null) {
        throw new Error(
          `the relayer exited without logging "${messages.join()}": ${errors.join("")} ${JSON.stringify(lines.slice(-5))}`,
        );
      }
      await new Promise<void>((resolve) => waiting.push(resolve));
    }
  }

  // The first release logs only "ready".
  const ready = (): ReturnType<typeof line> => line("started", "ready");

  async function lastRound(): Promise<string | undefined> {
    const { http } = await ready();
    const metrics = await (await fetch(`${String(http)}/metrics`)).text();
    return /^crema_relayer_round_timestamp_seconds (.*)$/m.exec(metrics)?.[1];
  }

  return {
    lines,
    child,
    line,
    ready,
    rounds: async () => {
      let last = await lastRound();
      for (let seen = 0; seen < ROUNDS;) {
        await new Promise((resolve) => setTimeout(resolve, 20));
        const round = await lastRound();
        if (round !== last) seen += 1;
        last = round;
      }
    },
    end: async () => {
      const code = await ended;
      return child.signalCode ?? `exit code ${String(code)}: ${errors.join("")} ${JSON.stringify(lines.slice(-5))}`;
    },
    kill: async () => {
      child.kill("SIGKILL");
      await ended;
    },
    stop: () => {
      child.kill("SIGTERM");
      return ended;
    },
  };
}

function parse(text: string): Readonly<Record<string, unknown>> {
  try {
    const parsed: unknown = JSON.parse(text);
    return typeof parsed === "object" && parsed !== null ? Object.fromEntries(Object.entries(parsed)) : { msg: text };
  } catch {
    return { msg: text };
  }
}
