import { decodeText, TextEncodingError, tidyText } from "../codec/text.ts";
import { ConfigError } from "../runtime/configError.ts";
import { isPathError, messageOf } from "../runtime/errors.ts";
import { expandHome } from "./paths.ts";
import { readStart } from "./readStart.ts";
import { type Warn, warnOfInput } from "./warnings.ts";

export const TEXT_FILE_BYTES_MAX = 4 * 1024 * 1024;

/** Reads a file that people write or copy, in any encoding that `decodeText` knows. Throws `ConfigError`. */
export function readTextFile(path: string, warn: Warn = warnOfInput): string {
  return textOf(readBytes(path, warn), path, warn);
}

/** Like `readTextFile`, but does not decode the file. Throws `ConfigError`. */
export function readBytes(path: string, warn: Warn = warnOfInput): Buffer {
  const found = expandHome(path, warn);
  let bytes: Buffer;
  try {
    ({ bytes } = readStart(found, TEXT_FILE_BYTES_MAX + 1));
  } catch (error) {
    // A fault such as EIO may pass, and a service manager does not restart a program that exits for its settings.
    const problem = `the file ${path} cannot be read: ${messageOf(error)}`;
    throw isPathError(error) ? new ConfigError([problem]) : new Error(problem, { cause: error });
  }
  if (bytes.length <= TEXT_FILE_BYTES_MAX) return bytes;
  throw new ConfigError([`the file ${path} is longer than ${String(TEXT_FILE_BYTES_MAX)} bytes`]);
}

/** The first release replaced invalid bytes, such as an accent in a Latin-1 comment, so they only cause a warning. */
export function textOf(bytes: Buffer, path: string, warn: Warn): string {
  try {
    return decodeText(bytes);
  } catch (error) {
    if (!(error instanceof TextEncodingError)) throw error;
    if (bytes.includes(0)) throw new ConfigError([`the file ${path} ${error.message}`]);
    warn(`the file ${path} ${error.message}`);
    return tidyText(bytes.toString("utf8"));
  }
}
