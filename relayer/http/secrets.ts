import { existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";

import { toHex } from "../../src/base/codec/hex.ts";
import { ConfigError } from "../../src/base/config/configTable.ts";
import { readSecretFile, SecretFileError } from "../../src/base/program/secretFile.ts";
import { codeOf, messageOf } from "../../src/base/runtime/errors.ts";
import type { Logger } from "../../src/base/runtime/logger.ts";
import type { Random } from "../../src/base/runtime/random.ts";
import { writeFileDurably } from "../../src/base/storage/durableFile.ts";
import type { RelayerConfig } from "../config.ts";
import { discard } from "../discard.ts";

/** Shorter secrets can be guessed. */
export const SECRET_LENGTH_MIN = 16;
/** What zeros or random bytes look like as text. No HTTP header could carry it. */
const NOT_TEXT = /[^\P{Cc}\t]|\uFFFD/u;

/** Reads the admin token, generating one on the first start. */
export function readAdminToken(config: RelayerConfig, random: Random, logger: Logger): string {
  const fresh = toHex(random.bytes(24)).slice(2);
  const { adminTokenFile: path } = config;
  if (path === null) restoreAdminToken(config, fresh, logger);
  else if (!existsSync(path)) createTokenFile(path, fresh);
  return findAdminToken(config);
}

/** Writes `token` to dataDir if the file there is missing or damaged. A file that the operator has named is left alone. */
export function restoreAdminToken(config: RelayerConfig, token: string, logger: Logger): void {
  if (config.adminTokenFile !== null) return;
  const path = adminTokenPath(config);
  const damage = damageOf(path);
  if (damage === undefined) return;
  if (existsSync(path)) logger.warn("the admin token's file is damaged: replacing it", { path, error: damage });
  mkdirSync(config.dataDir, { recursive: true, mode: 0o700 });
  discard(path);
  writeFileDurably(path, `${token}\n`, { mode: 0o600 });
}

function damageOf(path: string): string | undefined {
  try {
    return NOT_TEXT.test(readLongSecret(path, "the admin token")) ? "it is not text" : undefined;
  } catch (error) {
    // A token that others could read is no longer secret, so it is replaced as well.
    if (error instanceof SecretFileError || error instanceof ConfigError) return messageOf(error);
    throw error;
  }
}

function createTokenFile(path: string, token: string): void {
  try {
    writeFileDurably(path, `${token}\n`, { mode: 0o600 });
  } catch (error) {
    if (!["ENOENT", "EACCES", "EPERM", "EROFS", "ENOTDIR"].includes(codeOf(error) ?? "")) throw error;
    throw new ConfigError([`adminTokenFile does not exist and cannot be created: ${messageOf(error)}`]);
  }
}

/** Reads the running relayer's admin token. It never generates one, because the relayer would not accept it. */
export function findAdminToken(config: RelayerConfig): string {
  return readLongSecret(adminTokenPath(config), "the admin token");
}

function adminTokenPath({ adminTokenFile, dataDir }: RelayerConfig): string {
  return adminTokenFile ?? join(dataDir, "admin.token");
}

/** Returns undefined if the dashboard is disabled. The password defaults to the admin token. */
export function readDashboardPassword(config: RelayerConfig, adminToken: string): string | undefined {
  if (!config.dashboard) return undefined;
  const { dashboardPasswordFile: path } = config;
  return path === null ? adminToken : readLongSecret(path, "the dashboard's password");
}

/** Validates the configured secret files. */
export function checkSecrets({ adminTokenFile, dashboard, dashboardPasswordFile }: RelayerConfig): void {
  if (adminTokenFile !== null && existsSync(adminTokenFile)) readLongSecret(adminTokenFile, "the admin token");
  if (dashboard && dashboardPasswordFile !== null) readLongSecret(dashboardPasswordFile, "the dashboard's password");
}

function readLongSecret(path: string, what: string): string {
  const secret = readSecretFile(path).trim();
  if (secret.length >= SECRET_LENGTH_MIN) return secret;
  throw new ConfigError([`${what} in ${path} has fewer than ${String(SECRET_LENGTH_MIN)} characters`]);
}
