import { fromHex } from "../codec/hex.ts";
import { ConfigError } from "../config/configTable.ts";
import { warnOfInput } from "../config/warnings.ts";
import type { Logger } from "../runtime/logger.ts";
import { readSecretFile, SecretFileError } from "./secretFile.ts";

const SECRET_DIGITS = 64;

/** Why a secret cannot be used. It never quotes the secret. */
export interface Refusal {
  readonly reason: string;
}

/** Reads a key of 32 bytes in hexadecimal, with or without `0x`. Throws `ConfigError`. */
export function readKey(path: string, setting: string, ifExposed: "refuse" | Pick<Logger, "warn">): Uint8Array {
  try {
    return requireSecret(readSecretFile(path, { ifExposed }), path, setting);
  } catch (error) {
    throw error instanceof SecretFileError ? new ConfigError([`${setting}: ${error.message}`]) : error;
  }
}

/** Reads the secret of the engine port. Others may read this file, because op-geth and op-node need it as well. */
export function readEngineSecret(path: string): Uint8Array {
  try {
    return requireSecret(readSecretFile(path, { ifExposed: "accept" }), path, "engineJwtFile");
  } catch (error) {
    if (!(error instanceof SecretFileError)) throw error;
    if (error.fault !== "missing") throw new ConfigError([`engineJwtFile: ${error.message}`]);
    // This is not a configuration error, because it may pass by itself.
    throw new Error(`engineJwtFile: ${path} does not exist; the execution client creates it when it first starts`, {
      cause: error,
    });
  }
}

/** Like `readKey`, for text that has been read already. */
export function requireSecret(text: string, path: string, setting: string): Uint8Array {
  const secret = parseSecret(text, path);
  if (!("reason" in secret)) return secret;
  throw new ConfigError([`${setting} must hold 32 bytes in hexadecimal: ${path}: ${secret.reason}`]);
}

/** Parses 32 bytes in hexadecimal from the first line that is not blank, in either case, with or without `0x`. */
export function parseSecret(text: string, origin: string): Uint8Array | Refusal {
  const [line, ...others] = text
    .split("\n")
    .map((each) => each.trim())
    .filter((each) => each !== "");
  if (line === undefined) return { reason: "it is empty" };
  if (line.startsWith("{")) return { reason: "it is JSON, such as an encrypted keystore" };
  const digits = line.replace(/^0x/i, "");
  const expected = `expected ${String(SECRET_DIGITS)} hexadecimal digits`;
  if (!/^[0-9a-f]*$/i.test(digits)) return { reason: `${expected}, but found other characters` };
  if (digits.length !== SECRET_DIGITS) return { reason: `${expected}, but found ${String(digits.length)}` };
  if (others.length > 0) warnOfInput(`${origin} has several lines, and only the first is used`);
  return fromHex(`0x${digits}`);
}
