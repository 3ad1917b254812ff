import { spawn, type ChildProcess } from "node:child_process";
import { setPriority } from "node:os";
import { Duplex } from "node:stream";
import { fileURLToPath } from "node:url";

import { assert } from "../../base/runtime/assert.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { serveGateway } from "../gateway/channel.ts";
import type { GatewayHost } from "../gateway/link.ts";

/** Under CPU contention, the voting process gets three times as much CPU time as the gateway. */
const GATEWAY_NICENESS = 5;

const PROGRAM = fileURLToPath(new URL("../gateway/main.ts", import.meta.url));
/** The gateway handles the same payloads as its node, so it gets the same heap settings. */
const HEAP_FLAG = /^--(initial-old|max-semi)-space-size=/;
/** How long the gateway has to exit before it is killed. */
const STOP_MS = 5_000;

export interface Ending {
  /** How the process ended, or why it could not start. */
  readonly reason: string;
  readonly code?: number | null;
  readonly signal?: string | null;
}

/** One run of the gateway's program. */
export interface GatewayChild {
  readonly ended: Promise<Ending>;
  /** Asks the process to exit, and kills it if it does not. */
  stop(): Promise<void>;
}

/** A process that loads its code, and then waits for its settings. */
interface Launched extends GatewayChild {
  /** Undefined if the process could not be started. */
  readonly channel?: Duplex;
  readonly kill?: () => void;
}

interface Ports {
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface GatewayLauncher {
  /** Returns a process whose requests are served from `host`. */
  spawn(host: GatewayHost): GatewayChild;
  /** Ends the first process if it was never used. */
  close(): Promise<void>;
}

/** Starts the first process at once, so that it loads its code while the node opens its stores and reads L1. */
export function launchGateways(transactionBytesMax: number, ports: Ports): GatewayLauncher {
  let first: Launched | undefined = launch(ports);
  return {
    spawn: (host) => {
      const child = first ?? launch(ports);
      first = undefined;
      if (child.channel !== undefined) serveGateway(child.channel, transactionBytesMax, host);
      return child;
    },
    close: async () => {
      // It has opened nothing yet.
      first?.kill?.();
      await first?.ended;
    },
  };
}

function launch({ clock, logger }: Ports): Launched {
  const notStarted = (error: unknown): Ending => ({ reason: `its process could not be started: ${messageOf(error)}` });
  let child: ChildProcess;
  try {
    child = spawn(process.execPath, [...process.execArgv.filter((flag) => HEAP_FLAG.test(flag)), PROGRAM], {
      stdio: ["ignore", "inherit", "inherit", "pipe"],
    });
  } catch (error) {
    return { ended: Promise.resolve(notStarted(error)), stop: () => Promise.resolve() };
  }
  const ended = new Promise<Ending>((resolve) => {
    child.once("exit", (code, signal) => {
      const reason = signal === null ? `it exited with code ${String(code)}` : `it was killed by ${signal}`;
      resolve({ reason, code, signal });
    });
    child.on("error", (error) => {
      if (child.pid === undefined) resolve(notStarted(error));
    });
  });
  // Without free file descriptors, there is neither a process nor a pipe.
  if (child.pid === undefined) return { ended, stop: () => Promise.resolve() };
  const channel = child.stdio[3];
  assert(channel instanceof Duplex, "file descriptor 3 is a duplex pipe");
  void ended.then(() => channel.destroy());
  channel.on("error", (error) => {
    logger.warn("the channel to the gateway failed", { error });
  });
  lowerPriority(child.pid, logger);
  return {
    ended,
    channel,
    kill: () => void child.kill("SIGKILL"),
    stop: async () => {
      channel.destroy();
      const cancel = clock.setTimer(STOP_MS, () => child.kill("SIGKILL"));
      await ended;
      cancel();
    },
  };
}

function lowerPriority(pid: number, logger: Logger): void {
  try {
    setPriority(pid, GATEWAY_NICENESS);
  } catch (error) {
    logger.warn("could not lower the gateway's priority", { error });
  }
}
