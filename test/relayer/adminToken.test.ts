import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { afterEach, beforeEach, describe, expect, it } from "vitest";

import { readRelayerConfig, type RelayerConfig } from "../../relayer/config.ts";
import { findAdminToken, readAdminToken, restoreAdminToken } from "../../relayer/http/secrets.ts";
import { ConfigError } from "../../src/base/config/configTable.ts";
import { systemRandom } from "../../src/base/runtime/random.ts";
import { temporaryFolder, type TemporaryFolder } from "../support/temporaryFolder.ts";
import { DAMAGE, warningLog } from "./support/damage.ts";

describe("the admin token", () => {
  let folder: TemporaryFolder;
  beforeEach(() => (folder = temporaryFolder()));
  afterEach(() => {
    folder.remove();
  });
  const configWith = (flags: Readonly<Record<string, string>> = {}): RelayerConfig => {
    const required = { l1Urls: "http://127.0.0.1:1", nodeUrls: "http://127.0.0.1:1", addressBook: "a", keyFile: "k" };
    return readRelayerConfig({ flags: { ...required, dataDir: folder.path, ...flags }, env: {} });
  };

  it.each(Object.entries(DAMAGE))("is written again if its file is %s, at startup or later", (_title, damage) => {
    const [config, logger] = [configWith(), warningLog()];
    const first = readAdminToken(config, systemRandom, logger);
    expect([readAdminToken(config, systemRandom, logger), logger.warnings]).toEqual([first, []]);
    damage(join(folder.path, "admin.token"));
    const token = readAdminToken(config, systemRandom, logger);
    expect(token).toMatch(/^[0-9a-f]{48}$/);
    damage(join(folder.path, "admin.token"));
    restoreAdminToken(config, token, logger);
    expect(findAdminToken(config)).toBe(token);
  });

  it("is never overwritten in a file that the operator has named", () => {
    const adminTokenFile = join(folder.path, "own");
    writeFileSync(adminTokenFile, "short", { mode: 0o600 });
    expect(() => readAdminToken(configWith({ adminTokenFile }), systemRandom, warningLog())).toThrow(ConfigError);
    expect(readFileSync(adminTokenFile, "utf8")).toBe("short");
  });
});
