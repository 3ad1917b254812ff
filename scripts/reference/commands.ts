import type { Command } from "commander";

import { EXAMPLES } from "../../src/cli/examples.ts";
import { createProgram } from "../../src/cli/program.ts";
import { anchorOf, code, fenced, page, prose, table } from "./markdown.ts";
import { SERVICES } from "./settings.ts";

interface Leaf {
  readonly name: string;
  readonly command: Command;
}

function leavesOf(command: Command, path: readonly string[]): Leaf[] {
  if (command.commands.length === 0) return [{ name: path.join(" "), command }];
  return command.commands.flatMap((each) => leavesOf(each, [...path, each.name()]));
}

/** Finds the service whose settings a command takes as flags. Those have their own page. */
function serviceOf({ options }: Command): { readonly name: string; readonly flags: readonly string[] } | undefined {
  const matches = Object.entries(SERVICES).map(([name, fields]) => {
    const marks = Object.values(fields).map(({ env }) => `[${env}]`);
    const found = options.filter(({ description }) => marks.some((mark) => description.includes(mark)));
    return { name, flags: found.map(({ flags }) => flags), share: found.length / marks.length };
  });
  return matches.toSorted((a, b) => b.share - a.share).find(({ share }) => share > 0.5);
}

function section({ name, command }: Leaf): string[] {
  const help = command.createHelp();
  const service = serviceOf(command);
  const options = command.options.filter(({ hidden, flags }) => !hidden && service?.flags.includes(flags) !== true);
  const example = EXAMPLES[name];
  return [
    `## crema ${name}`,
    prose(command.description()),
    example === undefined ? "" : fenced("sh", `crema ${name} ${example}`.trimEnd()),
    table(
      ["argument or option", "meaning"],
      [
        ...command.registeredArguments.map((each) => [code(`<${each.name()}>`), help.argumentDescription(each)]),
        ...options.map((each) => [
          code(each.flags),
          (each.mandatory && each.defaultValue === undefined ? "**required**: " : "") + help.optionDescription(each),
        ]),
      ],
    ),
    service === undefined ? "" : `It also takes [these settings](settings.md#${anchorOf(service.name)}) as flags.`,
  ];
}

export function commandsPage(): string {
  const leaves = leavesOf(createProgram(), []);
  return page("Commands", [
    "[Operating](../operating/README.md#all-commands) says how to install `crema`. In a checkout, type `npm run crema --` instead.",
    table(
      ["command", "what it does"],
      leaves.map(({ name, command }) => [`[${name}](#${anchorOf(`crema ${name}`)})`, command.description()]),
    ),
    ...leaves.flatMap(section),
  ]);
}
