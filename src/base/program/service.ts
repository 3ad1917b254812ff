import { EXIT_FAILURE } from "../runtime/exitCode.ts";
import { jsonLogger, type Logger, type LogLevel } from "../runtime/logger.ts";
import { exitNow } from "./exit.ts";
import { onSignals, STOP_SIGNALS } from "./signals.ts";

/** Works until `signal` aborts, and then shuts down. */
export type Service = (logger: Logger, signal: AbortSignal) => Promise<void>;

/** Runs a service until SIGTERM or SIGINT. The first signal shuts it down gracefully; a second exits immediately. */
export async function runService(logger: Logger, service: Service): Promise<void> {
  const control = new AbortController();
  onSignals(STOP_SIGNALS, (signal) => {
    if (control.signal.aborted) exitNow(EXIT_FAILURE);
    logger.info("stopping", { signal });
    control.abort();
  });
  await service(logger, control.signal);
  logger.info("stopped");
  // Keep-alive connections would hold the process open for several seconds.
  exitNow();
}

/** Like `runService`, with the log of a `crema` command. `part` names any command other than the node. */
export function runUntilStopped(part: string | undefined, level: LogLevel, service: Service): Promise<void> {
  return runService(jsonLogger(level, { program: "crema", ...(part !== undefined && { part }) }), service);
}
