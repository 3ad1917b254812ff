import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { afterEach, beforeEach, describe, expect, it } from "vitest";

import { BackendError } from "../../../relayer/backends/backend.ts";
import { openBackend } from "../../../relayer/backends/open.ts";
import { findServer } from "../../../relayer/backends/privateRedis.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { temporaryFolder, type TemporaryFolder } from "../../support/temporaryFolder.ts";

describe("REDIS_URL, else a server on PATH, else PGlite", () => {
  let folder: TemporaryFolder;
  beforeEach(() => (folder = temporaryFolder()));
  afterEach(() => {
    folder.remove();
  });

  it("prefers Redis to Valkey and earlier folders to later ones, and may find no server", () => {
    const [first, second] = ["a", "b"].map((name) => join(folder.path, name));
    if (first === undefined || second === undefined) throw new Error("no folders");
    for (const place of [first, second]) mkdirSync(place);
    expect(findServer(`${first}:${second}`)).toBeUndefined();
    writeFileSync(join(first, "valkey-server"), "");
    expect(findServer(`${first}:${second}`)).toBe(join(first, "valkey-server"));
    writeFileSync(join(second, "redis-server"), "");
    expect(findServer(`${first}:${second}`)).toBe(join(second, "redis-server"));
    expect(findServer("")).toBeUndefined();
  });

  it("fails with an explanation if the requested backend is missing", async () => {
    const choice = { redisUrl: undefined, dataDir: folder.path, path: "" };
    await expect(openBackend({ ...choice, kind: "redis" }, silentLogger)).rejects.toThrow(BackendError);
    await expect(openBackend({ ...choice, kind: "private-redis" }, silentLogger)).rejects.toThrow(/on PATH/);
    const away = { ...choice, kind: "redis" as const, redisUrl: "redis://127.0.0.1:1" };
    await expect(openBackend(away, silentLogger)).rejects.toThrow(/Redis is not responding/);
  });
});
