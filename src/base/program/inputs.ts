import type { Command, Option } from "commander";

import { mistypedVariables, tidyVariable, type Environment } from "../config/environment.ts";
import { choosePath } from "../config/paths.ts";
import { matchCase } from "../config/spelling.ts";
import { warnOfInput, type Warn } from "../config/warnings.ts";

/** An option with one of these placeholders names a file or a directory. */
const PATH_OPTION = /[<[](file|directory|dir|folder|path)[>\]]$/;

/** The variables of settings, which commander does not know about. */
const settingVariables = new WeakMap<Command, readonly string[]>();

export function noteVariables(command: Command, names: readonly string[]): void {
  settingVariables.set(command, names);
}

/**
 * Makes the options of every command follow the same rules as settings, for `~`, letter case and the values of
 * variables. Before a command runs, it also warns of variables that look mistyped.
 */
export function tidyInputs(program: Command, env: Environment = process.env, warn: Warn = warnOfInput): void {
  const commands = commandsOf(program);
  for (const option of commands.flatMap(({ options }) => options)) tidyOption(option, env, warn);
  program.hook("preAction", (_, command) => {
    const mistakes = mistypedVariables(Object.keys(env), variablesOf(command), commands.flatMap(variablesOf));
    for (const mistake of mistakes) warn(mistake);
  });
}

function commandsOf(command: Command): readonly Command[] {
  return [command, ...command.commands.flatMap(commandsOf)];
}

function variablesOf(command: Command): readonly string[] {
  return [...(settingVariables.get(command) ?? []), ...command.options.flatMap(({ envVar }) => envVar ?? [])];
}

function tidyOption(option: Option, env: Environment, warn: Warn): void {
  const { envVar, argChoices, parseArg } = option;
  const isPath = PATH_OPTION.test(option.flags);
  const hasOneValue = (option.required || option.optional) && !option.variadic;
  if (!hasOneValue || !(isPath || envVar !== undefined || argChoices !== undefined)) return;
  option.argParser<unknown>((written, previous) => {
    const isVariable = envVar !== undefined && written === env[envVar];
    const tidy = isVariable ? tidyVariable(written) : written.replace(/\r+$/, "");
    const text = isPath && tidy !== "" ? choosePath(written, tidy, warn) : (matchCase(tidy, argChoices ?? []) ?? tidy);
    return parseArg === undefined ? text : parseArg(text, previous);
  });
}
