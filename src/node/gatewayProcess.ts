import { spawn } from "node:child_process";
import { setPriority } from "node:os";
import { Duplex } from "node:stream";
import { fileURLToPath } from "node:url";

import { serveGateway } from "../gateway/channel.ts";
import type { GatewayHost, GatewaySettings, NodeLink } from "../gateway/link.ts";
import { assert } from "../runtime/assert.ts";
import type { CancelTimer, Clock } from "../runtime/clock.ts";
import type { LogFields, Logger } from "../runtime/logger.ts";

/** Under CPU contention, the voting process gets three times as much CPU time as the gateway. */
const GATEWAY_NICENESS = 5;

const PROGRAM = fileURLToPath(new URL("../gateway/main.ts", import.meta.url));
/** The gateway handles the same payloads as its node, so it gets the same heap settings. */
const HEAP_FLAG = /^--(initial-old|max-semi)-space-size=/;
/** The delay before restarting a gateway that has exited. */
const RESTART_MS = 1_000;
/** How long the gateway has to exit before it is killed. */
const STOP_MS = 5_000;

/** The port is in use, or this machine does not have the address. */
export class GatewayListenError extends Error {
  override readonly name = "GatewayListenError";
  readonly code: string;

  constructor(code: string) {
    super(`the gateway cannot listen: ${code}`);
    this.code = code;
  }
}

export interface GatewayProcessPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly node: NodeLink;
}

/** The child process that serves the HTTP API. */
export interface GatewayProcess {
  /** The address of the HTTP API. */
  readonly url: string;
  close(): Promise<void>;
}

/** Starts the gateway and restarts it whenever it exits. Resolves the first time it is ready. */
export async function startGatewayProcess(
  settings: GatewaySettings,
  { clock, logger, node }: GatewayProcessPorts,
): Promise<GatewayProcess> {
  let { port } = settings;
  let isClosed = false;
  let cancelRestart: CancelTimer = () => undefined;
  let stop: () => Promise<void> = () => Promise.resolve();

  const close = async (): Promise<void> => {
    isClosed = true;
    cancelRestart();
    await stop();
  };

  const listening = new Promise<string>((resolve, reject) => {
    const host: GatewayHost = {
      ...node,
      settings: () => Promise.resolve({ ...settings, port }),
      listening: (url) => {
        // After a restart, the gateway must use the same port.
        port = Number(new URL(url).port);
        resolve(url);
        return Promise.resolve();
      },
      notListening: (code) => {
        reject(new GatewayListenError(code));
        return Promise.resolve();
      },
    };
    const start = (): void => {
      stop = startOne(settings, host, { clock, logger }, () => {
        if (!isClosed) cancelRestart = clock.setTimer(RESTART_MS, start);
      });
    };
    start();
  });
  try {
    return { url: await listening, close };
  } catch (error) {
    await close();
    throw error;
  }
}

/** Starts one gateway process and returns a function that stops it. */
function startOne(
  { config }: GatewaySettings,
  host: GatewayHost,
  { clock, logger }: Pick<GatewayProcessPorts, "clock" | "logger">,
  onExit: () => void,
): () => Promise<void> {
  const child = spawn(process.execPath, [...process.execArgv.filter((flag) => HEAP_FLAG.test(flag)), PROGRAM], {
    stdio: ["ignore", "inherit", "inherit", "pipe"],
  });
  const channel = child.stdio[3];
  assert(channel instanceof Duplex, "file descriptor 3 is a duplex pipe");
  let isStopping = false;
  const exited = new Promise<void>((resolve) => {
    const onEnd = (reason: LogFields): void => {
      channel.destroy();
      if (!isStopping) logger.error("the gateway exited and will be restarted", reason);
      resolve();
      onExit();
    };
    child.once("exit", (code, signal) => {
      onEnd({ code, signal });
    });
    child.once("error", (error) => {
      if (child.pid === undefined) onEnd({ error });
    });
  });
  channel.on("error", (error) => {
    logger.warn("the channel to the gateway failed", { error });
  });
  if (child.pid !== undefined) lowerPriority(child.pid, logger);
  serveGateway(channel, config.limits.transactionBytesMax, host);
  return async () => {
    isStopping = true;
    channel.destroy();
    const cancel = clock.setTimer(STOP_MS, () => child.kill("SIGKILL"));
    await exited;
    cancel();
  };
}

function lowerPriority(pid: number, logger: Logger): void {
  try {
    setPriority(pid, GATEWAY_NICENESS);
  } catch (error) {
    logger.warn("could not lower the gateway's priority", { error });
  }
}
