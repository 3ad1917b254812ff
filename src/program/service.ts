import type { Node, NodePorts } from "../node/createNode.ts";
import { systemClock } from "../runtime/clock.ts";
import { jsonLogger, type Logger, type LogLevel } from "../runtime/logger.ts";
import { systemRandom } from "../runtime/random.ts";
import { aborted } from "../runtime/timeLimit.ts";
import { exitCodeOf } from "./failure.ts";

/** Runs a program until SIGTERM or SIGINT. The first signal shuts it down gracefully; a second exits immediately. */
export async function runUntilStopped(
  part: string | undefined,
  level: LogLevel,
  run: (logger: Logger, signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const logger = jsonLogger(level, { program: "crema", ...(part !== undefined && { part }) });
  const control = new AbortController();
  for (const signal of ["SIGTERM", "SIGINT"] as const) {
    process.on(signal, () => {
      if (control.signal.aborted) process.exit(1);
      logger.info("stopping", { signal });
      control.abort();
    });
  }
  await run(logger, control.signal);
  logger.info("stopped");
  // Exit explicitly, or keep-alive connections would hold the process open for several seconds.
  process.exit();
}

/** Runs a node until it is stopped. If the node fails, the exit code says whether a restart can help. */
export async function runNode(level: LogLevel, create: (ports: NodePorts) => Node): Promise<void> {
  await runUntilStopped(undefined, level, async (logger, signal) => {
    const fault = Promise.withResolvers<Error>();
    const node = create({ clock: systemClock, random: systemRandom, logger, onFatal: fault.resolve });
    const started = await Promise.race([node.start(), fault.promise, aborted(signal)]);
    // Startup may be stuck waiting for L1. Exiting now is safe, because a node survives even `kill -9`.
    if (started === undefined) process.exit();
    if (!(started instanceof Error)) {
      logger.info("started", { ...started });
      void node.working.then(() => logger.info("ready", { ...started, problems: undefined }));
    }
    const error = await Promise.race([fault.promise, aborted(signal)]);
    if (error !== undefined) {
      logger.error("stopping after a fault", { error });
      process.exitCode = exitCodeOf(error);
    }
    await node.stop();
  });
}
