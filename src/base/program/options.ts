import { InvalidArgumentError, Option, type Command } from "commander";

import { FieldError, flagName, type Sources, type Table } from "../config/configTable.ts";
import * as fields from "../config/fieldParsers.ts";
import { lowerScheme } from "../config/spelling.ts";
import { checksumOf } from "../crypto/checksum.ts";
import { SetupError } from "../runtime/exitCode.ts";
import { noteVariables } from "./inputs.ts";

/** Adds one option per setting of a table, and `--config` for the file. The settings in `withoutFlag` get none. */
export function addSettings(command: Command, table: Table, withoutFlag: readonly string[] = []): Command {
  command.option("--config <file>", "YAML or JSON file with settings by name, or an environment file");
  noteVariables(
    command,
    Object.values(table).map(({ env }) => env),
  );
  for (const [name, field] of Object.entries(table)) {
    if (withoutFlag.includes(name)) continue;
    const fallback = field.default === undefined || field.default === "" ? "" : ` (default ${field.default})`;
    command.option(`--${flagName(name)} <value>`, `${field.description} [${field.env}]${fallback}`);
  }
  return command;
}

/** The options of a command with settings. Those that take no value are booleans. */
export type Flags = Readonly<Record<string, string | boolean | undefined>>;

/** Collects a command's configuration sources: flags, environment and file. */
export function sourcesOf(options: Flags): Sources {
  const texts = Object.entries(options).filter((entry): entry is [string, string] => typeof entry[1] === "string");
  const { config, ...flags } = Object.fromEntries(texts);
  return { flags, env: process.env, ...(config === undefined ? {} : { file: config }) };
}

/** The options contradict each other, or the state of L1. */
export class OptionError extends SetupError {
  override readonly name = "OptionError";
}

/** Lets commander use the parser of a setting, so that an option and a setting accept the same text. */
function asOption<T>(parse: (text: string) => T): (text: string) => T {
  return (text) => {
    try {
      return parse(text);
    } catch (error) {
      throw error instanceof FieldError ? new InvalidArgumentError(error.message) : error;
    }
  };
}

/** Parses a whole number of any size. */
export const wholeNumber = asOption(fields.wholeNumber);

/** Returns a parser for whole numbers from `min` to `max`. */
export function whole(min: number, max: number): (text: string) => number {
  return asOption(fields.integer(min, max));
}

/** Creates an option with a bigint default, which commander cannot print by itself. */
export function countOption(flags: string, description: string, fallback: bigint): Option {
  return new Option(flags, description).argParser(wholeNumber).default(fallback, String(fallback));
}

/** Parses an endpoint URL. */
export function httpUrl(text: string): string {
  if (fields.isUrl(text, "http")) return lowerScheme(text);
  throw new InvalidArgumentError("expected a URL that starts with http:// or https://");
}

/** Parses an L1 address and verifies its EIP-55 checksum, if it has one. */
export function l1Address(text: string): `0x${string}` {
  const checksum = checksumOf(text.replace(/^0X/, "0x"));
  if (checksum === "malformed") throw new InvalidArgumentError("expected 0x and 40 hexadecimal digits");
  if (checksum === "wrong") {
    throw new InvalidArgumentError("the address checksum is invalid, so it contains a typo: copy it again");
  }
  return `0x${text.slice(2).toLowerCase()}`;
}

/** Parses an address that receives money or control. It must have a checksum, because a typo cannot be undone. */
export function recipientAddress(text: string): `0x${string}` {
  // Do not suggest the checksummed form: it would be valid even if the address has a typo.
  if (checksumOf(text.replace(/^0X/, "0x")) !== "absent") return l1Address(text);
  throw new InvalidArgumentError(
    "the address has no checksum, so a typo would go unnoticed: copy it from its owner's wallet, with its mix of capital and small letters",
  );
}

/** Parses an amount in whole tokens. A comma only separates thousands: `1,5` and `0,500` are rejected. */
export function tokenAmount(text: string): string {
  if (!/^(\d{1,60}|[1-9]\d{0,2}(,\d{3}){1,20})(\.\d{1,60})?$/.test(text)) {
    throw new InvalidArgumentError("expected an amount in tokens, such as 1500.5");
  }
  if (!/[1-9]/.test(text)) throw new InvalidArgumentError("expected an amount greater than zero");
  return text.replaceAll(",", "");
}

/** Parses a percentage into basis points. The percent sign is required, because a bare 5 would be ambiguous. */
export function percentage(text: string): number {
  const [, whole, fraction = ""] = /^(\d{1,3})(?:\.(\d{1,2}))?%$/.exec(text) ?? [];
  const points = whole === undefined ? Number.NaN : Number(whole + fraction.padEnd(2, "0"));
  if (points <= 10_000) return points;
  throw new InvalidArgumentError("expected a percentage from 0% to 100%, such as 5% or 2.25%");
}
