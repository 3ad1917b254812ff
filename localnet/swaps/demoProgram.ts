import { Command } from "commander";
import type * as z from "zod";

import { describeWithStack } from "../../src/base/program/failure.ts";
import { runProgram } from "../../src/base/program/runProgram.ts";
import { runUntilStopped } from "../../src/base/program/service.ts";
import type { Logger, LogLevel } from "../../src/base/runtime/logger.ts";

/** Runs a child process of the demo, whose only argument is its settings as JSON. */
export function runDemoProgram<S>(
  { name, logLevel, schema }: { readonly name: string; readonly logLevel: LogLevel; readonly schema: z.ZodType<S> },
  service: (settings: S, logger: Logger, signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const command = new Command(name).argument("<settings>", "the settings as JSON").action(async (text: string) => {
    const settings = schema.parse(JSON.parse(text));
    await runUntilStopped(name, logLevel, (logger, signal) => service(settings, logger, signal));
  });
  return runProgram(command, { describe: describeWithStack, exitsAtOnce: true });
}
