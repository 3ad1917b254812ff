/**
 * Loaded into a program with `--import`, this prints everything that its `--help` pages show, as JSON, in place of running
 * it. Asking each command for its help would take a process per command.
 */
import { createRequire } from "node:module";
import { join } from "node:path";

import type { Command } from "commander";

export interface CommandTree {
  readonly names: readonly string[];
  readonly options: readonly {
    readonly flags: readonly string[];
    readonly hasValue: boolean;
    readonly isRequired: boolean;
    readonly variable: string | undefined;
    readonly choices: readonly string[];
  }[];
  /** Whether each argument is required. */
  readonly arguments: readonly boolean[];
  readonly commands: readonly CommandTree[];
}

function treeOf(command: Command): CommandTree {
  return {
    names: [command.name(), ...command.aliases()],
    options: command.options.map((option) => ({
      flags: [option.long, option.short].filter((flag) => flag !== undefined),
      hasValue: option.required || option.optional,
      isRequired: option.mandatory && option.defaultValue === undefined,
      variable: option.envVar ?? /\[([A-Z][A-Z0-9_]+)[\],]/.exec(option.description)?.[1],
      choices: option.argChoices ?? [],
    })),
    arguments: command.registeredArguments.map(({ required }) => required),
    commands: command.commands.map(treeOf),
  };
}

function print(this: Command): Promise<never> {
  process.stdout.write(`\n${JSON.stringify(treeOf(this))}\n`, () => process.exit(0));
  return new Promise(() => undefined);
}

// The program uses its own copy of commander.
const commander = createRequire(join(process.cwd(), "package.json"))("commander") as { Command: typeof Command };
Object.assign(commander.Command.prototype, { parse: print, parseAsync: print });
