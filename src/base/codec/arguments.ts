import { fromHex, toHex, type Hex } from "./hex.ts";

/**
 * Converts what JavaScript programs pass to the SDK. A converter returns the one form that our code uses, or throws a `TypeError`
 * that names the argument and the fix. No message quotes a string that could be a key.
 */
export type Converter<T> = (value: unknown, name: string) => T;

/** Bytes, or a string of 0x and hexadecimal digits in either case. */
export type BytesLike = string | Uint8Array | Uint8ClampedArray | Int8Array | DataView | ArrayBufferLike;
/** A bigint, a safe integer, or a string in decimal or with 0x. */
export type IntegerLike = bigint | number | string;

/** `T`, with its integers, bytes, hashes and addresses in any form that the SDK accepts. */
export type Like<T> = T extends bigint
  ? IntegerLike
  : T extends Uint8Array | Hex
    ? BytesLike
    : T extends ((...args: never[]) => unknown) | AbortSignal
      ? T
      : T extends object
        ? { readonly [K in keyof T]: Like<T[K]> }
        : T;

const QUOTED_LENGTH_MAX = 24;
/** The longest integer is a uint256. */
const INTEGER = /^(?:0|[1-9]\d{0,77}|0[xX][0-9a-fA-F]{1,64})$/;
const DIGITS = /^[0-9a-fA-F]*$/;
/** Wider elements have a byte order, so their bytes would be a guess. */
const BYTE_VIEWS = new Set(["Uint8Array", "Uint8ClampedArray", "Int8Array", "DataView"]);
const RECORDS = new Set(["Object", "Module"]);
const BUFFERS = new Set(["ArrayBuffer", "SharedArrayBuffer"]);

/** Unlike `instanceof`, this recognizes objects from another realm, such as a frame or Jest's sandbox. */
function classOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice("[object ".length, -1);
}

function describe(value: unknown): string {
  if (typeof value === "string") {
    return value.length <= QUOTED_LENGTH_MAX ? JSON.stringify(value) : `a string of ${value.length} characters`;
  }
  if (typeof value === "bigint") return `${String(value)}n`;
  if (typeof value === "number" || typeof value === "boolean") return String(value);
  if (value === undefined) return "undefined";
  if (value === null) return "null";
  const kind = classOf(value);
  if (kind === "Promise") return "a Promise (await it first)";
  const noun = ["Object", "Array", "Function", "Symbol"].includes(kind) ? kind.toLowerCase() : kind;
  return `${/^[aeio]/i.test(noun) ? "an" : "a"} ${noun}`;
}

/** The error for an argument, such as `data must be bytes, but it is 5`. */
export function wrongArgument(name: string, expected: string, value: unknown, fix?: string): TypeError {
  return new TypeError(
    `${name} must be ${expected}, but it is ${describe(value)}${fix === undefined ? "" : `: ${fix}`}`,
  );
}

function hexFix(text: string): string | undefined {
  if (!/^0x/i.test(text)) {
    if (text.length > 0 && DIGITS.test(text)) return "if this is hexadecimal, put 0x in front";
    return "to pass text, use new TextEncoder().encode(text)";
  }
  if (!DIGITS.test(text.slice(2))) return "only the digits 0-9 and a-f may follow 0x";
  return text.length % 2 === 0 ? undefined : "it has an odd number of digits, and each byte takes two";
}

function bytesOf(value: unknown, name: string, expected: string): Uint8Array {
  if (typeof value === "string") {
    const fix = hexFix(value);
    if (fix !== undefined) throw wrongArgument(name, expected, value, fix);
    return fromHex(`0x${value.slice(2)}`);
  }
  const kind = classOf(value);
  try {
    if (ArrayBuffer.isView(value) && BYTE_VIEWS.has(kind)) {
      return new Uint8Array(value.buffer, value.byteOffset, value.byteLength).slice();
    }
    if (BUFFERS.has(kind)) return new Uint8Array(value as ArrayBufferLike).slice();
  } catch {
    throw wrongArgument(name, expected, value, "its memory was transferred, so it has no bytes left");
  }
  if (Array.isArray(value)) throw wrongArgument(name, expected, value, "use Uint8Array.from(array)");
  const view = "use new Uint8Array(view.buffer, view.byteOffset, view.byteLength)";
  throw wrongArgument(name, expected, value, ArrayBuffer.isView(value) ? view : undefined);
}

/** Always returns a copy, so the caller may reuse its buffer. */
export const bytes: Converter<Uint8Array> = (value, name) => bytesOf(value, name, "a Uint8Array or a 0x string");

/** Does not copy a `Uint8Array`. Use it only where the bytes are read before the call returns. */
export const borrowedBytes: Converter<Uint8Array> = (value, name) =>
  value instanceof Uint8Array && value.length > 0 ? value : bytes(value, name);

export function fixedBytes(length: number): Converter<Uint8Array> {
  const expected = `${length} bytes, as a Uint8Array or a 0x string`;
  return (value, name) => {
    const converted = bytesOf(value, name, expected);
    if (converted.length === length) return converted;
    throw new TypeError(`${name} must be ${expected}, but its length in bytes is ${converted.length}`);
  };
}

const twentyBytes = fixedBytes(20);

/** Returns the address in lower case. */
export const address: Converter<Hex> = (value, name) => toHex(twentyBytes(value, name));

const INTEGER_FORMS = "a whole number that is not negative (a bigint, a number, or a decimal or 0x string)";

/** A bigint passes as it is, so its range is left to the caller. */
export const integer: Converter<bigint> = (value, name) => {
  if (typeof value === "bigint") return value;
  if (typeof value === "string" && INTEGER.test(value)) return BigInt(value);
  if (typeof value !== "number" || !Number.isInteger(value) || value < 0) {
    throw wrongArgument(name, INTEGER_FORMS, value);
  }
  if (Number.isSafeInteger(value)) return BigInt(value);
  throw wrongArgument(name, "exact", value, "a number loses digits above 2^53, so pass a bigint or a string");
};

export function unsigned(bits: number): Converter<bigint> {
  const limit = 1n << BigInt(bits);
  return (value, name) => {
    const converted = integer(value, name);
    if (converted >= 0n && converted < limit) return converted;
    throw wrongArgument(name, `between 0 and 2^${bits} - 1`, value);
  };
}

export const uint64 = unsigned(64);
export const uint256 = unsigned(256);
const uint53 = unsigned(53);

/** A whole number that our code keeps as a `number`. */
export const count: Converter<number> = (value, name) => Number(uint53(value, name));

/** A duration or a limit. Any number but NaN will do, because the time left until a deadline may be a fraction or negative. */
export const amount: Converter<number> = (value, name) => {
  if (typeof value === "number" && !Number.isNaN(value)) return value;
  if (typeof value === "bigint" || (typeof value === "string" && INTEGER.test(value))) return Number(value);
  throw wrongArgument(name, "a number", value);
};

export const flag: Converter<boolean> = (value, name) => {
  if (typeof value === "boolean") return value;
  throw wrongArgument(name, "true or false", value);
};

export const text: Converter<string> = (value, name) => {
  if (typeof value === "string") return value;
  throw wrongArgument(name, "a string", value);
};

export function oneOf<const T extends string | number>(...choices: readonly T[]): Converter<T> {
  return (value, name) => {
    const chosen = choices.find((choice) => choice === value);
    if (chosen !== undefined) return chosen;
    throw wrongArgument(name, `one of ${choices.map((choice) => JSON.stringify(choice)).join(", ")}`, value);
  };
}

/** Null counts as absent, as it does for the options of `fetch`. */
export function optional<T>(convert: Converter<T>): Converter<T | undefined> {
  return (value, name) => (value === undefined || value === null ? undefined : convert(value, name));
}

/** An array that needs no change is returned itself. */
export function list<T>(convert: Converter<T>): Converter<readonly T[]> {
  return (value, name) => {
    if (!Array.isArray(value)) throw wrongArgument(name, "an array", value);
    const items = Array.from(value, (item: unknown, i) => convert(item, `${name}[${i}]`));
    return items.every((item, i) => item === value[i]) ? (value as readonly T[]) : items;
  };
}

export function pair<T>(convert: Converter<T>): Converter<readonly [T, T]> {
  return (value, name) => {
    if (!Array.isArray(value) || value.length !== 2) throw wrongArgument(name, "an array of two", value);
    return [convert(value[0], `${name}[0]`), convert(value[1], `${name}[1]`)];
  };
}

/** A field of anything, or undefined. */
export function fieldOf(value: unknown, key: string): unknown {
  const hasFields = (typeof value === "object" && value !== null) || typeof value === "function";
  return hasFields ? Reflect.get(value, key) : undefined;
}

/**
 * Converts the listed fields of an object, and drops those that are absent. Other fields are kept, because programs pass their own
 * larger objects. An object that needs no change is returned itself.
 */
export function record<T extends object>(
  fields: { readonly [K in keyof T]: Converter<T[K] | undefined> },
  expected = "an object",
): Converter<T> {
  const entries = Object.entries<Converter<unknown>>(fields).map(([key, convert]) => ({ key, convert }));
  return (value, name) => {
    if (typeof value !== "object" || value === null || !RECORDS.has(classOf(value))) {
      throw wrongArgument(name, expected, value);
    }
    const converted: (readonly [string, unknown])[] = [];
    let isSame = true;
    for (const { key, convert } of entries) {
      const field = convert(fieldOf(value, key), `${name}.${key}`);
      isSame &&= field === undefined ? !(key in value) : field === fieldOf(value, key);
      converted.push([key, field]);
    }
    if (isSame) return value as T;
    const others = Object.entries(value).filter(([key]) => !Object.hasOwn(fields, key));
    return Object.fromEntries([...others, ...converted.filter(([, field]) => field !== undefined)]) as T;
  };
}

/** Passes on an object that has these methods, such as a provider or a signer. */
export function withMethods<T>(expected: string, ...methods: readonly (keyof T & string)[]): Converter<T> {
  return (value, name) => {
    if (methods.every((method) => typeof fieldOf(value, method) === "function")) return value as T;
    throw wrongArgument(name, expected, value);
  };
}

export function callback<T extends (...args: never[]) => unknown>(): Converter<T> {
  return (value, name) => {
    if (typeof value === "function") return value as T;
    throw wrongArgument(name, "a function", value);
  };
}
