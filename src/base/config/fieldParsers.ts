import { isIP } from "node:net";

import { FieldError } from "./configTable.ts";

/** Each parser in this file throws a `FieldError` that describes the expected value. */

export function integer(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = /^-?\d{1,15}$/.test(text) ? Number(text) : Number.NaN;
    if (!(value >= min && value <= max)) {
      throw new FieldError(`expected a whole number from ${String(min)} to ${String(max)}`);
    }
    return value;
  };
}

/** A whole number of any size, for amounts on L1. */
export function wholeNumber(value: string): bigint {
  if (!/^\d{1,78}$/.test(value)) throw new FieldError("expected a whole number");
  return BigInt(value);
}

export const port = integer(0, 65_535);

export function text(maxLength = 4_096): (value: string) => string {
  return (value) => {
    if (value === "" || value.length > maxLength) throw new FieldError(`expected 1 to ${String(maxLength)} characters`);
    return value;
  };
}

export function flag(value: string): boolean {
  if (/^(true|1)$/i.test(value)) return true;
  if (/^(false|0)$/i.test(value)) return false;
  throw new FieldError("expected true or false");
}

export function oneOf<const T extends string>(choices: readonly T[]): (value: string) => T {
  return (value) => {
    const choice = choices.find((candidate) => candidate === value);
    if (choice === undefined) throw new FieldError(`expected one of ${choices.join(", ")}`);
    return choice;
  };
}

/** Returns whether `value` is a URL with this scheme, with or without TLS. */
export function isUrl(value: string, scheme: "http" | "ws"): boolean {
  return URL.canParse(value) && [`${scheme}:`, `${scheme}s:`].includes(new URL(value).protocol);
}

function splitUrls(value: string, maxCount: number): readonly string[] {
  const urls = value.split(",").map((part) => part.trim());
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
  const [address = "", prefix, ...rest] = value.split("/");
  const bits = { 0: -1, 4: 32, 6: 128 }[isIP(address)] ?? -1;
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
