import type { Command, CommanderError } from "commander";

import { toJson } from "../codec/json.ts";
import { EXIT_CONFIG, exitCodeOf } from "../runtime/exitCode.ts";
import { exitNow, setExitCode } from "./exit.ts";
import { describeError, errorValue } from "./failure.ts";
import { explainMissingPart } from "./missingPart.ts";
import { tidyInputs } from "./inputs.ts";
import { print, printNotice } from "./terminal.ts";

/** How a program reports failures. Scripts and service managers depend on these details. */
export interface FailureStyle {
  /** Returns the text for standard error. */
  readonly describe: (error: unknown) => string;
  readonly exitCodeOf: (error: unknown) => number;
  /** The exit code for a mistake on the command line. */
  readonly usageExitCode: number;
  /** For a program whose connections would keep it alive. Otherwise, whatever is still closing may finish. */
  readonly exitsAtOnce: boolean;
}

const DEFAULT_STYLE: FailureStyle = {
  describe: (error) => `crema: ${describeError(error)}`,
  exitCodeOf,
  // With this exit code, a service manager does not restart a service that has a mistyped option.
  usageExitCode: EXIT_CONFIG,
  exitsAtOnce: false,
};

/** Parses the arguments and runs the command that they name. If that fails, it says why and sets the exit code. */
export async function runProgram(
  command: Command,
  differences: Partial<FailureStyle> = {},
  argv: readonly string[] = process.argv,
): Promise<void> {
  const style = { ...DEFAULT_STYLE, ...differences };
  const isJson = argv.includes("--json");
  onUsageExit(command, ({ exitCode, message }) => {
    // Commander has already printed the help or the mistake.
    if (exitCode === 0) exitNow(0);
    if (isJson) print(toJson({ error: { type: "UsageError", message } }));
    exitNow(style.usageExitCode);
  });
  tidyInputs(command);
  try {
    await command.parseAsync(argv);
  } catch (thrown) {
    const error = explainMissingPart(thrown);
    setExitCode(style.exitCodeOf(error));
    printNotice(style.describe(error));
    if (isJson) print(toJson({ error: errorValue(error) }));
    if (style.exitsAtOnce) exitNow();
  }
}

/** A subcommand copies this setting only when it is created, so each one needs its own call. */
function onUsageExit(command: Command, handle: (error: CommanderError) => never): void {
  command.exitOverride(handle);
  for (const each of command.commands) onUsageExit(each, handle);
}
