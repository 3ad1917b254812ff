import * as z from "zod";

import { ConfigError } from "../runtime/configError.ts";
import { lowerHex, matchCase, suggestion } from "./spelling.ts";

/** The keys and indexes that lead to a value. */
export type KeyPath = readonly PropertyKey[];

/** Where a value is in its file. */
export interface Spot {
  readonly path: KeyPath;
  readonly line: number;
  /** The value as it was written, unless it is a list or a map. */
  readonly written?: string | undefined;
}

/** A parsed file, which remembers where its values were. */
export interface Document {
  /** The name of the file. */
  readonly origin: string;
  readonly value: unknown;
  readonly spots: readonly Spot[];
  /** What the parser accepted, but is probably a mistake. Each sentence names the file and the line. */
  readonly doubts: readonly string[];
}

const SHOWN_LENGTH_MAX = 80;

export function spotOf({ spots }: Document, path: KeyPath): Spot | undefined {
  const name = path.join(".");
  return (
    spots.findLast((spot) => spot.path.join(".") === name) ??
    spots.findLast((spot) => spot.path.join(".").toLowerCase() === name.toLowerCase())
  );
}

/** Names the file, and the line if the value is there. */
export function placeOf(document: Document, path: KeyPath): string {
  const line = spotOf(document, path)?.line;
  return line === undefined ? document.origin : `${document.origin}, line ${String(line)}`;
}

/** Starts a message about a value: `cluster.yaml, line 3: limits.namespacesMax`. */
export function subjectOf(document: Document, path: KeyPath): string {
  return `${placeOf(document, path)}: ${path.join(".")}`;
}

/** Like `spotOf`, this falls back on a key in another letter case, so one path fits a file and its checked value. */
export function valueAt(value: unknown, path: KeyPath): unknown {
  return path.reduce<unknown>((outer, key) => {
    if (!isObject(outer)) return undefined;
    const name = Object.hasOwn(outer, key) ? key : matchCase(String(key), Object.keys(outer));
    return name === undefined ? undefined : Reflect.get(outer, name);
  }, value);
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

/** Checks a document, whatever the letter case of its keys and words. Throws a `ConfigError` with every problem. */
export function checkDocument<T>(document: Document, schema: z.ZodType<T>): T {
  const value = withKnownCase([schema], document.value);
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  throw new ConfigError(result.error.issues.flatMap((issue) => describe({ ...document, value }, schema, issue)));
}

function describe(document: Document, schema: z.ZodType, issue: z.core.$ZodIssue): readonly string[] {
  const { path, message } = issue;
  if (issue.code === "unrecognized_keys") {
    const known = keysOf(path.reduce<readonly unknown[]>((outer, key) => schemasAt(outer, key), [schema]));
    return issue.keys.map((key) => `${subjectOf(document, [...path, key])} is not a setting${suggestion(key, known)}`);
  }
  if (path.length === 0) return [`${document.origin} must contain a map of names and values`];
  const [subject, value] = [subjectOf(document, path), valueAt(document.value, path)];
  if (value === undefined) return [`${subject} is missing`];
  if (value === null || value === "") return [`${subject} has no value: ${plainly(message)}`];
  if (issue.code !== "invalid_type" && typeof value !== "number") return [`${subject}: ${plainly(message)}`];
  const written = spotOf(document, path)?.written?.slice(0, SHOWN_LENGTH_MAX);
  const isNumeral = issue.code === "invalid_type" && /^["']?\d/.test(written ?? "") && typeof value === "string";
  const cause = isNumeral ? "expected plain digits, without quotes, separators or a unit" : plainly(message);
  // Other text is not quoted, because it may be a URL with a key in it.
  const isShown = written !== undefined && (isNumeral || typeof value === "number");
  return [`${subject}${isShown ? ` is ${written}` : ""}: ${cause}`];
}

function plainly(message: string): string {
  return message
    .replace(/^(Invalid input|Invalid option|Too big|Too small): /, "")
    .replace(/, received \w+$/, "")
    .replace(/^expected int\b/, "expected a whole number");
}

/** Spells keys and words as the schemas do. A key that two of the file's keys could mean is left alone. */
function withKnownCase(schemas: readonly unknown[], value: unknown): unknown {
  if (schemas.length === 0) return value;
  if (typeof value === "string") return matchCase(value, wordsOf(schemas)) ?? value;
  if (Array.isArray(value)) return value.map((entry, index) => withKnownCase(schemasAt(schemas, index), entry));
  if (!isObject(value)) return value;
  const [known, given] = [keysOf(schemas), Object.keys(value)];
  const isAlone = (name: string): boolean => given.filter((key) => matchCase(key, [name]) === name).length === 1;
  const entries = given.map((key) => {
    const match = matchCase(key, known);
    const name = match !== undefined && isAlone(match) ? match : key;
    return [name, withKnownCase(schemasAt(schemas, name), valueAt(value, [key]))] as const;
  });
  return Object.fromEntries(entries);
}

/** The plain schemas that a value may have to match. */
function alternativesOf(schema: unknown): readonly unknown[] {
  if (schema instanceof z.ZodOptional || schema instanceof z.ZodReadonly) return alternativesOf(schema.unwrap());
  return schema instanceof z.ZodUnion ? schema.options.flatMap(alternativesOf) : [schema];
}

function keysOf(schemas: readonly unknown[]): readonly string[] {
  return schemas
    .flatMap(alternativesOf)
    .flatMap((each) => (each instanceof z.ZodObject ? Object.keys(each.shape) : []));
}

function wordsOf(schemas: readonly unknown[]): readonly string[] {
  const words = schemas.flatMap(alternativesOf).flatMap((each): readonly unknown[] => {
    if (each instanceof z.ZodEnum) return each.options;
    return each instanceof z.ZodLiteral ? [...each.values] : [];
  });
  return words.filter((word) => typeof word === "string");
}

function schemasAt(schemas: readonly unknown[], key: PropertyKey): readonly unknown[] {
  return schemas.flatMap(alternativesOf).flatMap((each): readonly unknown[] => {
    if (each instanceof z.ZodArray) return [each.element];
    const shape: unknown = each instanceof z.ZodObject ? each.shape : undefined;
    return isObject(shape) && Object.hasOwn(shape, key) ? [valueAt(shape, [key])] : [];
  });
}

/** Writes all hexadecimal values in lower case, except those of the keys in `kept`. */
export function withLowerHex(document: Document, kept: readonly string[] = []): Document {
  const lower = (value: unknown): unknown => {
    if (typeof value === "string") return lowerHex(value);
    if (Array.isArray(value)) return value.map(lower);
    if (!isObject(value)) return value;
    const entries: readonly [string, unknown][] = Object.entries(value);
    return Object.fromEntries(entries.map(([key, inner]) => [key, kept.includes(key) ? inner : lower(inner)]));
  };
  return { ...document, value: lower(document.value) };
}

/** Runs `read`, and turns its `ConfigError` into the error that callers of a reader expect. */
export function failingAs<T>(kind: new (message: string) => Error, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw error instanceof ConfigError ? new kind(error.problems.join("; ")) : error;
  }
}
