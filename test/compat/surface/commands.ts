import { PROGRAMS, type Installation, type ProgramName } from "../installation.ts";
import { Program } from "../program.ts";
import type { CommandTree } from "./commandTree.ts";
import { Surface } from "./surface.ts";

const HOOK = new URL("commandTree.ts", import.meta.url).href;

/** Every command, with its arguments and flags, and the environment variable of each flag. */
export async function commandsOf(version: Installation): Promise<Surface> {
  const surface = new Surface();
  for (const name of PROGRAMS) {
    if (name in version.manifest.scripts) surface.add(`npm run ${name}`, "script");
    addCommand(surface, name, await commandTreeOf(version, name));
  }
  return surface;
}

async function commandTreeOf(version: Installation, name: ProgramName): Promise<CommandTree> {
  return (await new Program(version, name, ["--help"], { nodeArgs: ["--import", HOOK] }).result()) as CommandTree;
}

function addCommand(surface: Surface, path: string, command: CommandTree): void {
  const required = command.options.filter(({ isRequired }) => isRequired).map(({ flags: [flag = ""] }) => flag);
  for (const [index, isRequired] of command.arguments.entries()) {
    surface.add(`${path}, argument ${index + 1}`, "argument");
    if (isRequired) required.push(`argument ${index + 1}`);
  }
  surface.add(path, "command", required);
  for (const { flags, hasValue, variable, choices } of command.options) {
    for (const flag of flags) {
      surface.add(`${path} ${flag}`, hasValue ? "flag with a value" : "switch");
      if (variable !== undefined) surface.add(`${path} ${flag} from $${variable}`, "variable");
      for (const choice of choices) surface.add(`${path} ${flag} ${choice}`, "choice");
    }
  }
  for (const child of command.commands) for (const name of child.names) addCommand(surface, `${path} ${name}`, child);
}
