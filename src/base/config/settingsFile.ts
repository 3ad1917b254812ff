import { ConfigError } from "../runtime/configError.ts";
import { placeOf, spotOf, valueAt } from "./document.ts";
import { isEnvironmentFile, mistypedVariables, parseEnvironmentFile } from "./environment.ts";
import { matchCase, suggestion } from "./spelling.ts";
import { readTextFile } from "./textFile.ts";
import type { Warn } from "./warnings.ts";
import { AS_TEXT, duplicate, parseYamlDocument } from "./yamlDocument.ts";

/** The text of a setting, and where it was set. */
export interface Given {
  readonly text: string;
  readonly origin: string;
  /** The text before stray characters were removed from it. */
  readonly written?: string;
}

export interface FileSettings {
  /** A setting is null if `problems` says what is wrong with it. */
  readonly values: ReadonlyMap<string, Given | null>;
  readonly problems: readonly string[];
}

type Names = Readonly<Record<string, { readonly env: string }>>;

/** Reads the file of `--config`: YAML, JSON or an environment file. Throws `ConfigError` if it cannot be parsed. */
export function readSettingsFile(path: string, table: Names, warn: Warn): FileSettings {
  const text = readTextFile(path, warn);
  return isEnvironmentFile(text) ? fromVariables(text, path, table, warn) : fromYaml(text, path, table);
}

function fromYaml(text: string, path: string, table: Names): FileSettings {
  const document = parseYamlDocument(text, path, AS_TEXT);
  if (typeof document.value !== "object" || document.value === null || Array.isArray(document.value)) {
    throw new ConfigError([`the file ${path} must contain a map of settings`]);
  }
  const [values, problems, lines] = [new Map<string, Given | null>(), new Array<string>(), new Map<string, number>()];
  for (const key of Object.keys(document.value)) {
    const [name, origin] = [matchCase(key, Object.keys(table)), placeOf(document, [key])];
    if (name === undefined) {
      const hint = suggestion(key, Object.keys(table)) || "; `run --help` lists them";
      problems.push(`${key} (${origin}) is not a setting${hint}`);
      continue;
    }
    const { line = 0, written } = spotOf(document, [key]) ?? {};
    const earlier = lines.get(name);
    if (earlier !== undefined) problems.push(duplicate(path, key, line, earlier));
    lines.set(name, line);
    const value = valueAt(document.value, [key]);
    const found = textOfValue(value);
    values.set(name, found === undefined ? null : { text: found, origin });
    if (found === undefined) problems.push(`${name} (${origin}) ${whyUnusable(value, written)}`);
  }
  return { values, problems };
}

function textOfValue(value: unknown): string | undefined {
  if (typeof value === "string") return value;
  if (isTextList(value)) return value.join(",");
  return isRecordList(value) ? JSON.stringify(value) : undefined;
}

function whyUnusable(value: unknown, written: string | undefined): string {
  if (written === "~") return 'has no value, because that is what ~ means in YAML: write "~" for the home directory';
  if (value === null) return "has no value: give it one, or remove the line";
  if (Array.isArray(value) && value.includes(null)) return "has an empty entry: fill it in, or remove it";
  return "must be a string, a number, a boolean or a list of those";
}

/** Other programs may share an environment file, so it may contain their variables. */
function fromVariables(text: string, path: string, table: Names, warn: Warn): FileSettings {
  const settings = new Map(Object.entries(table).map(([name, { env }]) => [env, name]));
  const [values, problems, lines] = [new Map<string, Given>(), new Array<string>(), new Map<string, number>()];
  for (const { name: variable, value, line } of parseEnvironmentFile(text, path)) {
    const [name, origin] = [settings.get(variable.toUpperCase()), `${path}, line ${String(line)}`];
    if (name === undefined) {
      const setting = matchCase(variable, Object.keys(table));
      if (setting !== undefined) problems.push(`${origin}: write \`${setting}: …\`, or ${table[setting]?.env ?? ""}=…`);
      for (const mistake of mistypedVariables([variable], [...settings.keys()])) warn(`${origin}: ${mistake}`);
      continue;
    }
    const earlier = lines.get(name);
    if (earlier !== undefined) problems.push(duplicate(path, variable, line, earlier));
    lines.set(name, line);
    if (value !== "") values.set(name, { text: value, origin });
  }
  return { values, problems };
}

export function isTextList(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((entry) => typeof entry === "string");
}

export function isRecordList(value: unknown): value is readonly object[] {
  return Array.isArray(value) && value.every((entry) => typeof entry === "object" && entry !== null);
}
