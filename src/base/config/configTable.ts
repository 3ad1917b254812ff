import { readFileSync } from "node:fs";

import { parse as parseYaml, type ParseOptions, type SchemaOptions } from "yaml";

import { assert } from "../runtime/assert.ts";
import { ConfigError } from "../runtime/configError.ts";
import { isPathError, messageOf } from "../runtime/errors.ts";

/** A setting of a program. */
export interface Field<T> {
  /** The name of the environment variable. */
  readonly env: string;
  /** One line for `--help` and the documentation. */
  readonly description: string;
  /** Parses the text of the setting. Throws a `FieldError` that says what is expected. */
  readonly parse: (text: string) => T;
  /** The default value, as text. A setting without a default is required. */
  readonly default?: string;
  /** Secrets are never printed. */
  readonly secret?: boolean;
}

export type Table = Readonly<Record<string, Field<unknown>>>;
export type Values<T extends RecordTable> = {
  readonly [K in keyof T]: T[K] extends { readonly parse: (text: string) => infer V } ? V : never;
};

/** The settings of each entry in a list. They have no environment variables of their own. */
export type RecordTable = Readonly<Record<string, Omit<Field<unknown>, "env">>>;

/** A constraint across several settings. The operator sees `sentence` if it is violated. */
export interface Relation<V> {
  readonly sentence: string;
  readonly holds: (values: V) => boolean;
}

/** The text of a setting is invalid. */
export class FieldError extends Error {
  override readonly name = "FieldError";
}

export { ConfigError };

export interface Sources {
  /** Command-line flags, keyed by setting name. */
  readonly flags: Readonly<Record<string, string | undefined>>;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The path of a YAML or JSON file. */
  readonly file?: string;
}

export const CONFIG_FILE_BYTES_MAX = 256 * 1024;

interface Given {
  readonly text: string;
  readonly origin: string;
}

/**
 * Reads each setting from its flag, its environment variable, the file or its default, in that order of precedence.
 * Throws `ConfigError`.
 */
export function readConfig<T extends Table>(
  table: T,
  relations: readonly Relation<Values<T>>[],
  from: Sources,
): Values<T> {
  const problems: string[] = [];
  const file = from.file === undefined ? {} : readFileValues(from.file, table, problems);
  const entries = Object.entries(table).map(([name, field]) => {
    const given = find(name, field, from, file);
    if (given === undefined) {
      problems.push(`${name} is missing: set --${flagName(name)}, ${field.env} or \`${name}\` in the file`);
      return [name, undefined] as const;
    }
    try {
      return [name, field.parse(given.text)] as const;
    } catch (error) {
      if (!(error instanceof FieldError)) throw error;
      const shown = field.secret === true ? "(hidden)" : JSON.stringify(given.text.slice(0, 100));
      problems.push(`${name} (${given.origin}) is ${shown}: ${error.message}`);
      return [name, undefined] as const;
    }
  });
  if (problems.length > 0) throw new ConfigError(problems);
  const values = Object.fromEntries(entries);
  assert(isComplete(table, values), "every setting of a table must have a value");
  const broken = relations.filter((relation) => !relation.holds(values)).map((relation) => relation.sentence);
  if (broken.length > 0) throw new ConfigError(broken);
  return values;
}

function find(
  name: string,
  field: Field<unknown>,
  from: Sources,
  file: Readonly<Record<string, Given>>,
): Given | undefined {
  const flag = from.flags[name];
  if (flag !== undefined) return { text: flag, origin: `--${flagName(name)}` };
  const env = from.env[field.env];
  if (env !== undefined && env !== "") return { text: env, origin: field.env };
  return file[name] ?? (field.default === undefined ? undefined : { text: field.default, origin: "default" });
}

/** Every value comes from its field's parser, so it is enough to check that none is missing. */
function isComplete<T extends RecordTable>(table: T, values: object): values is Values<T> {
  return Object.keys(table).every((name) => name in values);
}

function readFileValues(path: string, table: Table, problems: string[]): Record<string, Given> {
  const parsed = parseSettings(path);
  const out: Record<string, Given> = {};
  for (const [name, value] of Object.entries(parsed)) {
    if (!(name in table)) problems.push(`${name} (${path}) is not a setting; \`run --help\` lists them`);
    else if (typeof value === "string") out[name] = { text: value, origin: path };
    else if (isTextList(value)) out[name] = { text: value.join(","), origin: path };
    else if (isRecordList(value)) out[name] = { text: JSON.stringify(value), origin: path };
    else problems.push(`${name} (${path}) must be a string, a number, a boolean or a list of those`);
  }
  return out;
}

/** Parses a YAML or JSON file. Throws `ConfigError`. */
export function parseConfigFile(path: string, options: ParseOptions & SchemaOptions = {}): unknown {
  let text: string;
  try {
    text = readFileSync(path, "utf8");
  } catch (error) {
    const problem = `the file ${path} cannot be read: ${messageOf(error)}`;
    throw isPathError(error) ? new ConfigError([problem]) : new Error(problem, { cause: error });
  }
  if (text.length > CONFIG_FILE_BYTES_MAX) {
    throw new ConfigError([`the file ${path} is longer than ${String(CONFIG_FILE_BYTES_MAX)} bytes`]);
  }
  try {
    return parseYaml(text, options);
  } catch (error) {
    throw new ConfigError([`the file ${path} is neither YAML nor JSON: ${messageOf(error).split("\n")[0] ?? ""}`]);
  }
}

function parseSettings(path: string): Readonly<Record<string, unknown>> {
  // All values are read as strings, because an unquoted 0x… would lose its leading zeros as a number.
  const parsed = parseConfigFile(path, { schema: "failsafe", customTags: ["null"] });
  if (typeof parsed !== "object" || parsed === null || Array.isArray(parsed)) {
    throw new ConfigError([`the file ${path} must contain a map of settings`]);
  }
  return Object.fromEntries(Object.entries(parsed));
}

function isTextList(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((entry) => typeof entry === "string");
}

function isRecordList(value: unknown): value is readonly object[] {
  return Array.isArray(value) && value.every((entry) => typeof entry === "object" && entry !== null);
}

/**
 * Parses a list of entries, each with the settings in `table`. In flags and environment variables, the list is JSON.
 */
export function records<T extends RecordTable>(table: T, maxCount: number): (text: string) => readonly Values<T>[] {
  return (text) => {
    const parsed = text === "" ? [] : parseRecords(text);
    if (parsed.length > maxCount) throw new FieldError(`expected at most ${String(maxCount)} entries`);
    return parsed.map((given, index) => {
      const problems: string[] = [];
      const values = readRecord(table, new Map(Object.entries(given)), problems);
      if (problems.length > 0) throw new FieldError(`in entry ${String(index + 1)}, ${problems.join("; ")}`);
      assert(isComplete(table, values), "every setting of a record must have a value");
      return values;
    });
  };
}

function parseRecords(text: string): readonly object[] {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    value = undefined;
  }
  if (isRecordList(value)) return value;
  throw new FieldError("expected a list of entries, each a map of settings");
}

function readRecord(table: RecordTable, given: ReadonlyMap<string, unknown>, problems: string[]): object {
  for (const name of given.keys()) if (!(name in table)) problems.push(`${name} is not a setting`);
  const entries = Object.entries(table).map(([name, field]) => {
    const value = given.get(name) ?? field.default;
    const text = isTextList(value) ? value.join(",") : value;
    try {
      if (typeof text === "string") return [name, field.parse(text)] as const;
      problems.push(`${name} is missing`);
    } catch (error) {
      if (!(error instanceof FieldError)) throw error;
      problems.push(`${name}: ${error.message}`);
    }
    return [name, undefined] as const;
  });
  return Object.fromEntries(entries);
}

/** Converts `apiPort` to `api-port`. */
export function flagName(name: string): string {
  return name.replace(/[A-Z]/g, (part) => `-${part.toLowerCase()}`);
}

/** The configuration without its secrets, for logs. */
export function redacted<T extends Table>(table: T, values: Values<T>): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(values).map(([name, value]) => [name, table[name]?.secret === true ? "(hidden)" : value]),
  );
}
