import { spawn, type ChildProcess } from "node:child_process";
import { createConnection } from "node:net";
import { join } from "node:path";

import { sleep, systemClock } from "../../src/base/runtime/clock.ts";
import { BackendUnavailableError } from "./backend.ts";

const START_TIMEOUT_MS = 10_000;
export const STOP_TIMEOUT_MS = 5_000;
export const POLL_MS = 25;
const ANSWER_TIMEOUT_MS = 2_000;
/** How much of the server's latest output is kept for error messages. */
const OUTPUT_LENGTH_MAX = 1_000;

export const PID_FILE = "redis.pid";

/**
 * A shell script that stops the server when this process exits, even after `kill -9`. It waits for its standard input,
 * a pipe from this process, to close. It then sends SIGTERM, so the server syncs its append-only file.
 */
const GUARD =
  '"$@" & server=$!; trap "" INT TERM; exec 3<&0; { cat <&3 >/dev/null; kill "$server"; } 2>/dev/null & wait "$server"';
/** The shell's exit codes for a server that got SIGINT, SIGKILL or SIGTERM. */
const KILLED = [130, 137, 143];

/** One run of a Redis or Valkey server. */
export interface ServerProcess {
  isRunning(): boolean;
  /** The end of the server's log. */
  output(): string;
  stop(): Promise<void>;
}

/** The server did not start. The message ends with its log. */
export class ServerStartError extends BackendUnavailableError {
  /** Whether the server exited by itself, rather than being killed or too slow. */
  readonly hasGivenUp: boolean;

  constructor(message: string, hasGivenUp: boolean) {
    super(message);
    this.hasGivenUp = hasGivenUp;
  }
}

/** Starts a server with its files in `folder`, an absolute path, and waits until it has loaded them. */
export async function startServer(server: string, folder: string, socket: string): Promise<ServerProcess> {
  const args = [
    ...["--port", "0", "--unixsocket", socket, "--unixsocketperm", "700", "--dir", folder],
    ...["--appendonly", "yes", "--appendfsync", "everysec", "--save", "", "--maxmemory-policy", "noeviction"],
    ...["--daemonize", "no", "--loglevel", "warning", "--pidfile", join(folder, PID_FILE)],
  ];
  const child = spawn("/bin/sh", ["-c", GUARD, "sh", server, ...args], { stdio: ["pipe", "pipe", "pipe"] });
  let output = "";
  const keep = (text: Buffer | string): void => {
    output = (output + text.toString()).slice(-OUTPUT_LENGTH_MAX);
  };
  child.on("error", ({ message }) => keep(message));
  // A process that could not be spawned may have no pipes.
  if (child.pid !== undefined) for (const stream of [child.stdout, child.stderr]) stream.on("data", keep);
  const started: ServerProcess = {
    isRunning: () => isAlive(child),
    output: () => output.trim(),
    stop: () => stopChild(child),
  };
  const deadline = systemClock.monotonicMs() + START_TIMEOUT_MS;
  while (isAlive(child) && systemClock.monotonicMs() < deadline) {
    // A server that is still loading its files accepts connections, but answers with an error.
    if ((await askServer(socket, "PING"))?.startsWith("+PONG") === true) return started;
    await sleep(systemClock, POLL_MS);
  }
  const { exitCode } = child;
  const how = isAlive(child) ? "timed out" : `exit code ${String(exitCode ?? child.signalCode)}`;
  await started.stop();
  // The last output may arrive after the exit.
  await sleep(systemClock, POLL_MS);
  const hasGivenUp = exitCode !== null && exitCode > 0 && !KILLED.includes(exitCode);
  throw new ServerStartError(`${server} did not start (${how}): ${started.output()}`, hasGivenUp);
}

/** Sends one command, and returns the start of the answer. Undefined if there is none. */
export function askServer(socket: string, command: string): Promise<string | undefined> {
  return new Promise((resolve) => {
    const probe = createConnection({ path: socket, timeout: ANSWER_TIMEOUT_MS });
    const end = (answer?: string): void => {
      probe.destroy();
      resolve(answer);
    };
    for (const event of ["error", "timeout", "close"]) probe.on(event, () => end());
    probe.once("data", (chunk) => end(chunk.toString("utf8")));
    probe.once("connect", () => probe.write(`${command}\r\n`));
  });
}

function isAlive(child: ChildProcess): boolean {
  return child.pid !== undefined && child.exitCode === null && child.signalCode === null;
}

async function stopChild(child: ChildProcess): Promise<void> {
  // If only the shell was killed, the server is still running, and stops when this pipe closes.
  child.stdin?.destroy();
  if (!isAlive(child)) return;
  const ended = new Promise<void>((resolve) => child.once("exit", () => resolve()));
  const cancel = systemClock.setTimer(STOP_TIMEOUT_MS, () => child.kill("SIGKILL"));
  await ended;
  cancel();
}
