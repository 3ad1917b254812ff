import type { Command } from "commander";
import { describe, expect, it } from "vitest";

import { DEFINITIONS, loadProgram } from "../../src/cli/loadProgram.ts";
import { createProgram } from "../../src/cli/program.ts";

/** Includes the examples, which `helpInformation` leaves out. */
function helpOf(command: Command): string {
  let text = "";
  command.configureOutput({ writeOut: (part) => (text += part) }).outputHelp();
  return text + command.commands.map(helpOf).join("");
}

describe("loading one command", () => {
  const { commands } = createProgram();

  it("works for every command", () => {
    const names = commands.flatMap((command) => [command.name(), ...command.aliases()]);
    expect([...DEFINITIONS.keys()].sort()).toEqual(names.sort());
  });

  it("gives the same help as the whole program", async () => {
    for (const command of commands) {
      const alone = (await loadProgram(command.name()))?.commands.find((each) => each.name() === command.name());
      expect(alone && helpOf(alone)).toBe(helpOf(command));
    }
  });

  it.each(["", "--help", "help", "runn", "constructor"])("leaves '%s' to the whole program", async (name) => {
    expect(await loadProgram(name)).toBeUndefined();
  });
});
