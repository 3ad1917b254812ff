import { isIP } from "node:net";

import type { Hex } from "../codec/hex.ts";
import { hexPattern } from "../codec/schemas.ts";
import { FieldError } from "./configTable.ts";
import { lowerHex, lowerScheme, matchCase } from "./spelling.ts";

/** Each parser in this file throws a `FieldError` that describes the expected value. */

/** `10_000` has only one meaning. `10,000` and `10.000` have two. */
function withoutUnderscores(text: string): string {
  return /^[1-9]\d{0,2}(_\d{3})+$/.test(text) ? text.replaceAll("_", "") : text;
}

function digitsAdvice(text: string): string {
  return /^-?\d.*\D/.test(text) ? ", in plain digits: no point, comma, exponent or unit" : "";
}

export function integer(min: number, max: number): (text: string) => number {
  return (text) => {
    const digits = withoutUnderscores(text);
    const value = /^-?\d{1,15}$/.test(digits) ? Number(digits) : Number.NaN;
    if (!(value >= min && value <= max)) {
      throw new FieldError(`expected a whole number from ${String(min)} to ${String(max)}${digitsAdvice(digits)}`);
    }
    return value;
  };
}

/** A whole number of any size, for amounts on L1. */
export function wholeNumber(value: string): bigint {
  const digits = withoutUnderscores(value);
  if (!/^\d{1,78}$/.test(digits)) throw new FieldError(`expected a whole number${digitsAdvice(digits)}`);
  return BigInt(digits);
}

/** Bytes in hexadecimal, in any letter case. The result is in lower case. */
export function hexBytes(bytes: number): (value: string) => Hex {
  return (value) => {
    const lower = lowerHex(value);
    if (hexPattern({ bytes }).test(lower)) return `0x${lower.slice(2)}`;
    throw new FieldError(`expected 0x and ${String(2 * bytes)} hexadecimal digits`);
  };
}

/** The address of an account or a contract. */
export const address = hexBytes(20);

export const port = integer(0, 65_535);

export function text(maxLength = 4_096): (value: string) => string {
  return (value) => {
    if (value === "" || value.length > maxLength) throw new FieldError(`expected 1 to ${String(maxLength)} characters`);
    return value;
  };
}

export function flag(value: string): boolean {
  if (/^(true|yes|on|1)$/i.test(value)) return true;
  if (/^(false|no|off|0)$/i.test(value)) return false;
  throw new FieldError("expected true or false");
}

export function oneOf<const T extends string>(choices: readonly T[]): (value: string) => T {
  return (value) => {
    const choice = matchCase(value, choices);
    if (choice === undefined) throw new FieldError(`expected one of ${choices.join(", ")}`);
    return choice;
  };
}

/** Returns whether `value` is a URL with this scheme, with or without TLS. */
export function isUrl(value: string, scheme: "http" | "ws"): boolean {
  return URL.canParse(value) && [`${scheme}:`, `${scheme}s:`].includes(new URL(value).protocol);
}

function splitUrls(value: string, maxCount: number): readonly string[] {
  const urls = value.split(",").map((part) => lowerScheme(part.trim()));
  if (urls.length > maxCount) throw new FieldError(`expected at most ${maxCount} addresses`);
  return urls;
}

export function httpUrls(maxCount: number): (value: string) => readonly string[] {
  return (value) => {
    const urls = splitUrls(value, maxCount);
    // A URL may contain secrets, so the error mentions only its position in the list.
    const wrong = urls.findIndex((url) => !isUrl(url, "http"));
    if (wrong === -1) return urls;
    const which = urls.length === 1 ? "" : `; entry ${String(wrong + 1)} of ${String(urls.length)} is invalid`;
    throw new FieldError(`expected an address such as https://l1.example:8545${which}`);
  };
}

export function httpUrl(value: string): string {
  const [url] = httpUrls(1)(value);
  if (url !== undefined) return url;
  throw new FieldError("expected an address that begins with http:// or https://");
}

export function webSocketUrls(maxCount: number): (value: string) => readonly string[] {
  return (value) => {
    const urls = splitUrls(value, maxCount);
    if (urls.every((url) => isUrl(url, "ws"))) return urls;
    throw new FieldError("expected ws or wss addresses, separated by commas");
  };
}

/** An IP address, or a network such as 10.0.0.0/8. */
export function network(value: string): string {
  const [host = "", prefix, ...rest] = value.split("/");
  const bits = { 0: -1, 4: 32, 6: 128 }[isIP(host)] ?? -1;
  const isPrefix = prefix === undefined || (/^\d{1,3}$/.test(prefix) && Number(prefix) <= bits);
  if (bits > 0 && isPrefix && rest.length === 0) return value;
  throw new FieldError("expected an address or a network, such as 10.1.2.3 or 10.0.0.0/8");
}

/** A comma-separated list. An empty string is an empty list. */
export function list<T>(parse: (part: string) => T, maxCount: number): (value: string) => readonly T[] {
  return (value) => {
    const parts = value.split(",").flatMap((part) => (part.trim() === "" ? [] : [part.trim()]));
    if (parts.length > maxCount) throw new FieldError(`expected at most ${String(maxCount)} entries`);
    return parts.map(parse);
  };
}

/** An optional setting. An empty string becomes null. */
export function optional<T>(parse: (value: string) => T): (value: string) => T | null {
  return (value) => (value === "" ? null : parse(value));
}
