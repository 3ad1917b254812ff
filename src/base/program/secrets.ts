import { fromHex, isHex } from "../codec/hex.ts";
import { ConfigError } from "../config/configTable.ts";
import type { Logger } from "../runtime/logger.ts";
import { readSecretFile, SecretFileError } from "./secretFile.ts";

const SECRET_BYTES = 32;

/** Reads a key of 32 bytes in hexadecimal, with or without `0x`. Warns if others can read it. Throws `ConfigError`. */
export function readKey(path: string, setting: string, logger: Logger): Uint8Array {
  try {
    return parseSecret(readSecretFile(path, { ifExposed: logger }), path, setting);
  } catch (error) {
    throw error instanceof SecretFileError ? new ConfigError([`${setting}: ${error.message}`]) : error;
  }
}

/** Reads the secret of the engine port. Others may read this file, because op-geth and op-node need it as well. */
export function readEngineSecret(path: string): Uint8Array {
  try {
    return parseSecret(readSecretFile(path, { ifExposed: "accept" }), path, "engineJwtFile");
  } catch (error) {
    if (!(error instanceof SecretFileError)) throw error;
    if (error.fault !== "missing") throw new ConfigError([`engineJwtFile: ${error.message}`]);
    // This is not a configuration error, because it may pass by itself.
    throw new Error(`engineJwtFile: ${path} does not exist; the execution client creates it when it first starts`, {
      cause: error,
    });
  }
}

function parseSecret(content: string, path: string, setting: string): Uint8Array {
  const text = content.trim();
  const hex = text.startsWith("0x") ? text : `0x${text}`;
  const bytes = isHex(hex) ? fromHex(hex) : new Uint8Array(0);
  if (bytes.length !== SECRET_BYTES) throw new ConfigError([`${setting} must hold 32 bytes in hexadecimal: ${path}`]);
  return bytes;
}
