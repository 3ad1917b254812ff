import { decodeText, TextEncodingError } from "../codec/text.ts";
import { expandHome } from "../config/paths.ts";
import { readStart } from "../config/readStart.ts";
import { codeOf, isPathError, messageOf } from "../runtime/errors.ts";
import { SetupError } from "../runtime/exitCode.ts";
import type { Logger } from "../runtime/logger.ts";

export const SECRET_FILE_BYTES_MAX = 1024 * 1024;
/** The permissions of the file's group and of other users. */
const FOREIGN_MODE_BITS = 0o077;

/** `permissions` means that other users have access to the file, and `unreadable` that this user has none. */
export type SecretFileFault = "missing" | "unreadable" | "permissions" | "too-long";

/** A secret file cannot be used until the operator does something about it. Never contains the secret. */
export class SecretFileError extends SetupError {
  override readonly name = "SecretFileError";
  readonly fault: SecretFileFault;
  readonly path: string;
  /** The message without the path in front. */
  readonly detail: string;

  constructor(fault: SecretFileFault, path: string, detail: string) {
    super(`${path} ${detail}`);
    this.fault = fault;
    this.path = path;
    this.detail = detail;
  }
}

export interface SecretFileOptions {
  /**
   * What to do if other users have access to the file. The default is to refuse it. With a logger, the file is
   * accepted with a warning. `accept` is only for a secret that another program has to read as well.
   */
  readonly ifExposed?: "refuse" | "accept" | Pick<Logger, "warn">;
  readonly bytesMax?: number;
}

/**
 * Reads a key or a token as text, without trimming it. Throws `SecretFileError` if only the operator can help, and a
 * plain error if the fault may pass.
 */
export function readSecretFile(path: string, options: SecretFileOptions = {}): string {
  return secretText(readSecretBytes(path, options));
}

/** A secret may consist of random bytes, so what is not text is read as UTF-8 anyway, as the first release did. */
export function secretText(bytes: Buffer): string {
  return tryDecoding(bytes) ?? bytes.toString("utf8");
}

/** Returns undefined if the bytes are not text. */
export function tryDecoding(bytes: Buffer): string | undefined {
  try {
    return decodeText(bytes);
  } catch (error) {
    if (error instanceof TextEncodingError) return undefined;
    throw error;
  }
}

/** Like `readSecretFile`, but does not decode the file. */
export function readSecretBytes(path: string, options: SecretFileOptions = {}): Buffer {
  const { ifExposed = "refuse", bytesMax = SECRET_FILE_BYTES_MAX } = options;
  const { mode, bytes } = readOrExplain(path, bytesMax + 1);
  if (process.platform !== "win32" && (mode & FOREIGN_MODE_BITS) !== 0 && ifExposed !== "accept") {
    const detail = `can be read by others: chmod 600 ${path} (its mode is ${(mode & 0o777).toString(8)})`;
    if (ifExposed === "refuse") throw new SecretFileError("permissions", path, detail);
    ifExposed.warn(`INSECURE: the secret in ${path} ${detail}`);
  }
  if (bytes.length > bytesMax) throw new SecretFileError("too-long", path, `is longer than ${String(bytesMax)} bytes`);
  return bytes;
}

function readOrExplain(path: string, length: number): { readonly mode: number; readonly bytes: Buffer } {
  const expanded = expandHome(path);
  try {
    return readStart(expanded, length);
  } catch (error) {
    const detail = `cannot be read: ${messageOf(error)}`;
    if (codeOf(error) === "ENOENT") throw new SecretFileError("missing", path, detail);
    if (isPathError(error)) throw new SecretFileError("unreadable", path, detail);
    throw new Error(`${path} ${detail}`, { cause: error });
  }
}
