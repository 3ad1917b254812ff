import type { Command } from "commander";
import { afterAll, describe, expect, it, vi } from "vitest";

import { EXAMPLES } from "../../src/cli/examples.ts";
import { createProgram } from "../../src/cli/program.ts";

interface Leaf {
  readonly name: string;
  readonly command: Command;
}

function leavesOf(command: Command, path: readonly string[] = []): readonly Leaf[] {
  if (command.commands.length === 0) return [{ name: path.join(" "), command }];
  return command.commands.flatMap((each) => leavesOf(each, [...path, each.name()]));
}

const program = createProgram();
const leaves = leavesOf(program);
vi.stubEnv("CREMA_ADDRESS_BOOK", "addresses.json");
vi.stubEnv("CREMA_L1_URL", "http://127.0.0.1:8545");
afterAll(() => void vi.unstubAllEnvs());

describe("help", () => {
  it.each(leaves)("$name has a description and a valid example", async ({ name, command }) => {
    expect(command.description()).toMatch(/^\w.*\w\)?$/);
    let help = "";
    command.configureOutput({ writeOut: (text) => (help += text) });
    command.outputHelp();
    expect(help).toContain(`Example:\n  crema ${name}`);

    const words = (EXAMPLES[name] ?? "").match(/"[^"]*"|\S+/g) ?? [];
    const args = words.map((word) => word.replaceAll('"', ""));
    // Otherwise, an invalid example would exit the process.
    command.exitOverride().action(() => undefined);
    await command.parseAsync(args, { from: "user" });
  });

  it("every example belongs to an existing command", () => {
    expect(Object.keys(EXAMPLES).sort()).toEqual(leaves.map(({ name }) => name).sort());
  });
});
