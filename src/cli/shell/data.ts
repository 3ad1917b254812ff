import { createReadStream } from "node:fs";

import { fromHex, toHex } from "../../base/codec/hex.ts";
import { expandHome } from "../../base/config/paths.ts";
import { OptionError } from "../../base/program/options.ts";
import { codeOf, messageOf } from "../../base/runtime/errors.ts";
import { PAYLOAD_BYTES_LIMIT } from "../../protocol/ClusterConfig.ts";
import type { Session } from "./session.ts";

/** Reads the data that a user submits, and shows data safely. The option alone decides what the input means. */

export interface DataOptions {
  readonly text?: string;
  readonly hex?: string;
  readonly file?: string;
}

/** No network takes more. */
export const DATA_BYTES_MAX = PAYLOAD_BYTES_LIMIT;
/** Two digits for each byte, and room for spaces. */
export const HEX_LENGTH_MAX = 3 * DATA_BYTES_MAX;
const STANDARD_INPUT = "-";
const PREVIEW_BYTES = 48;

export async function readData({ text, hex, file }: DataOptions, input: Session["input"]): Promise<Uint8Array> {
  if (text !== undefined) {
    // Node puts this character in place of bytes that are not UTF-8.
    if (text.includes("\uFFFD"))
      throw new OptionError("--text is not valid UTF-8: use --file or --hex to keep its bytes");
    return nonEmpty(new TextEncoder().encode(text), "--text");
  }
  if (hex === STANDARD_INPUT) {
    const digits = await readAll(piped(input, "--hex"), "standard input", HEX_LENGTH_MAX);
    return parseHex(new TextDecoder().decode(digits), "standard input");
  }
  if (hex !== undefined) return parseHex(hex, "--hex");
  if (file === undefined)
    throw new OptionError("give the data with --text, --hex or --file; `--file -` reads standard input");
  const name = file === STANDARD_INPUT ? "standard input" : file;
  const source = file === STANDARD_INPUT ? piped(input, "--file") : createReadStream(expandHome(file));
  return nonEmpty(await readAll(source, name, DATA_BYTES_MAX), name);
}

function piped(input: Session["input"], option: string): AsyncIterable<Uint8Array> {
  if (input === undefined) throw new OptionError(`\`${option} -\` reads standard input, but nothing is piped into it`);
  return input;
}

async function readAll(source: AsyncIterable<Uint8Array>, name: string, bytesMax: number): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  try {
    for await (const chunk of source) {
      bytes += chunk.length;
      if (bytes > bytesMax) break;
      chunks.push(chunk);
    }
  } catch (error) {
    throw new OptionError(
      `${name} cannot be read: ${codeOf(error) === "ENOENT" ? "there is no such file" : messageOf(error)}`,
    );
  }
  if (bytes <= bytesMax) return Buffer.concat(chunks);
  throw new OptionError(`${name} is too long: no network takes more than ${String(DATA_BYTES_MAX)} bytes`);
}

/** Empty data usually means that a variable is unset, or that an earlier command of the pipe failed. */
function nonEmpty(data: Uint8Array, name: string): Uint8Array {
  if (data.length > 0) return data;
  throw new OptionError(`${name} is empty; to submit no data on purpose, use --hex 0x`);
}

/** Allows the spaces and line breaks that `xxd -p` and `od` write. */
function parseHex(text: string, name: string): Uint8Array {
  const compact = text.replace(/\s+/g, "");
  const digits = compact.replace(/^0x/i, "");
  const wrong = /[^0-9a-f]/iu.exec(digits);
  if (wrong !== null) {
    const place = `${JSON.stringify(wrong[0])} follows digit ${String(wrong.index)}`;
    throw new OptionError(`${name} is not one hexadecimal value: ${place}; for other data, use --text or --file`);
  }
  if (digits.length % 2 === 1) {
    throw new OptionError(`${name} has an odd number of digits (${String(digits.length)}), but each byte needs two`);
  }
  const data = fromHex(`0x${digits}`);
  return compact === "" ? nonEmpty(data, name) : data;
}

/** The size and the start of the data, on one line. Anybody can write to a namespace, so only plain text is shown as text. */
export function describeData(data: Uint8Array): string {
  const size = `${data.length.toLocaleString("en-US")} ${data.length === 1 ? "byte" : "bytes"}`;
  const start = data.subarray(0, PREVIEW_BYTES);
  const isCut = start.length < data.length;
  const text = new TextDecoder("utf-8", { ignoreBOM: true }).decode(start, { stream: isCut });
  const isPlain = /^[\p{L}\p{N}\p{P}\p{S} \t\r\n]+$/u.test(text) && !text.includes("\uFFFD");
  return `${size}  ${isPlain ? JSON.stringify(text) : toHex(start)}${isCut ? "…" : ""}`;
}
