import { appendFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";

import type { ProcessOptions, RelayerProcess } from "../relayer/support/relayerProcess.ts";
import type { World } from "../relayer/support/world.ts";

/** A replica under a systemd-like supervisor, which restarts it with the same folder whenever it exits. */
export interface Replica {
  /** Counts the log lines with this message, across restarts. */
  count(message: string): number;
  /** SIGKILL; the supervisor starts it again after `restMs`. */
  kill(restMs: number): Promise<void>;
  /** Sends SIGTERM without restarting, and returns the exit code. */
  stop(): Promise<number | null>;
  /** Asks one of its HTTP routes. */
  get(path: string): Promise<unknown>;
  /** Tells the replica to stop accepting work. */
  drain(): Promise<void>;
  /** Each time that it exited on its own. */
  exits(): readonly Exit[];
}

export interface Exit {
  /** The exit code and the last output. */
  readonly how: string;
  readonly isCrash: boolean;
}

/** A replica may only exit if Redis is down when it starts. It must then say so, and ask for a restart with code 1. */
export function isCrash(how: string, lines: RelayerProcess["lines"]): boolean {
  const hasStarted = lines.some(({ msg }) => msg === "started" || msg === "ready");
  return hasStarted || !/^exit code 1: Redis is not (responding|accepting jobs): /.test(how);
}

const RESTART_MS = 500;
const STATUS_TIMEOUT_MS = 5_000;

/** The output of all its processes goes to `<dataDir>.log`. */
export function startReplica(world: World, dataDir: string, options: Partial<ProcessOptions>): Replica {
  const log = (text: string | Buffer): void => {
    appendFileSync(`${dataDir}.log`, text);
  };
  function start(): RelayerProcess {
    const process = world.start({ ...options, dataDir });
    for (const output of [process.child.stdout, process.child.stderr]) output?.on("data", log);
    return process;
  }
  const ended: RelayerProcess[] = [];
  let current = start();
  const exits: Exit[] = [];
  let [isStopping, restMs] = [false, RESTART_MS];
  let killed = false;
  const stopping = (): boolean => isStopping;

  async function supervise(): Promise<void> {
    for (;;) {
      const how = await current.end();
      ended.push(current);
      log(
        `${JSON.stringify({ time: new Date(), msg: "process ended", how: current.child.signalCode ?? current.child.exitCode })}\n`,
      );
      if (stopping()) return;
      // It may have died just before it was killed.
      if (!killed || how !== "SIGKILL") exits.push({ how, isCrash: isCrash(how, current.lines) });
      await delay(killed ? restMs : RESTART_MS);
      killed = false;
      if (stopping()) return;
      current = start();
    }
  }
  void supervise();

  return {
    count: (message) => [...ended, current].flatMap(({ lines }) => lines).filter(({ msg }) => msg === message).length,
    kill: async (rest) => {
      if (current.child.exitCode !== null || current.child.signalCode !== null) return;
      [killed, restMs] = [true, rest];
      await current.kill();
    },
    stop: () => {
      isStopping = true;
      return current.stop();
    },
    get: async (path) => {
      const { http } = await current.ready();
      return (await fetch(`${String(http)}${path}`, { signal: AbortSignal.timeout(STATUS_TIMEOUT_MS) })).json();
    },
    drain: async () => {
      const { http } = await current.ready();
      const token = readFileSync(join(dataDir, "admin.token"), "utf8").trim();
      const headers = { authorization: `Bearer ${token}` };
      await fetch(`${String(http)}/admin/drain`, { method: "POST", headers });
    },
    exits: () => exits,
  };
}
