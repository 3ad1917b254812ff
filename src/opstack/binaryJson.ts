import { DecodeError, decodeAll, type Reader } from "../base/codec/reader.ts";
import { Writer } from "../base/codec/writer.ts";

/*
 * JSON in which hexadecimal strings are stored as bytes (PART-2). It knows no field names, so it carries whatever a fork adds to
 * a payload.
 */

const TAGS = ["scalar", "bytes", "list", "object"] as const;
const LOWER_HEX = /^0x[0-9a-f]*$/;

export interface BinaryJsonLimits {
  readonly depthMax: number;
  /** An empty list takes five bytes here, but far more in memory. */
  readonly valuesMax: number;
}

/** `value` must be the result of `JSON.parse`. */
export function encode(value: unknown): Uint8Array {
  const writer = new Writer();
  write(writer, value);
  return writer.finish();
}

function write(writer: Writer, value: unknown): void {
  if (typeof value === "string" && value.length % 2 === 0 && LOWER_HEX.test(value)) {
    writer.oneOf(TAGS, "bytes").bytes(Buffer.from(value.slice(2), "hex"));
  } else if (Array.isArray(value)) writer.oneOf(TAGS, "list").list<unknown>(value, write);
  else if (typeof value === "object" && value !== null) {
    writer.oneOf(TAGS, "object").list<[string, unknown]>(Object.entries(value), (_, [name, inner]) => {
      write(writer.bytes(Buffer.from(name)), inner);
    });
  } else writer.oneOf(TAGS, "scalar").bytes(Buffer.from(JSON.stringify(value)));
}

/** Undefined if the bytes are malformed, or exceed a limit. */
export function decode(bytes: Uint8Array, { depthMax, valuesMax }: BinaryJsonLimits): unknown {
  let values = 0;
  const read = (reader: Reader, depth: number): unknown => {
    if (++values > valuesMax) return reader.refuse("too many values");
    const tag = reader.oneOf(TAGS);
    if (tag === "bytes") return `0x${Buffer.from(reader.view(bytes.length)).toString("hex")}`;
    if (tag === "scalar") return readScalar(reader);
    if (depth === depthMax) return reader.refuse("too many levels");
    if (tag === "list") return reader.list(valuesMax, () => read(reader, depth + 1));
    const field = (): [string, unknown] => [reader.text(bytes.length), read(reader, depth + 1)];
    return Object.fromEntries(reader.list(valuesMax, field));
  };
  try {
    return decodeAll(bytes, (reader) => read(reader, 0));
  } catch (error) {
    if (error instanceof DecodeError || error instanceof SyntaxError) return undefined;
    throw error;
  }
}

function readScalar(reader: Reader): unknown {
  const text = reader.text(reader.left);
  return /^\s*[[{]/.test(text) ? reader.refuse("a scalar cannot be a list or an object") : JSON.parse(text);
}
