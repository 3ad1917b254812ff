import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { Command } from "commander";
import { expect, it } from "vitest";

import { localClusterConfig } from "../../localnet/localCluster.ts";
import { createNativeBls } from "../../src/base/crypto/blsNative.ts";
import { systemClock } from "../../src/base/runtime/clock.ts";
import { silentLogger } from "../../src/base/runtime/logger.ts";
import { systemRandom } from "../../src/base/runtime/random.ts";
import { nodeFileSystem } from "../../src/base/storage/nodeFileSystem.ts";
import { addKeys } from "../../src/cli/commands/keys.ts";
import { readClusterFile } from "../../src/l1/deployment/clusterFile.ts";
import { openLocalKeys } from "../../src/node/signer/localKeys.ts";
import { createValidatorKeys } from "../../src/node/signer/validatorKeys.ts";
import * as Genesis from "../../src/protocol/Genesis.ts";
import { runCommand } from "../support/runCommand.ts";

it("`crema keys export` leaves no empty file behind if the node is still running", async () => {
  const base = mkdtempSync(join(tmpdir(), "crema-keys-"));
  const directory = join(base, "keys");
  const out = join(base, "validator.json");
  const passwordFile = join(base, "password");
  const clusterFile = join(base, "cluster.json");
  writeFileSync(clusterFile, JSON.stringify(localClusterConfig(1, 1_000)));
  writeFileSync(passwordFile, "pass", { mode: 0o600 });
  const bls = await createNativeBls();
  const genesis = Genesis.hash(readClusterFile(clusterFile));
  const common = { fileSystem: nodeFileSystem, directory, password: "pass", bls };
  await createValidatorKeys({ ...common, genesis, random: systemRandom, derivation: "pbkdf2" });
  const domain = { chainId: 1n, stakeTable: `0x${"11".repeat(20)}` as const, salt: genesis };
  const running = await openLocalKeys({ ...common, domain, clock: systemClock, logger: silentLogger });
  const exportKeys = (): Promise<Command> => {
    const program = new Command();
    addKeys(program);
    const settings = ["--key-dir", directory, "--key-password-file", passwordFile, "--cluster-file", clusterFile];
    return program.parseAsync(["keys", "export", ...settings, "--out", out], { from: "user" });
  };
  await expect(exportKeys()).rejects.toThrow("another process is using this key");
  expect(existsSync(out)).toBe(false);
  await running.close();
  await exportKeys();
  expect(existsSync(out)).toBe(true);
  rmSync(base, { recursive: true });
});

it("`crema signer allow-resume --json` prints what it has allowed", async () => {
  const directory = mkdtempSync(join(tmpdir(), "crema-keys-"));
  const request = { epoch: "121", block: `0x${"ab".repeat(32)}`, committee: "40" };
  const flags = Object.entries(request).flatMap(([name, value]) => [`--${name}`, value]);
  const { stdout } = await runCommand(["signer", "allow-resume", "--key-dir", directory, ...flags, "--json"]);
  expect(JSON.parse(stdout)).toEqual(request);
  rmSync(directory, { recursive: true });
});
