import { assert } from "../runtime/assert.ts";
import { ConfigError } from "../runtime/configError.ts";
import { tidyVariable, variableIn, type Environment } from "./environment.ts";
import { choosePath, expandHome } from "./paths.ts";
import { isRecordList, isTextList, readSettingsFile, type FileSettings, type Given } from "./settingsFile.ts";
import { matchCase, suggestion } from "./spelling.ts";
import { warnOfInput, type Warn } from "./warnings.ts";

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
  /** The value may name a file or a directory, so a leading `~` means the home directory. */
  readonly isPath?: boolean;
  /** Quotes around the variable's value are part of it, as in a shell command. */
  readonly keepsQuotes?: boolean;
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
  readonly env: Environment;
  /** The path of a YAML, JSON or environment file. */
  readonly file?: string;
  /** By default, warnings go to standard error. */
  readonly warn?: Warn;
}

const NO_FILE: FileSettings = { values: new Map(), problems: [] };

/**
 * Reads each setting from its flag, its environment variable, the file or its default, in that order of precedence.
 * Throws `ConfigError`.
 */
export function readConfig<T extends Table>(
  table: T,
  relations: readonly Relation<Values<T>>[],
  from: Sources,
): Values<T> {
  const { warn = warnOfInput } = from;
  const file = from.file === undefined ? NO_FILE : readSettingsFile(from.file, table, warn);
  const problems = [...file.problems];
  const entries = Object.entries(table).map(([name, field]) => {
    const given = find(name, field, from, file);
    if (given === null) return [name, undefined] as const;
    if (given === undefined) {
      problems.push(`${name} is missing: set --${flagName(name)}, ${field.env} or \`${name}\` in the file`);
      return [name, undefined] as const;
    }
    try {
      return [name, valueOf(name, field, given, warn)] as const;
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

/** Returns null if the file's value has been reported as a problem. */
function find(name: string, field: Field<unknown>, from: Sources, file: FileSettings): Given | null | undefined {
  const flag = from.flags[name];
  // A script with Windows line ends leaves a CR in its last argument.
  if (flag !== undefined) return { text: flag.replace(/\r+$/, ""), written: flag, origin: `--${flagName(name)}` };
  const env = variableIn(from.env, field.env);
  if (env !== undefined) {
    return { text: field.keepsQuotes === true ? env.trim() : tidyVariable(env), written: env, origin: field.env };
  }
  if (file.values.has(name)) return file.values.get(name);
  return field.default === undefined ? undefined : { text: field.default, origin: "default" };
}

/** Throws `FieldError`, or `ConfigError` for a path that is ambiguous. */
function valueOf(name: string, field: Field<unknown>, { text, written, origin }: Given, warn: Warn): unknown {
  const value = field.parse(field.isPath === true && text !== "" ? choosePath(written ?? text, text, warn) : text);
  if (/^0\d+$/.test(text) && (typeof value === "number" || typeof value === "bigint")) {
    warn(`${name} (${origin}) is ${text}, which is read as decimal: remove the leading zero, which can mean octal`);
  }
  return value;
}

/** Every value comes from its field's parser, so it is enough to check that none is missing. */
function isComplete<T extends RecordTable>(table: T, values: object): values is Values<T> {
  return Object.keys(table).every((name) => name in values);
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
  const [names, values] = [Object.keys(table), new Map<string, unknown>()];
  for (const [key, value] of given) {
    const name = matchCase(key, names);
    if (name === undefined) problems.push(`${key} is not a setting${suggestion(key, names)}`);
    else if (values.has(name)) problems.push(`${name} is set twice`);
    else values.set(name, value);
  }
  const entries = Object.entries(table).map(([name, field]) => {
    const value = values.get(name) ?? field.default;
    const text = isTextList(value) ? value.join(",") : value;
    try {
      if (typeof text === "string")
        return [name, field.parse(field.isPath === true ? expandHome(text) : text)] as const;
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
