import { ConfigError } from "../runtime/configError.ts";
import { closestName } from "./spelling.ts";

export type Environment = Readonly<Record<string, string | undefined>>;

const PREFIX = /^CREMA_/i;
const ASSIGNMENT = /^(?:export\s+)?([A-Za-z_]\w*)\s*=\s*(.*)$/;

/**
 * Removes what an environment file leaves in a value. A shell keeps the CR of a Windows line end, and Docker keeps
 * quotes and trailing spaces.
 */
export function tidyVariable(value: string): string {
  return value.trim().replace(/^"([^"]*)"$|^'([^']*)'$/, "$1$2");
}

/** Some tools leave a byte order mark or `export` in the name. */
function tidyName(name: string): string {
  return name.trim().replace(/^export\s+/, "");
}

/** The untidied value of a variable. An empty one counts as not set. */
export function variableIn(env: Environment, name: string): string | undefined {
  const value = env[name] ?? Object.entries(env).find(([given]) => tidyName(given) === name)?.[1];
  return value === undefined || tidyVariable(value) === "" ? undefined : value;
}

/**
 * Warns of each variable that resembles one that this command reads. Programs often share an environment, so those that
 * are `known` to any command are not mistakes.
 */
export function mistypedVariables(
  names: readonly string[],
  read: readonly string[],
  known: readonly string[] = read,
): readonly string[] {
  const endings = new Map(read.map((name) => [name.replace(PREFIX, ""), name]));
  return names.map(tidyName).flatMap((name) => {
    if (!PREFIX.test(name) || known.includes(name)) return [];
    const meant = endings.get(closestName(name.replace(PREFIX, ""), [...endings.keys()]) ?? "");
    return meant === undefined ? [] : [`this command ignores the variable ${name}; did you mean ${meant}?`];
  });
}

export interface Assignment {
  readonly name: string;
  readonly value: string;
  readonly line: number;
}

/** Whether the text is an environment file, which no YAML file of settings resembles. */
export function isEnvironmentFile(text: string): boolean {
  return ASSIGNMENT.test(statementsOf(text)[0]?.statement ?? "");
}

/** Parses lines of `NAME=value`, with or without `export`, quotes and comments. Throws `ConfigError`. */
export function parseEnvironmentFile(text: string, origin: string): readonly Assignment[] {
  return statementsOf(text).map(({ statement, line }) => {
    const fail = (cause: string): never => {
      throw new ConfigError([`${origin}, line ${String(line)}: ${cause}`]);
    };
    const [, name = fail("expected NAME=value"), rest = ""] = ASSIGNMENT.exec(statement) ?? [];
    const [, single, double] = /^(?:'([^']*)'|"((?:[^"\\]|\\.)*)")(?:\s+#.*)?$/.exec(rest) ?? [];
    if (single !== undefined) return { name, value: single, line };
    if (double === undefined && /^["']/.test(rest)) fail(`the value of ${name} must end with its closing quote`);
    const value = double ?? rest.replace(/(^|\s)#.*/, "").trim();
    if (/(?<!\\)\$[{(A-Za-z_]/.test(value)) {
      fail(`the value of ${name} has a $, which only a shell expands: write the value out, or put it in single quotes`);
    }
    return { name, value: double?.replaceAll(/\\(["\\$`])/g, "$1") ?? value, line };
  });
}

function statementsOf(text: string): readonly { readonly statement: string; readonly line: number }[] {
  const lines = text.split("\n").map((each, index) => ({ statement: each.trim(), line: index + 1 }));
  return lines.filter(({ statement }) => statement !== "" && !statement.startsWith("#"));
}
